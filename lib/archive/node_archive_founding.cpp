// What a node with an archive does before it founds a cluster (node_archive.hpp).
//
// It begins a generation, restores the last one into its own spaces, and makes a first base. Until then its spaces have
// no links, and its file has a mark. So after a crash it begins empty again, and nobody has seen a part of the data.
#include "../backup/new_cluster.hpp"
#include "node_archive.hpp"
#include "restore.hpp"

namespace dunlin {

using namespace std::chrono_literals;
using namespace archiving;

/// The founding rule asks each second, for as long as it holds.
bool node_archive::may_found() {
    founding_wanted_at_ = parts_.now();
    return restore_ == restore_stage::done;
}

awaitable<void> node_archive::restore_alone() {
    bool const has_had_one = co_await generation_.has_had_one();
    auto const is_empty = [](space_body& s) {
        return s.name() == "dunlin" || !(s.known().size() || s.known().closed().closing());
    };
    bool const are_empty = co_await node_.spaces.all_are(is_empty);
    if (has_had_one || !are_empty || !node_.spaces.ended().closed().empty() || node_.file.cluster().value_or(0))
        co_return;
    co_await restore_or_begin(true);
    if (restore_ != restore_stage::done) throw failure("another node has just begun to use it");
}

/// Several nodes may be allowed to found at once. The first that has said so goes on, or the one with the least id.
awaitable<void> node_archive::restore_as_founder() {
    auto const tell = [this](founding_stage stage) {
        peers_->announce([stage](peer_status& own) { own.founding = stage; });
    };
    if (node_.members.is_founded()) { // by another node, and so this one must drop what it has restored
        node_.context.needs_restart(
            {alarm_kind::membership, "this node has found its cluster while it was restoring the archive; restart it"});
        co_await tasks_.sleep(24h);
    }
    if (restore_ == restore_stage::done || node_.context.state.has_ended()) co_return;
    if (restore_ == restore_stage::none) {
        if (founding_wanted_at_ < parts_.now() - 3s) co_return tell(founding_stage::none);
        tell(founding_stage::wants);
        if (!peers_->all().empty()) co_await tasks_.sleep(300ms);
        auto const is_first = [this](auto const& peer) {
            return peer.second.founding == founding_stage::restores ||
                   (peer.second.founding == founding_stage::wants && peer.first < node_.file.id());
        };
        if (std::ranges::any_of(peers_->all(), is_first)) co_return;
        tell(founding_stage::restores);
    }
    try {
        co_await restore_or_begin(false);
    } catch (failure const&) {
        if (restore_ == restore_stage::none) tell(founding_stage::none);
        throw;
    }
    if (restore_ == restore_stage::none) tell(founding_stage::none);
    if (node_.members.links()) node_.members.links()->roster.refresh_soon(0ms);
}

awaitable<void> node_archive::restore_or_begin(bool is_alone) {
    auto const end = [](archive_files* files) { files->is_patient = false; };
    std::unique_ptr<archive_files, decltype(end)> const until_the_end(&files_, end);
    files_.is_patient = true;
    bool const writes = parts_.uploads();
    if (auto const* const links = node_.members.links(); links && links->roster.founding().awaits_upgrade()) {
        auto const bases = co_await files_.manifests();
        if (bases.empty())
            throw failure("it has no data, but a cluster with another protocol was met, so no empty one is created. "
                          "Restore a backup of that cluster; see docs/operating/upgrading.md");
    }
    std::optional<bool> is_foreign = true;
    if (writes) is_foreign = co_await generation_.begin_for_founding(is_alone);
    if (!is_foreign || (!is_alone && node_.members.is_founded())) co_return;
    restore_order order;
    order.on_base = [this](manifest_name const&) {
        restore_ = restore_stage::partial;
        problem_.clear();
        node_.file.store()->write(meta_write{meta_restoring, "1"});
    };
    std::optional<restore_report> found;
    try {
        found = co_await restore(node_, tasks_, files_, order);
    } catch (failure const& e) {
        if (e.is == failure::cause::other) throw;
        throw failure(std::string(e.what()) + "; `dunlin restore --skip-damaged` restores the rest");
    }
    if (!found && !writes) throw failure("it has no data, and this node may only read it; check the address");
    auto const report = found.value_or(restore_report());
    bool has_rights = false;
    if (found) has_rights = co_await renew_for_new_cluster(node_, *is_foreign);
    if (has_rights) co_await cut_log_of_restored(node_);
    node_.spaces.note_restored(report.named);
    if (writes) {
        bool const has_base = co_await bases_.make_first(report.sharded, report.closed);
        if (!has_base) throw failure("another node has just begun to use it");
    }
    co_await adopt_restored_shards(node_, report.sharded);
    for (auto const& name : report.closed) node_.spaces.close_for_node(name);
    if (found) node_.file.store()->write(meta_write{meta_restoring, {}});
    auto const unsaved = co_await node_.file.written();
    if (unsaved) throw failure("the restored data cannot be saved: " + unsaved.message());
    restore_ = restore_stage::done;
    base_check_ = base_check::passed;
    outbox_.open();
    for (auto const& text : report.warnings) node_.context.alarm({alarm_kind::membership, about(text)});
    if (report.left_out)
        node_.context.alarm(
            {alarm_kind::membership, about(std::to_string(report.left_out) +
                                           " changes were left out, because they follow changes that it lacks. "
                                           "That is usual for the last second before a crash")});
    if (found)
        node_.context.alarm({alarm_kind::membership,
                             about("this node has restored it, as of " + time_text(report.last_change)),
                             severity::note});
}

} // namespace dunlin
