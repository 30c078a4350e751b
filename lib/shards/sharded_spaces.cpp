#include "sharded_spaces.hpp"
#include "../../net/explain.hpp"
#include "../call/while_alive.hpp"
#include "group_call.hpp"
#include "stand_in.hpp"
#include <charconv>

namespace dunlin::sharding {

sharded_spaces::sharded_spaces(node_parts node, offer_list& common_offers)
    : node_(node), next_look_(node.context.make_timer()) {
    auto const keeper = [this](std::string const& name) {
        auto const it = keepers_.find(name);
        return it == keepers_.end() ? nullptr : it->second.get();
    };
    auto const send = [this](peer_number to, std::string bytes) {
        node_.spaces.links->send("dunlin", to, word::call{std::move(bytes)});
    };
    auto const was_paused = [this] {
        for (auto const& [name, one] : keepers_) one->doubt_all();
        wake();
    };
    calls_ = std::make_shared<call_router>(
        node, call_router::host{keeper, send, [this] { hear_reports(); }, was_paused, common_offers});
    common_offers.emplace_back(own_offers_);
    node.spaces.shard_executor = [this](std::string const& space) { return executor_of(space); };
    if (node.context.state.has_ended()) drop();
}

shard_keeper& sharded_spaces::named(std::string const& name, shard_options const& o) {
    constexpr std::size_t name_max = 250;
    constexpr std::uint32_t shards_max = 4096, copies_max = 9;
    if (name.empty() || name.size() > name_max || !is_utf8(name) || name.starts_with("dunlin"))
        throw boost::system::system_error(node_errc::bad_name,
                                          "sharded space '" + printable(name) + "', at most 250 bytes");
    if (!o.shards() || o.shards() > shards_max || !o.copies() || o.copies() > copies_max)
        throw boost::system::system_error(node_errc::bad_option, std::to_string(o.shards()) + " shards with " +
                                                                     std::to_string(o.copies()) +
                                                                     " copies; the limits are 1 to 4,096, and 1 to 9");
    if (!keepers_.contains(name) && (name == "main" || node_.spaces.is_of_program(name)))
        throw boost::system::system_error(node_errc::bad_name,
                                          "sharded space '" + printable(name) + "', which is an ordinary space here");
    auto const found = keepers_.find(name);
    if (found == keepers_.end()) return add(name, o, false);
    auto& keeper = *found->second;
    if (keeper.stands_in() && (keeper.options().shards() != o.shards() || keeper.refusal())) {
        retire(name);
        return add(name, o, false);
    }
    if (keeper.stands_in()) {
        keeper.name_by_program(o);
        node_.spaces.note_sharded(name);
    }
    if (keeper.options().shards() != o.shards() || keeper.options().copies() != o.copies())
        throw_bad_call("the sharded space '" + printable(name) +
                       "' was already declared with different options: pass the same each time");
    return keeper;
}

void sharded_spaces::stand_in(std::string const& name) {
    auto const& records = node_.members.catalog().of(name);
    add(name, shard_options().shards(records.definition().count).copies(stand_in_copies(records, node_.members.view())),
        true);
}

void sharded_spaces::retire(std::string const& name) {
    auto const& keeper = retired_.emplace_back(std::move(keepers_.extract(name).mapped()));
    keeper->retire();
    calls_->tell(name, {});
}

/// The shard cleaner erases their records, and the shards of a space that was dropped.
void sharded_spaces::retire_outdated_stand_ins() {
    std::erase_if(retired_, [](auto const& keeper) { return keeper->is_idle(); });
    auto const& catalog = node_.members.catalog();
    std::vector<std::string> outdated;
    for (auto const& [name, keeper] : keepers_)
        if (keeper->stands_in() && catalog.count_of(name) != keeper->options().shards()) outdated.push_back(name);
    for (auto const& name : outdated) retire(name);
}

shard_keeper& sharded_spaces::add(std::string const& name, shard_options const& o, bool stands_in) {
    auto const& keeper = keepers_[name] = std::make_shared<shard_keeper>(
        node_, name, o, [this] { wake(); }, stands_in);
    if (!stands_in) node_.spaces.note_sharded(name);
    offer_group_calls(keeper, own_offers_, node_.context);
    keeper->hear(calls_->reports_about(name));
    if (is_stopping_) keeper->stop();
    wake();
    return *keeper;
}

std::optional<any_io_executor> sharded_spaces::executor_of(std::string const& space) const {
    auto const mark = space.rfind('#');
    auto const keeper = mark == space.npos ? keepers_.end() : keepers_.find(space.substr(0, mark));
    if (keeper == keepers_.end()) return std::nullopt;
    std::uint32_t number = 0;
    std::from_chars(space.data() + mark + 1, space.data() + space.size(), number);
    return keeper->second->executor_of(number);
}

bool sharded_spaces::receive(peer_number from, space_message& content) {
    auto const* const m = std::get_if<word::call>(&content);
    if (m) calls_->receive(from, m->bytes);
    return m;
}

// ---- life

void sharded_spaces::wake() {
    if (is_stopping_ || !node_.context.state.has_started() || std::exchange(is_woken_, true)) return;
    boost::asio::post(node_.context.executor, while_alive(weak_from_this(), [this] {
                          is_woken_ = false;
                          if (is_stopping_) return;
                          if (!roster_) begin();
                          look();
                      }));
}

void sharded_spaces::begin() {
    roster_ = node_.spaces.at("dunlin");
    roster_->features().attach(weak_from_this());
    node_.spaces.use_detector("dunlin.shards", true);
    for (auto const p : roster_->gossip().contact().peers())
        if (auto const n = roster_->machine().node_at(p)) calls_->peer_up(p, *n);
}

/// While no peer is linked, there is nobody to wait for, and nobody who does better.
readiness sharded_spaces::standing() const {
    auto const* const links = node_.members.links();
    bool const can_take =
        links && !links->roster.linked().empty() && node_.members.is_founded() && node_.file.can_save();
    auto worst = readiness::ready;
    for (auto const& [name, keeper] : keepers_) {
        if (keeper->is_misnamed()) return readiness::wrong_shards;
        if (can_take && keeper->awaits_share()) worst = readiness::catching_up;
    }
    return worst;
}

bool sharded_spaces::must_hand_over() const {
    return !node_.context.has_file() && node_.readiness() == readiness::ready &&
           std::ranges::any_of(keepers_, [](auto const& one) { return one.second->is_needed(); });
}

awaitable<void> sharded_spaces::hand_over() {
    constexpr std::chrono::seconds patience{20}; // Kubernetes waits 30 s for a stop
    for (auto const deadline = node_.context.now() + patience; must_hand_over();) {
        if (node_.context.now() >= deadline)
            co_return node_.context.alarm({alarm_kind::membership,
                                           "the node stops, although others have not taken all of its shards; use "
                                           "`dunlin drain` before you stop a node without a file"});
        for (auto const& [name, keeper] : keepers_) keeper->leave(true);
        co_await node_.context.tasks.sleep(std::chrono::milliseconds(10));
    }
}

/// The node is not ready any more, so it refuses new calls meanwhile.
awaitable<void> sharded_spaces::stop() {
    is_stopping_ = true;
    next_look_->cancel();
    for (auto const& [name, keeper] : keepers_) {
        calls_->tell(name, {});
        if (!node_.context.has_file())
            node_.members.catalog().change(name, node_.file.id(), nullptr); // it never returns
    }
    auto const grace =
        std::max<std::chrono::milliseconds>(node_.context.settings.stop_grace(), std::chrono::seconds(1));
    for (auto const deadline = node_.context.now() + grace;;) {
        calls_->fail_waiting(node_errc::stopped);
        if (calls_->is_idle() || node_.context.now() >= deadline) co_return drop();
        co_await node_.context.tasks.sleep(std::chrono::milliseconds(5));
    }
}

void sharded_spaces::drop() {
    is_stopping_ = true;
    calls_->stop();
    for (auto const& [name, keeper] : keepers_) keeper->stop();
    roster_ = nullptr;
    next_look_->cancel();
}

// ---- the cluster

void sharded_spaces::hear_reports() {
    for (auto const& [name, keeper] : keepers_)
        if (keeper->hear(calls_->reports_about(name))) wake();
}

void sharded_spaces::look() {
    constexpr std::chrono::milliseconds soon{50}, later{1000};
    auto* const links = node_.members.links();
    retire_outdated_stand_ins();
    for (auto const& [name, keeper] : keepers_) keeper->notice_drop();
    calls_->notice_pause();
    bool const is_current = node_.knows_holders();
    // The peers must hear at once when this node begins to take calls.
    bool is_busy =
        !is_current || node_.readiness() == readiness::awaiting_cluster || node_.readiness() == readiness::repairing;
    if (is_current) {
        auto const now = facts();
        for (auto const& [name, keeper] : keepers_) is_busy = keeper->look(now) || is_busy;
    } else if (links && (!node_.members.view().is_known || !node_.members.is_founded()) &&
               links->lines.directory().is_current() && node_.members.catalog().is_current() &&
               node_.readiness() == readiness::ready) {
        for (auto const& [name, keeper] : keepers_) keeper->serve_own_copies();
    }
    for (auto const& [name, keeper] : keepers_) calls_->tell(name, keeper->report());
    calls_->retry_waiting();
    if (links) next_look_->expires_after(is_busy ? soon : later, [this] { look(); });
}

cluster_facts sharded_spaces::facts() const {
    auto const* const links = node_.members.links();
    if (!links) return {{node_.file.id()}, {}};
    auto const& view = node_.members.view();
    cluster_facts found{{}, view.others, links->health.unable_to_save(), view.disks};
    // A node with a file says so before it takes a shard.
    for (auto const& n : view.members) (node_.members.is_member(n) ? found.members : found.guests).insert(n);
    if (std::ranges::includes(found.unable, found.members)) found.unable.clear();
    found.replaced = links->roster.displaced();
    found.stopped = links->departures.stopped();
    found.on_probation = view.on_probation;
    found.proven = view.proven;
    found.is_ending = view.ending.contains(node_.file.id());
    auto const may_run = [&](node_id const& n) { return !found.stopped.contains(n); };
    found.reaches_most_members =
        2 * std::ranges::count_if(view.absent, may_run) < std::ranges::count_if(view.members, may_run);
    return found;
}

} // namespace dunlin::sharding
