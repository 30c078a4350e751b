// The steps of a removal that run on the executors of the spaces. They ask each space which entries of the removed node
// it has, and tell it which entries it may still accept.
#include "../space/space_body.hpp"
#include "departures.hpp"
#include <boost/asio/post.hpp>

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
    for (auto& [name, s] : node_.spaces()) apply(n, s);
}

void departures::inform(std::shared_ptr<space_body> const& s) {
    for (auto& n : removals_.all()) apply(n, s);
}

void departures::apply(node_id const& n, std::shared_ptr<space_body> const& s) {
    auto heir = removals_.ended_by(n);
    if (s == roster_ || (!heir && !removals_.has_told(n, node_.id()))) return;
    auto& holdings = accepted_[n];
    auto most = holdings.contains(s->name()) ? holdings.at(s->name()) : id_vector();
    boost::asio::post(s->executor(), [s, n, heir, most = std::move(most), weak = node_.weak_from_this()] {
        if (s->stopped()) return;
        if (!heir) return s->runs().removed().limit(n, most);
        s->runs().removed().close(n, most, *heir);
        s->features().rights.copies_changed();
        auto node = weak.lock();
        if (node && s->runs().removed().has_surplus(n, s->known()))
            node->alarm(
                {alarm_kind::membership,
                 "the space " + s->name() + " has changes of the removed node " + hex_of(n) +
                     " that no other node has taken, and what is changed here may not reach the others: stop this "
                     "node, move its data file and the file with its identity away, and start it again as a new node",
                 severity::error});
    });
}

/// Collects from all spaces which entries of a removed node they have, and whether these are on disk. If `limit` is
/// set, each space then accepts no further entries of that node, except those that some node has reported.
/// Otherwise the result also has the reported runs that are closed here: a space has all their entries, even if it has
/// forgotten their names. It also has all that was reported of spaces that are not open here, which cannot fetch it.
void departures::gather(node_id const& n, bool limit, std::function<void(node_holdings const&, bool)> done) {
    struct sum {
        node_holdings all;
        bool on_disk = true;
        std::size_t left = 1;
    };
    auto to = std::make_shared<sum>();
    auto finish = [to, done = std::move(done), alive = std::weak_ptr(alive_)] {
        if (--to->left == 0 && alive.lock()) done(to->all, to->on_disk);
    };
    auto reported = limit ? node_holdings() : removals_.has_been_told(n);
    for (auto& [name, runs] : reported)
        if (!node_.spaces().contains(name)) to->all[name] = runs;
    if (limit)
        for (auto& [name, held] : node_.closed_spaces())
            if (auto runs = stored_runs_of(n, held); !runs.empty()) to->all[name] = runs;
    for (auto& [name, s] : node_.spaces()) {
        if (s == roster_) continue;
        ++to->left;
        boost::asio::post(s->executor(), [s = s, n, limit, to, finish, told = reported[name], back = node_.executor()] {
            id_vector runs;
            bool on_disk = !s->stopped() && !s->context().state.is_rebuilding();
            s->table().each_run(n, [&](std::uint32_t slot) {
                auto& closed = s->known().closed();
                auto number = s->known()[slot].number;
                if (!number) number = number_in(closed.latest(), s->table().id(slot));
                if (!number) return;
                runs.push_back({s->table().id(slot), number});
                on_disk = on_disk && s->log().is_saved(dot(slot, number));
            });
            if (limit) s->runs().removed().limit(n, runs);
            auto closed = told;
            std::erase_if(closed, [&](auto& run) { return !s->known().closed().contains(run.writer); });
            boost::asio::post(back, [to, finish, name = s->name(), runs, closed, on_disk] {
                if (!runs.empty()) to->all[name] = runs;
                if (!closed.empty()) join(to->all, {{name, closed}});
                to->on_disk = to->on_disk && on_disk;
                finish();
            });
        });
    }
    boost::asio::post(node_.executor(), finish);
}

} // namespace dunlin
