#include "shard_probe.hpp"
#include "../ref.hpp"
#include "../space/space_body.hpp"
#include "shard_records.hpp"

namespace dunlin::sharding {

namespace {
bool is_marked(whole_copies const& copies, node_id const& n, std::uint64_t stay) {
    auto const mark = copies.stays.find(hex_of(n));
    return mark && mark->value() == stay;
}

/// Nodes that have only a part can be level with each other. So one of the peers must be whole in its present stay.
bool has_caught_up(space_body& shard, whole_copies const& copies, std::map<node_id, std::uint64_t> const& stays) {
    if (!shard.synced() || !shard.machine().is_level()) return false;
    return std::ranges::any_of(shard.machine().linked(), [&](node_id const& n) {
        return stays.contains(n) && is_marked(copies, n, stays.at(n));
    });
}

void mark_as_whole(whole_copies& copies, std::map<node_id, std::uint64_t> const& stays, node_id const& self) {
    std::vector<std::string> gone;
    for (auto const& [name, stay] : copies.stays)
        if (node_id n; !read_hex(name, n) || !stays.contains(n)) gone.emplace_back(name);
    for (auto const& name : gone) copies.stays.erase(name);
    copies.stays[hex_of(self)] = stays.at(self);
}
} // namespace

void probe_shard(std::shared_ptr<space_body> const& shard, std::map<node_id, std::uint64_t> stays, bool is_sure,
                 std::function<void(probe_result)> done) {
    auto const opened = [shard, stays = std::move(stays), is_sure, done](boost::system::error_code failed, object* o) {
        ref<whole_copies> const copies(shard, o);
        if (failed) return done({});
        auto const& self = shard->context().setup.node;
        probe_result found{is_marked(*copies, self, stays.at(self)), shard->objects().cache().has_refs()};
        try {
            if (!found.is_whole &&
                (is_sure || is_marked(*copies, self, restored_stay) || has_caught_up(*shard, *copies, stays))) {
                mark_as_whole(*copies, stays, self);
                shard->seal();
                found.is_whole = true;
            }
        } catch (boost::system::system_error const&) {} // the space takes no changes now, so a later probe marks it
        done(found);
    };
    shard->waits().for_start([shard, opened, done](boost::system::error_code failed) {
        failed ? done({}) : shard->open(shard->type_of(struct_of<whole_copies>(), true), "copies", opened);
    });
}

} // namespace dunlin::sharding
