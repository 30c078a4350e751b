#include "map.hpp"
#include "ephemeral.hpp"
#include "map_ops.hpp"

namespace dunlin {

map_body::map_body() = default;

/// Its loops go on with its last content.
map_body::~map_body() {
    struct heir : map_body {};
    if (!rows_ || !rows_->table_.loops.has_loops()) return;
    std::shared_ptr<map_body> const kept = std::make_shared<heir>();
    rows_->unknown_.clear(); // their types belong to the space
    rows_->of = kept.get();
    kept->rows_ = std::move(rows_);
    kept->rows_->table_.loops.end(kept);
}

map_body::map_body(map_body&& other)
    : field(static_cast<field&&>(other)), size_(std::exchange(other.size_, 0)), rows_(std::move(other.rows_)) {
    if (!rows_) return;
    rows_->of = this;
    rows_->table_.loops.moved_to(this);
}

frozen_rows const* map_body::frozen() const { return has_type_flag() ? &rows_->table_.snapshot.rows() : nullptr; }

row_loop map_body::begin_loop() const {
    auto loop = frozen() ? row_loop(*frozen(), 0, size_) : rows_ ? rows_->table_.loop(this) : row_loop();
    loop.next<map_body>();
    return loop;
}

map_body::ordered_loop::ordered_loop(map_body const& of, bytes_view from, std::optional<std::string> to)
    : to_(std::move(to)) {
    row_loop& base = *this;
    if (auto const* const all = of.frozen()) {
        base = row_loop(*all, all->rank(from), to_ ? all->rank(*to_) : all->size());
    } else if (of.rows_) {
        base = of.rows_->table_.loop(&of);
        read(from, false);
    }
    next();
}

/// The order of the map says nothing about rows that it has handed over, so the loop sorts the rest of those itself.
void map_body::ordered_loop::read(bytes_view from, bool past) {
    constexpr auto some = decltype(ahead_)::static_capacity;
    bytes_view const to = to_ ? bytes_view(*to_) : bytes_view();
    next_ = 0;
    if (!loan_->is_old) {
        ahead_.resize(some);
        ahead_.resize(static_cast<map_body const*>(loan_->collection)
                          ->in_order(from, past, to_ ? &to : nullptr, {ahead_.data(), some}));
        has_read_all_ = ahead_.size() < some;
        return;
    }
    auto const key_at = [&](std::uint32_t at) { return reinterpret_cast<short_bytes const*>(row_at(at))->view(); };
    ahead_.clear();
    for (std::uint32_t at = 0; at < loan_->to; ++at)
        if (key_at(at) > from && (!to_ || key_at(at) < to)) ahead_.push_back(at);
    std::sort(ahead_.begin(), ahead_.end(), [&](auto a, auto b) { return key_at(a) < key_at(b); });
    has_read_all_ = true;
}

void map_body::ordered_loop::next() {
    if (!loan_) return row_loop::next<map_body>();
    for (;; read(key(), true)) {
        while (next_ < ahead_.size())
            if (meets<map_body>(ahead_[next_++])) return;
        if (has_read_all_) return void(row_ = nullptr);
    }
}

void const* map_body::look(bytes_view key) const {
    if (!rows_) return nullptr;
    if (auto const* const row = frozen() ? frozen()->find(key) : nullptr) return row->child + 1;
    auto at = rows_->table_.find_alike(key, [this](auto p) { return rows_->shows(p); });
    return at == rows_->table_.none ? nullptr : shown(at);
}
std::uint32_t map_body::row_count() const { return frozen() ? size_ : rows_ ? rows_->table_.size() : 0; }
void const* map_body::shown(std::uint32_t at) const {
    return frozen() ? child_at(at) : rows_->shows(at) ? rows_->value(at) : nullptr;
}
void const* map_body::child_at(std::uint32_t at) const {
    return frozen() ? (*frozen())[at].child + 1 : rows_->value(at);
}
void const* map_body::held(std::uint32_t at) const { return frozen() || rows_->live(at) ? child_at(at) : nullptr; }
bytes_view map_body::key(std::uint32_t at) const {
    return (frozen() ? (*frozen())[at].key : rows_->table_[at].key).view();
}

std::size_t map_body::in_order(bytes_view from, bool past, bytes_view const* to, std::span<std::uint32_t> out) const {
    if (!rows_) return 0;
    auto& all = rows_->in_order();
    std::size_t n = 0;
    for (auto it = past ? all.upper_bound(from) : all.lower_bound(from); it != all.end() && n < out.size(); ++it) {
        auto at = (*it)->place;
        if (to && rows_->table_[at].key.view() >= *to) break;
        if (rows_->shows(at)) out[n++] = at;
    }
    return n;
}

std::size_t map_body::size() const {
    if (!rows_ || frozen() || (!rows_->may_end && rows_->unknown_.empty())) return live_count();
    std::size_t n = 0;
    for (std::uint32_t p = 0; p < rows_->table_.size(); ++p) n += rows_->shows(p);
    return n;
}

std::size_t map_body::live_count() const {
    std::size_t n = size_;
    if (rows_)
        for (auto p : rows_->changes) n += rows_->live(p);
    return n;
}

bool map_body::erase_key(bytes_view key) {
    if (!rows_) return false;
    if (frozen() && look(key)) touch(); // it throws
    bool was_there = false;
    rows_->table_.each_alike(key, [&](std::uint32_t at) {
        was_there = was_there || rows_->shows(at); // a row with only tombstones counts as absent
        rows_->change(at);
        rows_->child.erase(rows_->value(at));
        rows_->keep(at);
    });
    return was_there;
}

void map_body::clear() {
    if (row_count() == 0) return;
    touch();
    rows_->cleared = true;
    for (std::uint32_t p = 0; p < rows_->table_.size(); ++p) { // also children that have only tombstones
        rows_->change(p);
        rows_->child.erase(rows_->value(p));
        rows_->keep(p);
    }
}

void const* map_body::look_path(bytes_view path) const {
    decoder in(path);
    auto v = static_cast<char const*>(look(in.bytes()));
    if (!v || in.done()) return v;
    if (rows_->as_struct()) v += in.u();
    return reinterpret_cast<map_body const*>(v)->look_path(path.substr(path.size() - in.left()));
}

map_body& map_body::outermost(encoder& path, type_ops const*& child) {
    auto root = is_attached() ? head().up->outermost(head(), this, path, child) : nullptr;
    return root ? *root : *this;
}

void* map_ops::reach(body& x, type_ops const& child, bytes_view path, bool checks_keys) {
    decoder in(path);
    auto key = in.bytes();
    if (key.size() > value_bytes_max || path.size() > value_bytes_max + 16)
        throw_out_of_bound("map: a key, together with the keys of the enclosing maps, is at most 1 MiB");
    if (child.ephemerals() == ephemerals_in::all) ephemeral_body::check_path(path.size());
    if (checks_keys && !x.look(key)) x.check_peer_rules(key, &child);
    // touch() comes first, so that no child is created if it throws.
    x.touch();
    auto& r = rows_of(x, child);
    auto p = r.table_.has_alikes() ? r.table_.find_alike(key, [&](auto at) { return r.shows(at); }) : row_none;
    if (p == row_none) p = r.make(key);
    bool expired = r.is_over(p);
    r.change(p);
    auto v = static_cast<char*>(r.value(p));
    if (expired) r.begin_anew(p);
    if (in.done()) return v;
    auto inner = &child;
    if (auto s = r.as_struct()) {
        auto offset = in.u();
        inner = s->at_offset(offset).type;
        v += offset;
    }
    return reach(at(v), static_cast<map_ops const*>(inner)->child_, path.substr(path.size() - in.left()), checks_keys);
}

void* map_body::reach_path(type_ops const& child, bytes_view path) {
    return map_ops::reach(*this, child, path, nodes_with_peer_rules.load(std::memory_order_relaxed) != 0);
}

} // namespace dunlin
