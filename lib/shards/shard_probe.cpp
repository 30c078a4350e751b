#include "shard_probe.hpp"
#include "../ref.hpp"
#include "../space/space_body.hpp"
#include "shard_records.hpp"

namespace dunlin::sharding {

namespace {
/// Nodes that have only a part can be level with each other. So one of the peers must have had a whole copy.
bool has_caught_up(space_body& shard, whole_copies const& copies) {
    if (!shard.synced() || !shard.machine().is_level()) return false;
    return std::ranges::any_of(shard.machine().linked(),
                               [&](node_id const& n) { return copies.stays.contains(hex_of(n)); });
}

void mark_as_whole(whole_copies& copies, std::map<node_id, std::uint64_t> const& stays, node_id const& self) {
    std::vector<std::string> gone;
    for (auto const& [name, stay] : copies.stays)
        if (node_id n; !read_hex(name, n) || !stays.contains(n)) gone.emplace_back(name);
    for (auto const& name : gone) copies.stays.erase(name);
    copies.stays[hex_of(self)] = stays.at(self);
}
} // namespace

void probe_shard(std::shared_ptr<space_body> const& shard, std::map<node_id, std::uint64_t> stays, bool founds,
                 std::function<void(probe_result)> done) {
    auto const opened = [shard, stays = std::move(stays), founds, done](boost::system::error_code failed, object* o) {
        ref<whole_copies> const copies(shard, o);
        if (failed) return done({});
        auto const& self = shard->context().setup.node;
        auto const own = std::as_const(*copies).stays.find(hex_of(self));
        probe_result found{own && own->value() == stays.at(self), false, shard->objects().cache().has_refs()};
        try {
            if (!found.is_whole && (founds || has_caught_up(*shard, *copies))) {
                mark_as_whole(*copies, stays, self);
                shard->seal();
                found.is_whole = found.has_marked = true;
            }
        } catch (boost::system::system_error const&) {} // the space takes no changes now, so a later probe marks it
        done(found);
    };
    shard->waits().for_start([shard, opened, done](boost::system::error_code failed) {
        failed ? done({}) : shard->open(shard->type_of(struct_of<whole_copies>(), true), "copies", opened);
    });
}

} // namespace dunlin::sharding
