// Sequence rig: replicas of one sequence that send each other deltas, and functions that read conformance data.
#pragma once
#include "../source_dir.hpp"
#include <boost/json.hpp>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <dunlin/crdt/sequence/body.hpp>
#include <filesystem>
#include <fstream>
#include <optional>
#include <random>
#include <sstream>

namespace sequence_rig {
namespace seq = dunlin::sequence;

using chance = std::mt19937;
inline unsigned draw(chance& c, std::size_t n) { return unsigned(c() % n); }

/// Returns a writer id. A greater k gives a greater id.
inline dunlin::writer_id writer(std::uint32_t k) {
    dunlin::writer_id w;
    for (unsigned byte = 0; byte < 4; ++byte) w.node[byte] = std::uint8_t(k >> (24 - 8 * byte));
    return w;
}

/// One delta, with the number and the writers of its entry.
struct message {
    std::uint64_t number = 0;
    std::vector<dunlin::writer_id> writers; // the first one is the author
    std::string delta;
};

template <class Content> std::string shown(seq::body<Content> const& b) {
    std::string out;
    for (auto l = b.units().first(); l; l = l->next)
        out.append(reinterpret_cast<char const*>(l->content.data()), l->content.size() * sizeof(*l->content.data()));
    return out;
}

/// A replica of one sequence. Each replica numbers the writers in its own order.
template <class Content = seq::code_points> class replica {
public:
    explicit replica(std::uint32_t k) : self(table.intern(writer(k))) {}

    dunlin::writers table;
    std::uint32_t self;
    std::uint64_t number = 0;
    seq::body<Content> body;
    dunlin::encoder out;
    dunlin::entry_writers named;
    dunlin::settled_entries* settled = nullptr;

    /// Ends the turn. The entry gets the number `at`, or the next number if `at` is 0.
    std::optional<message> seal(std::uint64_t at = 0) {
        out.clear();
        named.begin(self);
        dunlin::delta_writer f{out, named, dunlin::dot(self, at ? at : number + 1), 0};
        if (!body.flush(f)) return {};
        number = f.at.number();
        message m{number, {}, std::string(out.view())};
        for (auto slot : named.slots()) m.writers.push_back(table.id(slot));
        return m;
    }
    static bool accepts(message const& m) {
        dunlin::decoder in(m.delta);
        dunlin::delta_validator c{in, m.writers.size(), m.number};
        seq::body<Content>::check_delta(c);
        return in.finished();
    }
    /// False if the delta is malformed; then nothing has changed.
    bool take(message const& m) {
        if (!accepts(m)) return false;
        std::vector<std::uint32_t> slots;
        for (auto& w : m.writers) slots.push_back(table.intern(w));
        dunlin::decoder in(m.delta);
        dunlin::delta_reader a{in, slots, dunlin::dot(slots[0], m.number), 0, self, nullptr, &table, nullptr, settled};
        body.join_delta(a);
        return in.finished();
    }
    std::string text() const { return shown(body); }

    /// The state as a file or another node gets it, with the writers that it names.
    struct saved {
        std::vector<dunlin::writer_id> writers;
        std::string state;
        bool operator==(saved const&) const = default;
    };
    saved save() const { return encode(nullptr); }
    std::string digest() const { return encode(&table).state; }
    saved encode(dunlin::writers const* for_digest) const {
        dunlin::slot_set used;
        body.each_slot(used);
        std::vector<std::pair<dunlin::writer_id, std::uint32_t>> sorted;
        used.each([&](std::uint32_t slot) { sorted.emplace_back(table.id(slot), slot); });
        std::sort(sorted.begin(), sorted.end());
        boost::unordered_flat_map<std::uint32_t, std::uint32_t> indices;
        saved all;
        for (auto& [w, slot] : sorted) {
            indices.emplace(slot, std::uint32_t(all.writers.size()));
            all.writers.push_back(w);
        }
        dunlin::encoder to;
        dunlin::state_writer s{to, indices, for_digest};
        body.encode(s);
        all.state = to.take();
        return all;
    }
    /// Joins a whole state. `seen` is the version vector of this replica, and `theirs` that of the state.
    bool join(saved const& from, dunlin::version_vector const& seen, dunlin::version_vector const& theirs = {}) {
        std::vector<std::uint32_t> slots;
        for (auto& w : from.writers) slots.push_back(table.intern(w));
        dunlin::decoder in(from.state);
        dunlin::state_reader l{in, slots, dunlin::writers::none};
        seq::body<Content> other;
        other.decode(l);
        if (in.finished()) body.join(other, {seen, theirs, self, &table});
        return in.finished();
    }
    /// False if the state is malformed.
    bool load(saved const& from) {
        std::vector<std::uint32_t> slots;
        for (auto& w : from.writers) slots.push_back(table.intern(w));
        dunlin::decoder in(from.state);
        dunlin::state_reader l{in, slots, self};
        body = seq::body<Content>();
        body.decode(l);
        return in.finished();
    }
    void insert(std::uint32_t at, std::string_view text) { body.insert(at, text.data(), text.size()); }
};

/// Saves and loads the state, as in a restart, but keeps the writer id. Returns true if nothing has changed.
inline bool reload(replica<>& r) {
    auto state = r.save();
    auto text = r.text();
    if (!r.load(state)) return false;
    r.body.check();
    return r.text() == text && r.save() == state;
}

/// The folder with results that other implementations have computed (docs/internals/verification.md).
inline std::filesystem::path material() {
    if (auto named = std::getenv("DUNLIN_CONFORMANCE")) return std::filesystem::path(named) / "text";
    return std::filesystem::path(source_dir()) / "../shared/conformance/text";
}
/// The content of a file, or nothing if it is missing. Unpacks .gz with gzip.
inline std::string material(std::string const& name) {
    auto path = material() / name;
    if (!std::filesystem::exists(path)) return {};
    std::ostringstream text;
    if (path.extension() != ".gz") {
        text << std::ifstream(path).rdbuf();
        return text.str();
    }
    auto command = "gzip -dc '" + path.string() + "'";
    std::unique_ptr<FILE, int (*)(FILE*)> pipe(popen(command.c_str(), "r"), pclose);
    std::string out;
    char part[65536];
    while (auto n = pipe ? std::fread(part, 1, sizeof part, pipe.get()) : 0) out.append(part, n);
    return out;
}

/// A recorded editing session. Each transaction has one agent, and lists its direct predecessors in `parents`.
struct trace {
    struct patch {
        std::uint32_t at, erased;
        std::string text;
    };
    struct transaction {
        std::uint32_t agent = 0;
        std::vector<std::uint32_t> parents;
        std::vector<patch> patches;
    };
    std::string end;
    std::vector<transaction> all;
    std::uint32_t agents = 1;

