#include "repair.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../shards/sharded_spaces.hpp"
#include <boost/json/object.hpp>

namespace dunlin {

namespace {
constexpr std::chrono::milliseconds repair_pause{200};
/// A handover that makes no progress for this long is given up.
constexpr std::chrono::seconds handover_patience{15};

std::string obstacle_text(handover const& left, std::string const& space) {
    auto where = " in space '" + printable(space) + "'";
    switch (left.is) {
    case handover::stage::complete:
    case handover::stage::sending:
        break;
    case handover::stage::dropped:
        return "the source lacks changes that the log of this node no longer has" + where +
               "; name a source that has them";
    case handover::stage::not_synced:
        return "the source is not synced" + where + ", or is being repaired itself; wait, or name another source";
    case handover::stage::no_answer:
        return "the source does not answer" + where + "; look at its alarms and at the network";
    case handover::stage::not_linked:
        return "the source is not linked" + where + "; it must run, and have this space open";
    case handover::stage::not_ready:
        return "this node is overloaded or is merging a full copy from a peer" + where + "; try again later";
    }
    return "the source does not save the changes of this node" + where + "; look at its alarms";
}
} // namespace

std::string node_repair::status() const {
    constexpr char const* names[] = {"none", "checking", "handing_over", "ordered", "failed", "refilling"};
    boost::json::object out;
    out["node"] = hex_of(node_.file.id());
    out["stage"] = names[int(node_.context.state.repair())];
    out["problem"] = json_name(problem_);
    out["entries_left"] = entries_left_;
    out["spaces_left"] = spaces_left_;
    out["bytes_received"] = bytes_received_;
    return json_text(std::move(out));
}

std::string node_repair::begin(std::string const& source) {
    repair_order order;
    if (!read_hex(source, order.source)) return "'" + printable(source) + "' is not the id of a node";
    if (order.source == node_.file.id()) return "the source is this node itself: name another node";
    if (!node_.context.has_file()) return "this node has no data file: restart it, and it begins empty";
    if (!node_.context.state.is(repair_stage::none)) return "a repair of this node is under way already";
    if (node_.readiness() != readiness::ready) return "this node is not ready: see its alarms";
    auto const& roster = node_.members.links()->roster;
    if (!roster.linked().contains(order.source)) return "this node is not linked to the source, node " + source;
    if (!node_.members.is_member(order.source))
        return "the source has no data file, so it cannot keep the changes of this node";
    // The roster has the address at which the source is reached, even if the source listens on all interfaces.
    for (auto const& p : roster.nodes())
        if (p.node == order.source && !p.addresses.empty()) order.address = p.addresses.front();
    problem_.clear();
    node_.context.state.enter(repair_stage::checking);
    node_.context.tasks.spawn(run(order));
    return {};
}

awaitable<void> node_repair::run(repair_order order) {
    auto& state = node_.context.state;
    problem_ = co_await hand_over(order);
    if (!problem_.empty()) {
        node_.spaces.tell([](space_body& s) {
            if (!s.stopped()) s.machine().end_handover();
        });
        co_return state.enter(repair_stage::none);
    }
    state.enter(repair_stage::handing_over);
    problem_ = co_await hand_over(order);
    if (problem_.empty()) {
        auto const unsaved = co_await node_.file.written(); // the order knows the old file by its run number
        order.run = node_.file.highest_run();
        if (unsaved || !node_.file.write_order(order))
            problem_ = "the file " + printable(node_.file.path()) + ".repair cannot be written";
    }
    state.enter(problem_.empty() ? repair_stage::ordered : repair_stage::failed);
    std::string const text =
        problem_.empty()
            ? "this node is being repaired, and takes no more changes: restart this node"
            : "the repair has failed: " + problem_ + "; restart this node, and it goes on with its old state";
    node_.spaces.shut_out(reworded(node_errc::stopped, text));
    node_.context.needs_restart(text);
}

/// For each shard that the source does not serve: another member that does, or zeros.
std::map<std::string, node_id> node_repair::other_sources(node_id const& source) const {
    std::map<std::string, node_id> all;
    if (!shards_) return all;
    for (auto const& [name, keeper] : shards_->keepers())
        for (std::uint32_t k = 0; k < keeper->options().shards() && !keeper->refusal(); ++k) {
            auto holders = keeper->answering(k);
            auto const is_other = [&](auto const& h) {
                return h.node != node_.file.id() && node_.members.is_member(h.node) && h.is < sharding::fitness::unable;
            };
            if (std::ranges::any_of(holders, [&](auto const& h) { return h.node == source && is_other(h); })) continue;
            auto const other = std::ranges::find_if(holders, is_other);
            all[sharding::space_of_shard(name, k)] = other == holders.end() ? node_id() : other->node;
        }
    return all;
}

/// Waits until the source has the entries of all spaces, and names these in `order`. Returns why it gave up, if it did.
awaitable<std::string> node_repair::hand_over(repair_order& order) {
    bool const is_last = node_.context.state.is(repair_stage::handing_over);
    auto const send = [is_last](space_body& s, node_id const& source) -> std::optional<handover> {
        if (s.stopped()) return handover{handover::stage::not_ready}; // it has just ended, and is left out next time
        auto const left = s.hand_over(source, is_last);
        bool const is_empty = !s.known().size() && !s.known().closed().closing();
        return is_empty && left.is == handover::stage::not_linked ? std::nullopt : std::optional(left);
    };
    auto const& closed = node_.spaces.ended().closed();
    auto least_left = UINT64_MAX;
    for (auto advanced_at = node_.context.now(); closed.empty();) {
        auto const others = other_sources(order.source);
        auto const send_each = [send, others, source = order.source](space_body& s) {
            auto const other = others.find(s.name());
            return send(s, other == others.end() ? source : other->second);
        };
        auto const all = co_await node_.spaces.each(send_each);
        std::string obstacle;
        auto worst = handover::stage::complete;
        entries_left_ = spaces_left_ = 0;
        order.spaces.clear();
        for (auto const& [name, left] : all) {
            if (!left) continue;
            if (!others.contains(name)) order.spaces.insert(name);
            entries_left_ += left->missing;
            spaces_left_ += left->is != handover::stage::complete;
            if (left->is > worst) obstacle = obstacle_text(*left, name);
            if (others.contains(name) && others.at(name) == node_id())
                obstacle = "no other member serves the shard '" + printable(name) +
                           "'; start its holders, or add one with `dunlin shards copies`";
            worst = std::max(worst, left->is);
        }
        // The program may have opened another space meanwhile.
        if (!spaces_left_ && all.size() == node_.spaces.all().size() && closed.empty()) co_return std::string();
        // The number of missing entries is known only when the source has answered in all spaces.
        if (worst <= handover::stage::dropped && entries_left_ + spaces_left_ < least_left) {
            least_left = entries_left_ + spaces_left_;
            advanced_at = node_.context.now();
        }
        if (spaces_left_ && node_.context.now() >= advanced_at + handover_patience) co_return obstacle;
        co_await node_.context.tasks.sleep(repair_pause);
    }
    co_return "this node has closed spaces, such as " + printable(closed.begin()->first) +
        ", and only open ones can be handed over; let the program open or drop them";
}

awaitable<void> node_repair::refill() {
    auto const order = *node_.file.order();
    spaces_left_ = order.spaces.size();
    node_.context.alarm({"this node is being repaired, and is not ready until it has the state of node " +
                         hex_of(order.source) + " at " + printable(order.address)});
    auto const progress = [](space_body& s) -> std::pair<bool, std::uint64_t> {
        if (s.stopped()) return {};
        return {s.machine().awaits_refill(), s.machine().state_bytes()};
    };
    for (;;) {
        auto const all = co_await node_.spaces.each(progress);
        spaces_left_ = bytes_received_ = 0;
        for (auto const& [name, one] : all) {
            spaces_left_ += one.first;
            bytes_received_ += one.second;
        }
        auto const awaits_share = [](auto const& one) { return one.second->awaits_share(); };
        if (shards_) spaces_left_ += std::size_t(std::ranges::count_if(shards_->keepers(), awaits_share));
        if (!spaces_left_) {
            auto const unsaved = co_await node_.file.written();
            if (!unsaved && node_.file.erase_order()) break;
        }
        co_await node_.context.tasks.sleep(repair_pause);
    }
    node_.context.alarm(
        {"the repair is complete: this node has the state of node " + hex_of(order.source), severity::note});
    node_.context.state.enter(repair_stage::none);
}

} // namespace dunlin
