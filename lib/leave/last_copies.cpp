// Finds the spaces of a stopping node that no other member has saved, and has them copied (leave.hpp).
#include "../../net/explain.hpp"
#include "../shards/sharded_spaces.hpp"
#include "leave.hpp"

namespace dunlin {

using namespace std::chrono_literals;

namespace {
std::string space_list(std::vector<std::string> const& names) {
    constexpr std::size_t listed_max = 50;
    std::string text;
    for (std::size_t k = 0; k < std::min(names.size(), listed_max); ++k)
        text += (k ? ", '" : "'") + printable(names[k]) + "'";
    return text + (names.size() > listed_max ? " and " + std::to_string(names.size() - listed_max) + " more" : "");
}
} // namespace

awaitable<void> node_leave::secure_last_copies(std::chrono::nanoseconds deadline) {
    auto& context = node_.context;
    std::vector<std::string> left;
    for (auto const began = context.now();;) {
        left = co_await find_last_copies();
        auto const waited = context.now() - began;
        auto const can_move = [&](std::string const& space) { return waited < 2s || has_taker(space); };
        if (!may_find_heir() || context.now() >= deadline || std::ranges::none_of(left, can_move)) break;
        auto const pause = std::clamp<std::chrono::nanoseconds>(waited / 4, 2ms, 100ms);
        co_await context.tasks.sleep(pause + 100us * std::ssize(left));
    }
    has_secured_ = left.empty();
    if (has_secured_ || seen_at_.empty()) co_return;
    context.alarm({alarm_kind::membership,
                   "the node stops, and no member that stays has confirmed these spaces: " + space_list(left) +
                       ". Keep " + node_.file.name() +
                       " and start the node again, or their data may be lost. DUNLIN_STOP_GRACE gives a stop more time",
                   severity::error});
}

bool node_leave::is_any_shard(std::string const& space) const {
    auto const shard = read_shard_name(space);
    return shard && shard->second < node_.members.catalog().count_of(shard->first);
}

/// A shard moves only between nodes that have a keeper for its sharded space.
bool node_leave::has_taker(std::string const& space) const {
    if (!is_any_shard(space)) return true;
    auto const& records = node_.members.catalog().of(space.substr(0, space.rfind('#')));
    auto const takes = [&](auto const& one) {
        return records.of(one.first).count && !records.of(one.first).is_draining;
    };
    return node_.spaces.is_shard(space) && std::ranges::any_of(seen_at_, takes);
}

/// Returns the spaces that no staying member has confirmed. The keepers of the other nodes see that this one stops,
/// and take them.
awaitable<std::vector<std::string>> node_leave::find_last_copies() {
    struct copies {
        std::set<node_id> saved{};
        bool matters = false;
    };
    auto const look = [others = staying()](space_set::body const& s, std::function<void(copies)> const& done) {
        if (s->stopped() || s->name().starts_with("dunlin")) return done({});
        bool const is_partial = s->context().setup.is_shard && s->gossip().has_machine() && !s->machine().is_whole();
        bool const is_empty = s->context().state.is(start_stage::done) && !s->known().size() &&
                              !s->known().closed().closing() && s->name() != "main";
        done({s->ending().saved_by(others, false), !is_partial && !is_empty});
    };
    auto found = co_await node_.spaces.ask<copies>(look, 1s);
    auto const others = staying();
    auto const stays = [&](node_id const& n) { return others.contains(n); };
    std::vector<std::string> left, closed;
    for (auto const& [name, s] : node_.spaces.all()) {
        auto const one = found.contains(name) ? found.at(name) : copies{.matters = true};
        if (one.matters && std::ranges::none_of(one.saved, stays)) left.push_back(name);
    }
    // To open all closed spaces would cost too much. An answer in `main` shows that a holder knows of this stop.
    auto const& directory = links().lines.directory();
    for (auto const& one : node_.spaces.ended().closed()) {
        auto const holds = [&](node_id const& n) {
            return stays(n) && !node_.spaces.has_closed_unsent(one.first) && directory.holders(one.first).contains(n) &&
                   directory.is_filled(n, one.first);
        };
        if (std::ranges::none_of(found["main"].saved, holds)) left.push_back(one.first);
        if (std::ranges::none_of(others, holds)) closed.push_back(one.first);
    }
    if (others.empty()) co_return left;
    for (auto const& name : closed) node_.spaces.take_up(name);
    co_return left;
}

} // namespace dunlin