    static std::optional<trace> read(std::string const& name) {
        auto text = material(name);
        if (text.empty()) return {};
        auto json = boost::json::parse(text).as_object();
        trace t;
        t.end = std::string_view(json["endContent"].as_string());
        if (auto start = json.if_contains("startContent"); start && !start->as_string().empty())
            t.all.push_back({0, {}, {{0, 0, std::string(std::string_view(start->as_string()))}}});
        if (auto n = json.if_contains("numAgents")) t.agents = n->to_number<std::uint32_t>();
        for (auto& x : json["txns"].as_array()) {
            auto& one = t.all.emplace_back();
            if (auto a = x.as_object().if_contains("agent")) one.agent = a->to_number<std::uint32_t>();
            if (auto p = x.as_object().if_contains("parents"))
                one.parents = boost::json::value_to<std::vector<std::uint32_t>>(*p);
            for (auto& p : x.at("patches").as_array())
                one.patches.push_back({p.at(0).to_number<std::uint32_t>(), p.at(1).to_number<std::uint32_t>(),
                                       std::string(std::string_view(p.at(2).as_string()))});
        }
        return t;
    }
};

template <class Replica> void edit(Replica& r, trace::transaction const& t) {
    for (auto& p : t.patches) {
        if (p.erased) r.body.erase(p.at, p.erased);
        if (!p.text.empty()) r.insert(p.at, p.text);
    }
}

} // namespace sequence_rig
