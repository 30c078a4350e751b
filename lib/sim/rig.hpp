// Rig: a replica without a node, for testing types. It has a few objects, a table of writers and a version vector. Its
// entries and states are encoded as bytes. These are its main functions:
//
//   turn, atomic    run changes, and return an entry as a space would make it: with a delta for each object, the
//                   writers and the dependencies
//   absorb(entry)   checks the entry and joins its deltas, but only if all entries that it depends on were absorbed
//   join(state)     decodes the state and joins it, as a space does with the whole state of a peer
//
// A test can give a replica a shadow: a second replica that gets only the encoded bytes. The two must be equal after
// every entry.
//
// A check that fails throws `broken`. The caller can then add the seed and the step.
#pragma once
#include "../../crdt/bytes/digits.hpp"
#include "../../crdt/object.hpp"

#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <stdexcept>
#include <string>
#include <vector>

namespace dunlin::sim::rig {

struct broken : std::logic_error {
    std::string detail;
    explicit broken(std::string const& law, std::string more = {}) : std::logic_error(law), detail(std::move(more)) {}
};
inline void must(bool holds, std::string const& law, std::string const& detail = {}) {
    if (!holds) throw broken(law, detail);
}

/// Makes the id of test writer number `n`. A greater `n` does not always give a greater id.
inline writer_id writer(unsigned n) {
    writer_id w;
    w.node[0] = std::uint8_t(n * 151 + 17);
    w.node[15] = std::uint8_t(n);
    w.run = n;
    w.nonce = n * 7;
    return w;
}

using ids = std::map<writer_id, std::uint64_t>;

struct entry {
    writer_id author;
    std::uint64_t number = 0, stamp = 0;
    std::vector<writer_id> table; // the writers that the deltas refer to; the first is the author
    ids seen;                     // the author's version vector before this entry
    std::vector<std::pair<std::size_t, std::string>> deltas;
    std::size_t bytes() const {
        std::size_t n = 0;
        for (auto& d : deltas) n += d.second.size();
        return n;
    }
};

struct state {
    ids seen;
    std::vector<writer_id> table; // the writers that the objects refer to, sorted
    std::vector<std::string> objects, live;
    std::vector<std::uint64_t> vector_bytes() const {
        std::vector<std::uint64_t> v;
        for (auto& [w, n] : seen) {
            v.push_back(w.node[15]);
            v.push_back(n);
        }
        return v;
    }
    std::size_t object_bytes() const {
        std::size_t n = 0;
        for (auto& o : objects) n += o.size();
        return n;
    }
    std::size_t bytes() const { return 24 * table.size() + object_bytes(); }
    /// The encoded state of one member of an object. Empty if the object has no such member.
    std::string member(std::string_view name, std::string_view kind, std::size_t n = 0) const {
        decoder in(objects[n]);
        for (auto k = objects[n].empty() ? 0 : in.u(); k; --k) {
            auto id = in.u32();
            auto bytes = in.bytes();
            if (id == field_id(name, kind)) return std::string(bytes);
        }
        return {};
    }
    bool operator==(state const&) const = default;
    friend std::ostream& operator<<(std::ostream& out, state const& s) {
        for (auto& o : s.objects) out << to_hex(o);
        return out;
    }
};

class object final : public owner {
    struct_ops const& type_;
    std::vector<object*>* touched_;
    undo_log** log_;
    std::unique_ptr<undeclared_fields> unknown_;
    std::unique_ptr<std::max_align_t[]> memory_;

public:
    bool refuses = false;                   // if true, a turn's first change throws, as in an overloaded node
    static inline std::int64_t wall_ms = 0; // the time that all clocks show
    static inline std::map<writer_id, std::int64_t>
        leases; // when the lease of a writer ends; never, if the writer is not listed
    writers const* table = nullptr;

    object(struct_ops const& type, std::vector<object*>* touched, undo_log** log)
        : type_(type), touched_(touched), log_(log),
          memory_(new std::max_align_t[(sizeof(header) + type.size()) / sizeof(std::max_align_t) + 1]) {
        auto h = new (memory_.get()) header;
        h->up = this;
        type_.make(h + 1);
        type_.attach(h + 1, *h, 0);
    }
    ~object() { type_.destroy(value()); }
    object(object const&) = delete;

    struct_ops const& type() const { return type_; }
    header& head() const { return *reinterpret_cast<header*>(memory_.get()); }
    void* value() const { return &head() + 1; }

