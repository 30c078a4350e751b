#include "space_features.hpp"
#include "../../../net/system/prefetch.hpp"
#include "../../call/transaction_mark.hpp"
#include "cleanups.hpp"
#include "comparison_runner.hpp"
#include "ended_pockets.hpp"
#include "ephemeral_exchange.hpp"
#include "expiry_sweeper.hpp"
#include "folder_indexes.hpp"
#include "indexes.hpp"
#include "origin_mender.hpp"
#include "past_states.hpp"
#include "row_cleaner.hpp"
#include "run_closer.hpp"
#include "seed_mender.hpp"
#include "silent_runs.hpp"
#include "space_waits.hpp"
#include "struct_finder.hpp"
#include "tombstone_collector.hpp"
#include "watch_notifier.hpp"

namespace dunlin {

struct space_features::all_features {
    space_waits waits;              // callers that wait for a save, for copies, for the cluster or for room
    run_closer closer;              // agrees with the other nodes on the runs that have ended
    dunlin::leases leases;          // which runs are present
    dunlin::indexes indexes;        // objects in the order of a field
    expiry_sweeper sweeper;         // reports and erases what has expired
    silent_runs silence;            // hides the presence of nodes that do not answer
    ephemeral_exchange ephemerals;  // values that are sent, but not saved
    move_witnesses witnesses;       // tells when a move of rights counts
    dunlin::rights rights;          // moves the rights of bounded counters
    ended_pockets pockets;          // releases the rights that closed runs have left
    tombstone_collector tombstones; // frees what resets leave in counters
    row_cleaner cleaner;            // takes erased objects out of the file
    comparison_runner comparisons;  // checks that peers have the same objects
    dunlin::cleanups cleanups;      // notes what must follow an erase or a rename
    folder_indexes ahead;           // builds indexes before a query needs them
    seed_mender seeds;              // keeps one copy of a string that became a text
    origin_mender origins;          // keeps the initial values of one creation
    watch_notifier watches;         // tells the program of changes
    past_states past;               // keeps old states for reports
    struct_finder finder;           // finds the program's structs for the stored types

