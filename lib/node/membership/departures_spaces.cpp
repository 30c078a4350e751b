// The steps of a removal that run on the executors of the spaces. They ask each space which entries of the removed node
// it has, and tell it which entries it may still accept.
#include "../../space/features/rights.hpp"
#include "departures.hpp"

namespace dunlin {

/// The last entry of each run of the node, in the heads of a closed space.
static id_vector stored_runs_of(node_id const& n, stored_space const& held) {
    writers table;
    heads known(table);
    decoder in(held.heads);
    id_vector runs;
    if (!known.read_whole(in)) return runs;
    for (auto& closed : known.closed().latest())
        if (closed.writer.node == n) runs.push_back(closed);
    table.each_run(n, [&](std::uint32_t slot) {
        if (known[slot].number) runs.push_back({table.id(slot), known[slot].number});
    });
    return runs;
}

void departures::apply(node_id const& n) {
    accepted_[n] = removals_.ended_by(n) ? removals_.end(n) : removals_.has_been_told(n);
    for (auto& [name, s] : spaces_.all()) apply(n, s);
}

void departures::inform(std::shared_ptr<space_body> const& s) {
    for (auto& n : removals_.all()) apply(n, s);
}

void departures::apply(node_id const& n, std::shared_ptr<space_body> const& s) {
    auto heir = removals_.ended_by(n);
    if (s == roster_space_ || (!heir && !removals_.has_told(n, file_.id()))) return;
    auto& holdings = accepted_[n];
    auto most = holdings.contains(s->name()) ? holdings.at(s->name()) : id_vector();
    boost::asio::post(s->executor(), [s, n, heir, most = std::move(most)] {
        if (s->stopped()) return;
        if (!heir) return s->runs().removed().limit(n, most);
        s->runs().removed().close(n, most, *heir);
        s->features().rights.copies_changed();
        bool const is_replaced = s->context().setup.is_shard && !s->machine().is_whole(); // by its keeper
        if (s->runs().removed().has_surplus(n, s->known()) && !is_replaced)
            s->context().setup.alarm(
                {alarm_kind::membership,
                 "the space " + s->name() + " has changes of the removed node " + hex_of(n) +
                     " that no other node has taken, and what is changed here may not reach the others: stop this "
                     "node, move its data file and the file with its identity away, and start it again as a new node",
                 severity::error});
    });
}

/// Collects from all spaces which entries of a removed node they have; nothing unless these are on disk. If `limit` is
/// set, each space then accepts no further entries of that node, except those that some node has reported.
/// Otherwise the result also has the reported runs that are closed here: a space has all their entries, even if it has
/// forgotten their names. It also has all that was reported of spaces that are not open here, which cannot fetch it.
awaitable<std::optional<node_holdings>> departures::gather(node_id n, bool limit) {
    auto const reported = limit ? node_holdings() : removals_.has_been_told(n);
    auto all = reported;
    std::erase_if(all, [this](auto const& one) { return spaces_.all().contains(one.first); });
    if (limit)
        for (auto& [name, held] : spaces_.ended().closed())
            if (auto runs = stored_runs_of(n, held); !runs.empty()) all[name] = runs;
    auto const holdings_in = [n, limit, reported](space_body& s) -> std::optional<node_holdings> {
        node_holdings found;
        if (s.name() == "dunlin") return found;
        id_vector runs;
        bool on_disk = !s.stopped() && !s.context().state.is_rebuilding();
        s.table().each_run(n, [&](std::uint32_t slot) {
            auto& closed = s.known().closed();
            auto number = s.known()[slot].number;
            if (!number) number = number_in(closed.latest(), s.table().id(slot));
            if (!number) return;
            runs.push_back({s.table().id(slot), number});
            on_disk = on_disk && s.log().is_saved(dot(slot, number));
        });
        if (limit) s.runs().removed().limit(n, runs);
        if (!on_disk) return std::nullopt;
        auto closed = reported.contains(s.name()) ? reported.at(s.name()) : id_vector();
        std::erase_if(closed, [&](auto& run) { return !s.known().closed().contains(run.writer); });
        if (!runs.empty()) found[s.name()] = runs;
        if (!closed.empty()) join(found, {{s.name(), closed}});
        return found;
    };
    auto of_spaces = co_await spaces_.each(holdings_in);
    for (auto& [name, found] : of_spaces) {
        if (!found) co_return std::nullopt;
        all.merge(*found);
    }
    co_return all;
}

} // namespace dunlin