    void touched(header&) override {
        if (refuses) throw std::runtime_error("refused");
        if (touched_) touched_->push_back(this);
    }
    undo_log* undo(header&) override { return log_ ? *log_ : nullptr; }
    std::int64_t now_ms(header&) override { return wall_ms; }
    std::int64_t lease_ms(header&, std::uint32_t slot, std::uint64_t) override {
        auto it = table ? leases.find(table->id(slot)) : leases.end();
        return it == leases.end() ? never_ms : it->second;
    }
    writers const* writer_ids(header&) override { return table; }
    undeclared_fields* unknown(header& of, bool make) override {
        if (!unknown_ && make) unknown_ = std::make_unique<undeclared_fields>(&of);
        return unknown_.get();
    }
};

enum class absorbed { yes, known, not_yet };

class replica {
    writers writers_;
    version_vector vector_;
    std::uint32_t self_;
    kind_registry const* kinds_;
    std::vector<object*> touched_;
    undo_log* log_ = nullptr;
    std::vector<std::unique_ptr<object>> objects_;
    folded_runs folded_{{}, writers_};

public:
    std::uint64_t clock = 1; // the stamp of the next entry; tests may set any value

    /// The replica first interns `mixed` dummy writers. So different replicas can give the same writer different slots
    /// (local numbers), as real nodes do.
    replica(writer_id self, std::vector<struct_ops const*> types, unsigned mixed = 0,
            kind_registry const* kinds = nullptr)
        : kinds_(kinds) {
        for (unsigned k = 0; k < mixed; ++k) writers_.intern(writer(100 + k));
        self_ = writers_.intern(self);
        for (auto t : types) {
            objects_.push_back(std::make_unique<object>(*t, &touched_, &log_));
            objects_.back()->table = &writers_;
        }
    }
    replica(replica const&) = delete;

    template <class T> T& get(std::size_t n = 0) { return *static_cast<T*>(objects_[n]->value()); }
    object& at(std::size_t n = 0) { return *objects_[n]; }
    std::size_t size() const { return objects_.size(); }
    void erase(std::size_t n = 0) { objects_[n]->type().erase(objects_[n]->value()); }
    bool may_erase(std::size_t n = 0) const { return objects_[n]->type().may_erase(objects_[n]->value()); }
    bool live(std::size_t n = 0) const { return objects_[n]->type().live(objects_[n]->value()); }
    boost::json::value json(std::size_t n = 0) const {
        boost::json::value out;
        objects_[n]->type().to_json(objects_[n]->value(), out);
        return out;
    }
    std::size_t heap_bytes(std::size_t n = 0) const { return objects_[n]->type().heap_bytes(objects_[n]->value()); }
    version_vector const& vector() const { return vector_; }
    std::uint32_t slot_of(writer_id const& w) { return writers_.intern(w); }
    writer_id const& id_of(std::uint32_t slot) const { return writers_.id(slot); }
    std::uint32_t self() const { return self_; }
    ids seen() const {
        ids v;
        for (std::uint32_t s = 0; s < vector_.size(); ++s)
            if (vector_[s]) v[writers_.id(s)] = vector_[s];
        return v;
    }

    /// Runs fn and seals. Returns nothing if fn changed nothing.
    template <class F> std::optional<entry> turn(F fn) {
        fn();
        return seal();
    }
    /// Runs fn and seals. Undoes all changes if fn throws or returns false.
    template <class F> std::optional<entry> atomic(F fn) {
        must(touched_.empty(), "an atomic begins in a running turn");
        undo_log log;
        log_ = &log;
        bool keep = false;
        try {
            keep = fn();
        } catch (std::runtime_error const&) {}
        log_ = nullptr;
        if (keep) return seal();
        for (auto step = log.rbegin(); step != log.rend(); ++step) (*step)->undo();
        for (auto o : touched_) o->type().rollback(o->value());
        touched_.clear();
        return {};
    }
    std::optional<entry> seal();
    /// Like seal(), but begins a new entry whenever one is full at `full_at_bytes`.
    std::vector<entry> seal_in_parts(std::size_t full_at_bytes, std::size_t full_at_writers = ~std::size_t(0));
    absorbed absorb(entry const& e);
    void join(state const& other);
    /// Closes `runs`. These runs must have ended, and every replica must have all their entries. The objects forget
    /// which of these runs made which change.
    void fold(std::vector<writer_id> const& runs);
    state save() const;
    /// Returns the encoded state of object `n`. The state refers to writers by their index in `table`.
    std::string encode(std::size_t n, std::vector<writer_id> const& table, bool live_only) const;

private:
    std::vector<std::uint32_t> slots(std::vector<writer_id> const& table) {
        std::vector<std::uint32_t> s;
        for (auto& w : table) s.push_back(writers_.intern(w));
        return s;
    }
};

/// Joins two states in a new replica. It first adds `mixed` dummy writers, so that its slots differ from others.
state join_states(state const& x, state const& y, std::vector<struct_ops const*> const& types, unsigned mixed = 3,
                  kind_registry const* kinds = nullptr);

} // namespace dunlin::sim::rig
