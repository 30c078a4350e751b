// Finds the data that a removal would lose (departures.hpp).
#include "../../../net/explain.hpp"
#include "departures.hpp"
#include "shard_catalog.hpp"
#include "space_directory.hpp"

namespace dunlin {

/// The data of `n` that no member among `others` holds.
awaitable<departures::loss> departures::loss_without(node_id n, std::set<node_id> others) {
    using sharding::shard_record;
    using sharding::shards_entry;
    struct stay {
        std::string space;
        std::int64_t since;
        std::uint64_t kept_for;
        std::uint64_t incarnation;
        std::set<std::uint64_t> dropped;
        std::int64_t began;
    };
    constexpr std::size_t digits = 2 * sizeof(node_id);
    if (!members_.contains(n)) co_return loss();
    auto const space_in = [](holder_entry const& e) {
        return stay{e.space.value(),
                    e.since_ms.value(),
                    e.kept_for.value(),
                    e.incarnation.value(),
                    {e.dropped.begin(), e.dropped.end()},
                    e.began_ms.value()};
    };
    auto const list_spaces = [&](auto done) { read_all<holder_entry>(roster_space_, space_in, done); };
    auto const list_shards = [&](auto done) { read_all<shards_entry>(roster_space_, shard_record::in, done); };
    auto const spaces = co_await node_.tasks.call<error_and<std::map<std::string, stay>>>(list_spaces);
    auto const shards = co_await node_.tasks.call<error_and<std::map<std::string, shard_record>>>(list_shards);
    if (spaces.first || shards.first)
        co_return loss{"may be the last holder of some data, and this node cannot read the holders; ask another one"};

    std::set<std::string> lost, kept;
    // This node may have the data of a space whose first sync still waits for `n`. Only a lasting disk is worth that.
    auto const lacks = [&](node_id const& holder, std::string const& space) {
        return holder == file_.id() && !disposable_.contains(n) && spaces_.first_syncs().is_awaited(space);
    };
    auto const count = [&](std::string const& key, std::string const& space) {
        node_id holder;
        if (!read_hex(key.substr(0, digits), holder)) return;
        if (holder == n)
            lost.insert(space);
        else if (others.contains(holder) && members_.contains(holder) && !is_removed(holder) &&
                 !leaving_.contains(holder) && !lacks(holder, space))
            kept.insert(space);
    };
    auto const sharded = sharding::by_sharded_space(shards.second);
    std::map<std::string, space_directory::terms> terms;
    for (auto const& [key, one] : spaces.second)
        if (key.starts_with('/')) terms[one.space] = {.incarnation = one.incarnation, .dropped = one.dropped};
    // The directory also lists the nodes that have only begun to take a shard. The records have the whole copies.
    for (auto const& [key, one] : spaces.second) {
        auto const& space = one.space;
        if (terms[space].drops(one.incarnation, one.kept_for)) continue;
        if (one.since && !key.starts_with(hex_of(n))) continue; // it may have got nothing
        auto const shard = read_shard_name(space);
        auto const of = shard ? sharded.find(shard->first) : sharded.end();
        bool const is_shard =
            of != sharded.end() && (shard->second < of->second.definition().count || of->second.common.is_dropped);
        if (!space.empty() && !space.starts_with("dunlin") && !is_shard) count(key, space);
    }
    for (auto const& [name, records] : sharded)
        for (auto const& [holder, r] : records.of_nodes)
            if (!records.common.is_dropped)
                for (auto const number : r.shards) count(hex_of(holder), name + "#" + std::to_string(number));
    // A space that a disposable member began in its last minute is like any other change that it had not sent.
    auto const last_minute = attendance_.last_heard(n, now()) - std::chrono::minutes(1);
    for (auto const& [key, one] : spaces.second)
        if (one.began && one.began >= last_minute.count() && key.starts_with(hex_of(n))) kept.insert(one.space);
    // What a failed release has begun, and no proven member has, was never confirmed by a second machine.
    if (auto const& on_probation = roster_space_->context().cluster.on_probation;
        on_probation.contains(n) && outranks_absent()) {
        for (auto const& [key, one] : spaces.second)
            if (node_id by; one.began && read_hex(key.substr(0, digits), by) && on_probation.contains(by))
                kept.insert(one.space);
    }
    bool const loses_disk = disposable_.contains(n) || roster_space_->context().cluster.on_probation.contains(n);
    std::erase_if(lost, [&](auto const& space) {
        auto const shard = read_shard_name(space);
        bool const is_empty = shard && sharded.contains(shard->first) && !sharded.at(shard->first).has_data();
        return kept.contains(space) || (is_empty && loses_disk);
    });
    loss found;
    if (lost.empty()) co_return found;
    for (auto const& space : lost)
        if (auto const shard = read_shard_name(space); !shard || !sharded.contains(shard->first))
            found.named.insert(space);
    auto const more = lost.size() > 1 ? " and of " + std::to_string(lost.size() - 1) + " more" : "";
    found.problem = "is the last holder of the space '" + printable(*lost.begin()) + "'" + more +
                    "; start it and use `dunlin leave`, or give that data up with `dunlin remove --force`";
    co_return found;
}

} // namespace dunlin
