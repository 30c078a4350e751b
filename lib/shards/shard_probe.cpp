#include "shard_probe.hpp"
#include "../ref.hpp"
#include "../space/core/members/member_names.hpp"
#include "../space/core/members/shard_records.hpp"
#include "../space/features/space_waits.hpp"
#include "../space/space_body.hpp"

namespace dunlin::sharding {

namespace {
bool is_marked(whole_copies const& copies, node_id const& n, std::uint64_t stay) {
    auto const mark = copies.stays.find(hex_of(n));
    return mark && mark->value() == stay;
}

/// Nodes that have only a part can be level with each other. So one of the peers must be whole.
bool has_caught_up(space_body& shard) { return shard.machine().has_whole_source() && shard.synced(); }

/// A node that we do not know as a holder may be a new one, and needs its mark after a crash. So only the marks of
/// removed nodes are erased.
void mark_as_whole(space_body& shard, whole_copies& copies, std::uint64_t stay) {
    std::vector<std::string> gone;
    for (auto const& [name, mark] : copies.stays)
        if (node_id n; !read_hex(name, n) || shard.runs().removed().has(n)) gone.emplace_back(name);
    for (auto const& name : gone) copies.stays.erase(name);
    copies.stays[hex_of(shard.context().setup.node)] = stay;
    shard.seal();
}
} // namespace

void probe_shard(std::shared_ptr<space_body> const& shard, std::uint64_t stay, bool founds,
                 std::function<void(probe_result)> done) {
    auto const opened = [shard, stay, founds, done](boost::system::error_code failed, object* o) {
        ref<whole_copies> const copies(shard, o);
        if (failed) return done({});
        auto const& self = shard->context().setup.node;
        probe_result found{is_marked(*copies, self, stay), shard->objects().cache().has_refs()};
        found.pulled_bytes = shard->machine().pulled_bytes();
        bool const was_whole = found.is_whole || shard->machine().is_whole() || is_marked(*copies, self, restored_stay);
        found.is_refused = !was_whole && shard->runs().removed().has_surplus(shard->known());
        try {
            if (!found.is_whole && !found.is_refused && (was_whole || founds || has_caught_up(*shard))) {
                if (shard->file().exists()) mark_as_whole(*shard, *copies, stay);
                found.is_whole = true;
                found.is_new = !was_whole;
            }
        } catch (boost::system::system_error const&) {} // the space takes no changes now, so a later probe marks it
        done(found);
    };
    shard->waits().for_start([shard, opened, done](boost::system::error_code failed) {
        failed ? done({}) : shard->open(shard->type_of(struct_of<whole_copies>(), true), "copies", opened);
    });
}

bool may_have_objects(space_body& shard) {
    return shard.types().schema.names_program_types() || shard.objects().cold().has_unknown();
}

void first_write::watch(space_body& shard) {
    if (shard.stopped()) return;
    shard_ = &shard;
    shard.features().attach(weak_from_this());
    changes_ended();
}

void first_write::changes_ended() {
    if (done_ && may_have_objects(*shard_)) std::exchange(done_, nullptr)();
}

} // namespace dunlin::sharding
