// The operations (type_ops.hpp) of a map. Only these files, which implement the map, include this header:
//
//   map.cpp         what a program calls: finding, creating and erasing children
//   map_delta.cpp   the changes of a turn: written, rolled back, checked and joined
//   map_state.cpp   the whole state: written, read, joined and trimmed
//   map_ops.cpp     deadlines, ephemerals, JSON and memory
#pragma once
#include "map_rows.hpp"

namespace dunlin {

class map_ops final : public type_ops {
    using body = map_body;
    using rows = body::rows;
    char key_;
    type_ops const& child_;
    value_type_test key_type_;

    static body& at(void* v) { return *static_cast<body*>(v); }
    static body const& at(void const* v) { return *static_cast<body const*>(v); }
    static rows& rows_of(body& x, type_ops const& child) {
        if (!x.rows_) x.rows_ = std::make_unique<rows>(x, child);
        return *x.rows_;
    }
    rows& rows_of(body& x) const {
        auto& r = rows_of(x, child_);
        r.table_.keys_are(key_);
        return r;
    }
    static bool settle(body& x, bool written) {
        if (x.rows_ && x.rows_->table_.size() == 0) x.rows_.reset();
        x.settle();
        return written;
    }
    struct made : map_body {};

public:
    map_ops(char key, type_ops const& child, value_type_test key_type)
        : type_ops(std::string("M") + key + child.kind(), sizeof(map_body), child.ephemerals()), key_(key),
          child_(child), key_type_(key_type) {}

    type_ops const& child() const { return child_; }
    struct_ops const* nested() const override { return child_.nested(); }
    static void* reach(body& x, type_ops const& child, bytes_view path, bool checks_keys = false);

    void make(void* v) const override { new (v) made(); }
    void destroy(void* v) const override { static_cast<made*>(v)->~made(); }
    void attach(void* v, header& h, unsigned member) const override { at(v).attach(h, member); }
    bool live(void const* v) const override {
        auto* const r = at(v).rows_.get();
        return at(v).size_ ||
               (r && std::any_of(r->changes.rbegin(), r->changes.rend(), [r](auto p) { return r->live(p); }));
    }
    bool may_end() const override { return child_.may_end(); }
    bool shows(void const* v, std::int64_t now_ms) const override;
    void end(void* v, expiry_walk& e) const override;
    bool vacant(void const* v) const override;

    bool holds_ephemeral(void const* v) const override;
    ephemeral_ops const* ephemeral_at(decoder& below, unsigned depth) const override;
    void show(void* v, showing const& s) const override;
    void drop_ephemerals(void* v) const override;
    void copy_ephemerals(void const* from, void* to) const override;

    bool flush(void* v, delta_writer& f) const override;
    void rollback(void* v) const override;
    std::size_t weigh(void const* v) const override;
    redo_step redo(void const* v) const override;
    void erase(void* v) const override { at(v).clear(); }
    void collect(void const* v, removal& gone) const override;

    void check(delta_validator& c) const override;
    void join_delta(void* v, delta_reader& a) const override;
    void drop(void* v, removal const& gone) const override;
    void join(void* v, void const* other, join_context const& j) const override;

    void fold(void* v, folded_runs const& d) const override;
    void sweep(void* v, tombstone_walk& w) const override;

    bool holds_sequence(void const* v) const override;
    bool may_forget() const override { return child_.may_forget(); }

    void freeze(void const* from, void* to, owner& refusing) const override;
    void each_slot(void const* v, slot_set& s) const override;
    void encode(void const* v, state_writer& s) const override;
    void decode(void* v, state_reader& l) const override;

    void to_json(void const* v, boost::json::value& out) const override;
    void apply(applying& a) const override;
    std::size_t heap_bytes(void const* v) const override;

private:
    static constexpr auto row_none = table<header*>::none;
    frozen_rows freeze_rows(rows& r, owner& refusing) const;
    frozen_rows freeze_timed_rows(rows& r, owner& refusing) const;
    inline bool flush_child(rows& r, std::uint32_t p, delta_writer& f) const;
    /// Calls f(child) for all children, and deletes those that are vacant afterwards.
    template <class F> static void trim(body& x, F f) {
        if (!x.rows_) return;
        for (auto p = x.rows_->table_.size(); p--;) {
            f(x.rows_->value(p));
            if (x.rows_->resettle(p)) x.rows_->erase(p);
        }
        settle_empty(x);
    }
    static void settle_empty(body& x) {
        if (x.rows_ && x.rows_->table_.size() == 0) x.rows_.reset();
    }
};

} // namespace dunlin
