// Replica: one `subject` object in its own space. It uses the same code as a node. The space seals the turns. Entries
// are read from its log and received as link messages. States are sent and received as the chunks of a transfer.
#pragma once
#include "../crdt/rig.hpp"
#include "../lib/lone_space.hpp"
#include "subject.hpp"
#include <dunlin/lib/ref.hpp>

namespace conformance {

/// The values that must be equal on two replicas that have seen the same changes.
struct whole_state {
    std::string heads, digest, bytes;
    bool operator==(whole_state const&) const = default;
};
using given_state = std::vector<dunlin::word::state_chunk>;

class replica {
    lone::space space_;

public:
    explicit replica(unsigned n) : space_(rig::writer(n)) { (void)get(); }

    subject& get() { return space_.get<subject>(); }
    subject& operator*() { return get(); }
    subject* operator->() { return &get(); }
    void clock(std::uint64_t ms) { space_.clock.wall = std::chrono::milliseconds(ms); }
    dunlin::writer_id const& writer() const { return space_.writer; }

    /// Runs f as one turn and returns its entry. Returns nothing if f made no change.
    template <class F> std::optional<dunlin::series> turn(F f) {
        auto before = space_.number_of(space_.writer);
        f();
        auto one = space_.body->seal() ? std::optional(space_.seal()) : std::nullopt;
        if (space_.number_of(space_.writer) > before + 1) throw differs("a turn became several entries");
        return one;
    }
    /// Receives `s` as a push message, encoded and decoded as on a link. Returns false if it waits for dependencies.
    bool absorb(dunlin::series const& s) {
        dunlin::session there, here;
        dunlin::encoder frame;
        there.write(dunlin::message(dunlin::in_space{"main", dunlin::word::push{s}}), frame);
        dunlin::decoder in(frame.view());
        dunlin::message said;
        dunlin::refusal why;
        if (!here.read(in, said, why)) throw differs("the message of an entry is refused: " + why.text());
        auto alarms = space_.alarms.size();
        bool taken = space_.take(std::get<dunlin::word::push>(std::get<dunlin::in_space>(said).content).series);
        if (space_.alarms.size() > alarms) throw differs("an alarm: " + space_.alarms.back());
        return taken;
    }
    given_state give() { return space_.chunks(); }
    void join(given_state const& theirs) {
        if (!space_.take_state(theirs)) throw differs("a state is refused");
    }
    void join(replica& other) { join(other.give()); }

    whole_state save() { return {space_.heads(), space_.digest(), space_.state(object())}; }
    /// Returns the encoded state of one member, or an empty string if the object's state does not contain it.
    std::string member(std::string_view name, std::string_view kind) {
        auto bytes = space_.state(object());
        dunlin::decoder in(bytes);
        for (auto n = in.u(); n; --n) in.raw(24);
        for (auto n = in.u(); n; --n) {
            auto id = in.u32();
            auto state = in.bytes();
            if (id == dunlin::field_id(name, kind)) return std::string(state);
        }
        return {};
    }

private:
    dunlin::object& object() { return space_.of<subject>(); }
};

/// Returns the values of the `siblings` field. Also checks that the `latest` field stores the same concurrent writes.
inline json::value siblings(replica& r) {
    json::array all, kept;
    for (auto& v : r->values.values()) all.emplace_back(v);
    auto bytes = r.member("value", "Rs");
    dunlin::decoder in(bytes);
    for (auto n = bytes.empty() ? 0 : in.u(); n; --n)
        in.u(), in.u(), in.u(), kept.emplace_back(std::string(in.bytes()));
    same(kept, all, "what latest keeps, against siblings");
    return all;
}

inline void change(replica& r, std::string_view type, json::array const& op) {
    auto& x = r.get();
    switch (kind_of(type)) {
    case 'c':
        return change(x.number, op);
    case 's':
        return change(x.elements, op);
    case 'g':
        return change(x.ever, op);
    case 'w':
        return change(x.allowed, op);
    case 'f':
        return change(x.on, op);
    case 'd':
        return change(x.safe, op);
    case 'r':
        return change(x.value, op), change(x.values, op);
    case 'm':
        return change(x.keys, op);
    }
    no_type(type);
}
inline json::value read(replica& r, std::string_view type) {
    auto& x = r.get();
    switch (kind_of(type)) {
    case 'c':
        return x.number.value();
    case 's':
        return elements(x.elements);
    case 'g':
        return elements(x.ever);
    case 'w':
        return elements(x.allowed);
    case 'f':
        return x.on.value();
    case 'd':
        return x.safe.value();
    case 'r':
        return siblings(r);
    case 'm':
        return read(x.keys);
    }
    no_type(type);
}

} // namespace conformance
