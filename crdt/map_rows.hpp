// Rows of a map: stores the children of a map by key. It also keeps the changes of this turn, and the fields of
// children that this program does not declare.
//
// Each row has one of three marks:
//   hidden    nothing in the child is live: it has only a tombstone, or was created but not written
//   counted   the child is live and unchanged in this turn, and is counted in map_body::size_
//   changed   changed in this turn: the child itself says whether it is live
//
// Private to map_ops.hpp and turn_marks.cpp. A child follows its header in one block of memory: [header][value].
#pragma once
#include "map.hpp"
#include "map_clock.hpp"
#include "type/struct.hpp"
#include "type/undeclared_fields.hpp"
#include <atomic>
#include <set>

namespace dunlin {

class map_body::rows final : public owner {
public:
    enum mark : unsigned { hidden, counted, changed };
    map_body* of;
    type_ops const& child;
    bool const may_end;
    table<header*> table_;
    std::vector<std::uint32_t> changes; // positions with mark `changed`
    boost::unordered_flat_map<header*, std::unique_ptr<undeclared_fields>> unknown_;
    struct before_it_began {
        undo_log log;
        bool kept = false; // the program has erased the element, so its old content is not restored
    };
    /// Elements that had expired when this turn began to use them. They were emptied. If nothing is written to them,
    /// their old content is restored.
    boost::unordered_flat_map<header*, before_it_began> past_;
    bool cleared = false;
    struct by_key {
        using is_transparent = void;
        rows const* of;
        bytes_view key(header const* h) const { return of->table_[h->place].key.view(); }
        bytes_view key(bytes_view k) const { return k; }
        template <class A, class B> bool operator()(A const& a, B const& b) const { return key(a) < key(b); }
    };
    /// The children in the order of their keys; null until somebody reads the map in order.
    /// Several threads may read a copy.
    std::atomic<std::set<header*, by_key>*> order_ = nullptr;
    /// Of the children that handles point into. Null until there is one.
    std::unique_ptr<boost::unordered_flat_map<header*, std::shared_ptr<bool>>> lifetimes_;
    bool is_copy = false;
    std::shared_ptr<map_clock> clock; // of the rows of the last snapshot, if they may end

    rows(map_body& m, type_ops const& c) : of(&m), child(c), may_end(c.may_end()) {}
    ~rows() {
        table_.part_from_loops();
        delete order_.load();
        for (std::uint32_t p = 0; p < table_.size(); ++p) destroy(table_[p].payload);
    }

    static void* value(header* h) { return h + 1; }
    void* value(std::uint32_t at) const { return table_[at].payload + 1; }
    bool live(std::uint32_t at) const {
        auto m = table_[at].key.mark();
        return m == changed ? child.live(value(at)) : m == counted;
    }
    std::int64_t now_ms() const { return of->is_attached() ? of->head().up->now_ms(of->head()) : 0; }
    /// True if a child may have a deadline: in its declared fields, or in fields that this program does not know.
    bool ends(std::uint32_t at) const {
        return may_end || (!unknown_.empty() && unknown_.contains(table_[at].payload));
    }
    bool shows(std::uint32_t at) const { return live(at) && (!ends(at) || child.shows(value(at), now_ms())); }
    /// True if a child has expired. A child that this turn has already changed does not expire before the turn ends.
    bool is_over(std::uint32_t at) const {
        return ends(at) && table_[at].key.mark() != changed && child.deadline_ms(value(at)) <= now_ms() &&
               !has_too_many_writers(child, value(at));
    }
    struct_ops const* as_struct() const {
        auto s = child.nested();
        return s == &child ? s : nullptr;
    }
    void begin_anew(std::uint32_t at) {
        past_.try_emplace(table_[at].payload);
        if (auto s = as_struct())
            s->begin_anew(value(at));
        else
            child.erase(value(at));
    }
    bool was_only_looked_at(std::uint32_t at) const {
        auto it = past_.empty() ? past_.end() : past_.find(table_[at].payload);
        if (it == past_.end() || it->second.kept) return false;
        auto s = as_struct();
        return !(s ? s->has_begun(value(at)) : child.live(value(at)));
    }
    void take_past_back(std::uint32_t at) {
        auto it = past_.find(table_[at].payload);
        if (it == past_.end()) return;
        auto log = std::move(it->second.log);
        past_.erase(it);
        for (; !log.empty(); log.pop_back()) log.back()->undo();
    }
    void keep(std::uint32_t at) {
        if (auto it = past_.find(table_[at].payload); it != past_.end()) it->second.kept = true;
    }
    std::uint32_t make(bytes_view key) {
        auto [at, fresh] = table_.insert(key);
        if (!fresh) return at;
        auto block = ::operator new(sizeof(header) + child.size());
        auto h = new (block) header;
        h->up = this;
        h->place = at;
        child.make(h + 1);
        child.attach(h + 1, *h, 0);
        table_[at].payload = h;
        if (auto* const order = order_.load()) order->insert(h);
        return at;
    }
    void destroy(header* h) {
        if (!unknown_.empty()) unknown_.erase(h);
        if (!past_.empty()) past_.erase(h);
        if (lifetimes_ && lifetimes_->contains(h)) {
            *lifetimes_->at(h) = false;
            lifetimes_->erase(h);
        }
        table_.loops.dispose(h, child);
    }
    void erase(std::uint32_t at) {
        table_.part_from_loops();
        if (auto* const order = order_.load()) order->erase(table_[at].payload);
        destroy(table_[at].payload);
        table_.erase(at);
        if (at < table_.size()) table_[at].payload->place = at;
    }
    std::set<header*, by_key> const& in_order() {
        auto* order = order_.load();
        if (order) return *order;
        auto made = std::make_unique<std::set<header*, by_key>>(by_key{this});
        for (auto p : table_.sorted()) made->insert(made->end(), table_[p].payload);
        return order_.compare_exchange_strong(order, made.get()) ? *made.release() : *order;
    }

