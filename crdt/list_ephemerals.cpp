// Sends and receives the ephemerals (ephemeral.hpp) in the elements of lists, and removes them with their element.
//
// Positions and slots differ from node to node. So the path to an ephemeral identifies an element by the name of its
// first unit. This name has the unit's writer, that writer's first entry in the list, and the unit's number n:
//   name := writer id 24, number 8, n 4
//
// A name has a fixed length and begins with the writer. So the names of one writer's elements are adjacent in `early_`.
#include "ephemeral.hpp"
#include "list_elements.hpp"

namespace dunlin {

namespace {
constexpr std::size_t name_bytes = 36;

void put(encoder& out, writer_id const& w) {
    out.raw({reinterpret_cast<char const*>(w.node.data()), w.node.size()});
    out.u32(w.run);
    out.u32(w.nonce);
}
writer_id take_writer(decoder& in) {
    writer_id w;
    auto node = in.raw(w.node.size());
    std::copy(node.begin(), node.end(), w.node.begin());
    w.run = in.u32();
    w.nonce = in.u32();
    return w;
}
} // namespace

writers const* list_body::elements::writer_ids() const {
    return list->is_attached() ? list->head().up->writer_ids(list->head()) : nullptr;
}

std::size_t list_body::record::path_bytes(header&) {
    auto h = above();
    return name_bytes + (h ? h->up->path_bytes(*h) : 0);
}

/// Returns the type of the ephemeral at the path `below`, or null. The path comes from another node, so this checks
/// that it begins with a valid name of an element.
ephemeral_ops const* list_body::elements::ephemeral_at(decoder& below, unsigned depth, type_ops const& child) {
    take_writer(below);
    auto number = below.u64();
    auto n = below.u32();
    bool is_name = below.ok() && number && number <= dot::number_max && n < body::units_max;
    return is_name ? child.ephemeral_at(below, depth + 1) : nullptr;
}

/// Reads an element's name from the path. Returns the element's first unit, or nullopt if this node does not have it.
std::optional<sequence::unit_id> list_body::elements::read_name(decoder& path) const {
    auto writer = take_writer(path);
    auto number = path.u64();
    auto n = path.u32();
    auto table = writer_ids();
    auto slot = table ? table->find(writer) : writers::none;
    return slot == writers::none ? std::nullopt : order().find(dot(slot, number), n);
}

/// Writes what has changed in an element. Its ephemerals are sent under a path that names the element.
bool list_body::elements::flush_child(record& r, delta_writer& f) {
    auto table = child->ephemerals() == ephemerals_in::nothing ? nullptr : writer_ids();
    if (!table) return child->flush(r.child_value(), f);
    auto const here = f.path.size();
    auto [first, n] = order().name(r.element);
    put(f.path, table->id(first.slot()));
    f.path.u64(first.number());
    f.path.u32(n);
    bool written = child->flush(r.child_value(), f);
    f.path.resize(here);
    return written;
}

bool list_body::elements::holds_ephemeral() const {
    return !early_.empty() || std::any_of(records_.begin(), records_.end(), [this](auto& one) {
        return one.second->child && child->holds_ephemeral(one.second->child_value());
    });
}

void list_body::elements::show(showing const& s) {
    std::string path(s.below.position(), s.below.left());
    if (auto element = read_name(s.below)) return show(*element, s);
    if (s.value)
        early_[std::move(path)] = {std::string(*s.value), s.stamp, s.told_ms};
    else
        early_.erase(path);
}

/// Passes a received ephemeral value to its element. An erased element keeps the value, because a change by another
/// node may bring the element back.
void list_body::elements::show(unit_id element, showing const& s) {
    bool has_record = records_.contains(key(element));
    bool may_have_one = s.value && !moved_.contains(key(element)) && order().is_there(element);
    if (has_record || may_have_one) child->show(record_of(element).make_child(), s);
}

/// Passes on the ephemeral values that arrived before their elements, if these elements exist now. After a single
/// entry, pass its `author`: only that writer's elements can be new.
void list_body::elements::show_early(std::uint32_t author) {
    if (early_.empty()) return;
    encoder of;
    if (auto table = writer_ids(); table && author != writers::none) put(of, table->id(author));
    for (auto it = early_.lower_bound(of.view()); it != early_.end() && it->first.starts_with(of.view());) {
        decoder path(it->first);
        auto element = read_name(path);
        if (!element) {
            ++it;
            continue;
        }
        auto& [value, stamp, told_ms] = it->second;
        show(*element, {path, bytes_view(value), stamp, told_ms});
        it = early_.erase(it);
    }
}

void list_body::elements::drop_ephemerals() {
    for (auto& [unit, r] : records_)
        if (r->child && order().is_shown(r->place)) child->drop_ephemerals(r->child_value());
}

void list_body::elements::copy_ephemerals(elements const& from) {
    for (auto& [unit, r] : from.records_) {
        if (!r->child || !child->holds_ephemeral(r->child_value())) continue;
        auto [first, n] = from.order().name(r->element);
        auto mine = order().find(first, n);
        bool is_element = mine && (records_.contains(key(*mine)) || order().is_there(*mine));
        if (is_element) child->copy_ephemerals(r->child_value(), record_of(*mine).make_child());
    }
}

} // namespace dunlin