    all_features(space_parts const& parts, std::function<object_type&(struct_ops const&)> const& declare,
                 std::function<void(struct_ops const&)> const& offer)
        : waits(parts), closer(parts), leases(parts), indexes(parts), sweeper(parts, leases, indexes),
          silence(parts, leases, sweeper), ephemerals(parts), witnesses(parts), rights(parts, witnesses),
          pockets(parts, rights), tombstones(parts, closer), cleaner(parts), comparisons(parts),
          cleanups(parts, [declare]() -> object_type& { return declare(struct_of<cleanup_note>()); }),
          ahead(parts, indexes, [declare]() -> object_type& { return declare(struct_of<index_list>()); }), seeds(parts),
          origins(parts), watches(parts, sweeper), past(parts), finder(parts, offer) {}
};

space_features::space_features(space_parts const& parts, std::function<object_type&(struct_ops const&)> const& declare,
                               std::function<void(struct_ops const&)> const& offer)
    : all_(std::make_unique<all_features>(parts, declare, offer)), waits(all_->waits), closer(all_->closer),
      leases(all_->leases), indexes(all_->indexes), ephemerals(all_->ephemerals), rights(all_->rights),
      pockets(all_->pockets), tombstones(all_->tombstones), comparisons(all_->comparisons), cleanups(all_->cleanups),
      watches(all_->watches), past(all_->past) {
    parts.context.observe_with(*this);
}

space_features::~space_features() = default;

void space_features::prefetch() const { prefetch_all(*all_); }

/// Calls f for each feature, in the order of their declarations.
template <class F> void space_features::each(F f) {
    transaction_mark::scope const unmarked(nullptr); // their changes are not those of a transaction that causes them
    auto& all = *all_;
    f(all.waits);
    f(all.closer);
    f(all.leases);
    f(all.indexes);
    f(all.sweeper);
    f(all.silence);
    f(all.ephemerals);
    f(all.witnesses);
    f(all.rights);
    f(all.pockets);
    f(all.tombstones);
    f(all.cleaner);
    f(all.comparisons);
    f(all.cleanups);
    f(all.ahead);
    f(all.seeds);
    f(all.origins);
    f(all.watches);
    f(all.past);
    f(all.finder);
    for (auto& weak : attached_)
        if (auto observer = weak.lock()) f(*observer);
}

void space_features::attach(std::weak_ptr<space_observer> observer) {
    std::erase_if(attached_, [](auto& weak) { return weak.expired(); });
    attached_.push_back(std::move(observer));
}

void space_features::object_changed(object& o, object_change const& change) {
    each([&](auto& f) { f.object_changed(o, change); });
}
void space_features::cold_object_changed(object_type& type, std::string_view key, object_change const& change) {
    each([&](auto& f) { f.cold_object_changed(type, key, change); });
}
void space_features::object_erased(object& o, std::size_t bytes) {
    each([&](auto& f) { f.object_erased(o, bytes); });
}
void space_features::type_changed(object_type& type, bool erased) {
    each([&](auto& f) { f.type_changed(type, erased); });
}
void space_features::state_joined(std::map<std::string, changes_by_key> const& changed) {
    each([&](auto& f) { f.state_joined(changed); });
}
void space_features::rows_replaced() {
    each([](auto& f) { f.rows_replaced(); });
}
void space_features::changes_ended() {
    each([](auto& f) { f.changes_ended(); });
}
void space_features::entry_coming(entry const& e, entry_body const& body) {
    each([&](auto& f) { f.entry_coming(e, body); });
}
void space_features::entry_logged(entry const& e, bool remote) {
    each([&](auto& f) { f.entry_logged(e, remote); });
}
void space_features::delta_arrived(object_type& type, std::string_view key, bytes_view delta, entry const& e) {
    each([&](auto& f) { f.delta_arrived(type, key, delta, e); });
}
void space_features::object_flushed(object& o, std::vector<ephemeral_update>& values, bool erased,
                                    std::uint64_t stamp) {
    each([&](auto& f) { f.object_flushed(o, values, erased, stamp); });
}
void space_features::turn_ended() {
    each([](auto& f) { f.turn_ended(); });
}
void space_features::entries_saved() {
    each([](auto& f) { f.entries_saved(); });
}
void space_features::copies_changed() {
    each([](auto& f) { f.copies_changed(); });
}
void space_features::runs_closed() {
    each([](auto& f) { f.runs_closed(); });
}
void space_features::type_declared(object_type& type) {
    each([&](auto& f) { f.type_declared(type); });
}
void space_features::type_moving(object_type& type) {
    each([&](auto& f) { f.type_moving(type); });
}
void space_features::object_made(object& o) {
    each([&](auto& f) { f.object_made(o); });
}
void space_features::object_loaded(object& o) {
    each([&](auto& f) { f.object_loaded(o); });
}
void space_features::object_unknown(object_type& type) {
    each([&](auto& f) { f.object_unknown(type); });
}
bool space_features::keeps(object& o) {
    bool any = false;
    each([&](auto& f) { any = any || f.keeps(o); });
    return any;
}
void space_features::object_evicted(object& o) {
    // This is first, because it may report a change, for which others would keep the address.
    all_->sweeper.object_leaving(o);
    each([&](auto& f) { f.object_evicted(o); });
}
void space_features::add_terms(object const& o, row_terms& to) {
    each([&](auto& f) { f.add_terms(o, to); });
}
void space_features::row_queued(std::int64_t ends_ms) {
    each([&](auto& f) { f.row_queued(ends_ms); });
}
void space_features::row_saved() {
    each([](auto& f) { f.row_saved(); });
}
void space_features::peer_up(peer_number p, node_id const& node) {
    each([&](auto& f) { f.peer_up(p, node); });
}
void space_features::peer_down(peer_number p) {
    each([&](auto& f) { f.peer_down(p); });
}
void space_features::peer_suspected(peer_number p, bool is) {
    each([&](auto& f) { f.peer_suspected(p, is); });
}
void space_features::contact_changed() {
    each([](auto& f) { f.contact_changed(); });
}
bool space_features::receive(peer_number from, space_message& content) {
    bool any = false;
    each([&](auto& f) { any = any || f.receive(from, content); });
    return any;
}
void space_features::tick() {
    std::erase_if(attached_, [](auto& weak) { return weak.expired(); }); // each event would look at them
    each([](auto& f) { f.tick(); });
}
instant space_features::tick_due() {
    auto due = instant::max();
    each([&](auto& f) { due = std::min(due, f.tick_due()); });
    return due;
}
void space_features::synced() {
    each([](auto& f) { f.synced(); });
}
void space_features::file_found(stored_space const& held) {
    each([&](auto& f) { f.file_found(held); });
}
void space_features::run_began() {
    each([](auto& f) { f.run_began(); });
}
void space_features::started() {
    each([](auto& f) { f.started(); });
}
void space_features::file_failed() {
    each([](auto& f) { f.file_failed(); });
}
void space_features::draining() {
    each([](auto& f) { f.draining(); });
}
void space_features::shut_out() {
    each([](auto& f) { f.shut_out(); });
}
void space_features::stopped() {
    each([](auto& f) { f.stopped(); });
}

} // namespace dunlin