    owner* read_only() override { return of->is_attached() ? of->head().up->read_only() : nullptr; }
    std::shared_ptr<bool const> lifetime(header& h) override {
        if (is_copy) return nullptr;
        if (!lifetimes_) lifetimes_ = std::make_unique<decltype(lifetimes_)::element_type>();
        auto& one = (*lifetimes_)[&h];
        return one ? one : one = std::make_shared<bool>(true);
    }
    map_body* outermost(header& h, void const* inside, encoder& path, type_ops const*& outer_child) override {
        auto root = of->is_attached() ? of->head().up->outermost(of->head(), of, path, outer_child) : nullptr;
        if (!root) {
            root = of;
            outer_child = &child;
        }
        path.bytes(table_[h.place].key.view());
        if (as_struct()) path.u(std::size_t(static_cast<char const*>(inside) - static_cast<char const*>(value(&h))));
        return root;
    }
    void touched(header& h) override { change(h.place); }
    /// Returns the undo log for a child. A child that this turn has emptied because it had expired has its own log in
    /// `past_`. So the emptying and later writes are undone together.
    undo_log* undo(header& h) override {
        auto it = past_.empty() ? past_.end() : past_.find(&h);
        return it != past_.end() ? &it->second.log : of->undo();
    }
    std::int64_t now_ms(header&) override { return now_ms(); }
    void adds_to_value(header&) override {
        if (of->is_attached()) of->head().up->adds_to_value(of->head());
    }
    bool is_transactional(header&) override { return of->is_attached() && of->head().up->is_transactional(of->head()); }
    field_place place_of(header&, unsigned member) override { return of->place_below(&child, member); }
    bool schema_has(header&, std::string_view type, std::uint32_t id) override {
        return of->is_attached() && of->head().up->schema_has(of->head(), type, id);
    }
    writers const* writer_ids(header&) override {
        return of->is_attached() ? of->head().up->writer_ids(of->head()) : nullptr;
    }
    std::size_t path_bytes(header& h) override {
        encoder key;
        key.bytes(table_[h.place].key.view());
        return key.size() + (of->is_attached() ? of->head().up->path_bytes(of->head()) : 0);
    }
    std::int64_t lease_ms(std::uint32_t writer, std::uint64_t stamp) const {
        return of->is_attached() ? of->head().up->lease_ms(of->head(), writer, stamp) : never_ms;
    }
    std::int64_t lease_ms(header&, std::uint32_t writer, std::uint64_t stamp) override {
        auto const end_ms = lease_ms(writer, stamp);
        if (clock && clock->is_copying) clock->note_lease(writer, stamp, end_ms);
        return end_ms;
    }
    void announced(header&) override {
        if (of->is_attached()) of->head().up->announced(of->head());
    }
    undeclared_fields* unknown(header& h, bool make) override {
        if (auto it = unknown_.find(&h); it != unknown_.end()) return it->second.get();
        return make ? unknown_.emplace(&h, std::make_unique<undeclared_fields>(&h)).first->second.get() : nullptr;
    }
    void change(std::uint32_t at) {
        if (table_[at].key.mark() == changed) return;
        of->touch();
        of->size_ -= table_[at].key.mark() == counted;
        table_[at].key.mark(changed);
        changes.push_back(at);
    }
    /// Marks a child as `counted` or `hidden`. Call it when the child has no unsealed changes. Returns true if it can
    /// be deleted.
    bool resettle(std::uint32_t at) {
        auto& key = table_[at].key;
        if (table_.snapshot) table_.snapshot.note(key.view());
        of->size_ -= key.mark() == counted;
        bool alive = child.live(value(at));
        key.mark(alive ? counted : hidden);
        of->size_ += alive;
        return !alive && (child.ephemerals() == ephemerals_in::nothing || !child.holds_ephemeral(value(at))) &&
               child.vacant(value(at));
    }
    void sweep(std::vector<std::uint32_t>& positions) {
        std::sort(positions.begin(), positions.end(), std::greater<>());
        for (auto p : positions) erase(p);
    }
};

} // namespace dunlin
