#include "type_registry.hpp"
#include "../../../../crdt/bounded_counter.hpp"
#include "../../../../crdt/expiry.hpp"
#include "../../../../crdt/type/table.hpp"
#include "../schema/schema.hpp"
#include "hash_order.hpp"
#include "programs.hpp"

namespace dunlin {

namespace {
std::vector<std::size_t> bounded_counters_in(struct_ops const& ops) {
    std::vector<std::size_t> offsets;
    for (auto& m : ops.members())
        if (m.type == &bounded_counter::of()) offsets.push_back(m.offset);
    return offsets;
}
} // namespace

type_registry::type_registry() : programs_(std::make_shared<programs>()) {}

void type_registry::share(std::shared_ptr<created_types> created, std::shared_ptr<programs> running) {
    created_ = std::move(created);
    if (running) programs_ = std::move(running);
    kinds_.peers = programs_.get();
}

object_type* type_registry::find(std::string_view name) const {
    if (last_found_ && last_found_->name == name) return last_found_;
    auto it = types_.find(name);
    return it == types_.end() ? nullptr : last_found_ = it->second.get();
}

object_type& type_registry::make(std::string_view name, struct_ops const* ops) {
    if (auto known = find(name)) return *known;
    auto t = std::make_unique<object_type>();
    t->name = name;
    t->schema = &kinds_;
    t->peers = name.starts_with("dunlin") ? nullptr : kinds_.peers;
    t->name_hash = hash_bytes(name);
    t->by_hash = std::make_shared<hash_order>();
    t->holds_rights = with_rights_.contains(name);
    t->stays_erased = staying_erased_.contains(name);
    t->is_transactional = is_transactional_elsewhere(name);
    if (ops)
        adopt(*t, *ops);
    else {
        t->ops = static_cast<struct_ops const*>(kinds_.object(name));
        t->has_lives = kinds_.find(name, 0) != nullptr;
        find_deadlines(*t);
    }
    return *types_.emplace(t->name, std::move(t)).first->second;
}

void type_registry::adopt(object_type& type, struct_ops const& ops) {
    type.ops = &ops;
    type.known = true;
    type.described = false;
    type.has_lives = ops.has_lives();
    type.is_transactional = type.is_transactional || ops.is_transactional();
    type.rights = bounded_counters_in(ops);
    type.holds_rights = type.holds_rights || !type.rights.empty();
    find_deadlines(type);
}

void type_registry::set_transactional_at_peers(names declared) {
    transactional_at_peers_ = std::move(declared);
    for (auto const& [name, type] : types_)
        type->is_transactional = type->ops->is_transactional() || is_transactional_elsewhere(name);
}

/// Finds out whether objects of the type may have deadlines.
void type_registry::find_deadlines(object_type& type) const {
    type.may_end = with_deadlines_.contains(type.name);
    type.may_end_below = false;
    for (auto& m : type.ops->members())
        if (m.type->may_end()) {
            type.may_end = true;
            type.may_end_below = type.may_end_below || m.type != &expiry::of();
        }
}

bool type_registry::add_line(bytes_view text) {
    schema_line l;
    if (auto one = description_line::read(text)) kinds_.describe(one->type, one->id, std::move(one->said));
    if (!read_line(text, l) || !kinds_.add(l.type, l.name, l.kind)) return false;
    ++lines_added_;
    if (l.type == programs::lacks_type) programs_->learn_lack(l.name);
    if (l.kind == bounded_counter::of().kind() && with_rights_.emplace(l.type).second)
        if (auto t = find(l.type)) t->holds_rights = true;
    if (auto t = l.kind == "I" ? find(l.type) : nullptr; t && !t->known) t->has_lives = true;
    if (l.name == erased_line && staying_erased_.emplace(l.type).second) {
        if (created_) created_->add(l.type);
        if (auto t = find(l.type)) t->stays_erased = true;
    }
    if (l.name == transactional_line && transactional_.emplace(l.type).second)
        if (auto t = find(l.type)) t->is_transactional = true;
    auto kind = kinds_.kind(l.kind);
    auto below = kind->nested();
    // Texts (kind A) and lists (kind L) keep markers. The search in the kind stops at '{', where a nested struct
    // begins, because the schema lists the fields of that struct separately.
    has_markers_ = has_markers_ || l.kind.substr(0, l.kind.find('{')).find_first_of("AL") != l.kind.npos;
    if (below) holders_[below->name()].emplace(l.type);
    if (kind->ephemerals() != ephemerals_in::nothing || (below && with_ephemerals_.contains(below->name())))
        add_with_holders(l.type, with_ephemerals_);
    if (kind->may_end() || (below && with_deadlines_.contains(below->name())))
        for (auto& name : add_with_holders(l.type, with_deadlines_))
            if (auto t = find(name)) find_deadlines(*t);
    return true;
}

/// Adds the name `type` to `to`, and also every type that holds this struct in a map, at any depth. Returns the names
/// that were not in `to` before.
std::vector<std::string> type_registry::add_with_holders(std::string_view type, names& to) const {
    std::vector<std::string> todo{std::string(type)}, added;
    while (!todo.empty()) {
        auto name = std::move(todo.back());
        todo.pop_back();
        if (!to.emplace(name).second) continue;
        if (auto it = holders_.find(name); it != holders_.end())
            todo.insert(todo.end(), it->second.begin(), it->second.end());
        added.push_back(std::move(name));
    }
    return added;
}

} // namespace dunlin
