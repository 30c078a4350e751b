#include "folder_indexes.hpp"
#include "../../../crdt/type/description.hpp"
#include "../../../crdt/type/index_values.hpp"
#include "../core/index/index_shape.hpp"

namespace dunlin {

folder_indexes::folder_indexes(space_parts const& parts, indexes& all, std::function<object_type&()> list_type)
    : space_(parts), indexes_(all), list_type_(std::move(list_type)),
      is_on_(parts.context.setup.has_folder && parts.context.setup.store && !parts.context.setup.is_shard &&
             !parts.context.setup.name.starts_with("dunlin")) {
    if (!is_on_) return;
    all.on_use = [this](std::string const& type, std::string const& definition, bool is_used) {
        encoder name;
        name.bytes(type);
        name.raw(definition);
        news_[name.take()] = is_used;
        look_soon();
    };
}

void folder_indexes::type_declared(object_type& type) {
    if (!is_on_ || type.name.starts_with("dunlin")) return;
    declared_.push_back(&type);
    look_soon();
}

/// A first query would have to read the terms of all unsaved objects. So many of them are saved when the space is idle.
void folder_indexes::tick() {
    if (!is_on_) return;
    if (!declared_.empty() || ((!type_ || !news_.empty()) && shared_disk())) look_soon();
    bool const is_idle = std::exchange(position_, space_.log.position()) == space_.log.position();
    if (is_idle && space_.objects.saver().indexed() > space_.context.setup.thresholds.index_memory_rows)
        space_.checkpoints.begin();
}

/// Null unless another member has it too.
std::string const* folder_indexes::shared_disk() const {
    auto const& disks = space_.context.cluster.disks;
    auto const own = disks.find(space_.context.setup.node);
    auto const is_same = [&](auto const& one) { return one.second == own->second; };
    return own != disks.end() && std::ranges::count_if(disks, is_same) > 1 ? &own->second : nullptr;
}

void folder_indexes::look_soon() {
    if (is_on_ && !std::exchange(is_posted_, true)) space_.context.post([this] { look(); });
}

void folder_indexes::look() {
    thread_check::scope const inside(space_.context.threads());
    is_posted_ = false;
    if (space_.context.ended() || !space_.context.state.is(start_stage::done) || !space_.gossip.synced()) return;
    for (auto* const type : std::exchange(declared_, {}))
        for (auto const& m : type->ops->members())
            if (m.is_indexed && !type->ops->is_struct() && index_kind(*m.type))
                indexes_.prepare(*type, {{{m.offset, m.number, m.type, nullptr}}});
    auto const* const disk = shared_disk();
    if (!disk) return;
    type_ = &list_type_();
    space_.objects.visit(*type_, *disk, [this](object* o, bool) {
        if (o && space_.turns.may_housekeep()) follow(*static_cast<index_list*>(o->value()));
    });
}

void folder_indexes::follow(index_list& list) {
    for (auto const& [name, is_used] : std::exchange(news_, {}))
        if (is_used != list.used.contains(name)) is_used ? void(list.used.insert(name)) : void(list.used.erase(name));
    for (auto const name : std::as_const(list.used)) {
        decoder in(name);
        auto* const type = space_.types.registry.find(std::string(in.bytes()));
        if (auto const shape = type && type->known ? shape_of(in.raw(in.left()), *type->ops) : std::nullopt)
            indexes_.prepare(*type, *shape);
    }
}

} // namespace dunlin
