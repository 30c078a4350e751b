#include "sharded_spaces.hpp"
#include "../../net/explain.hpp"
#include "../call/while_alive.hpp"
#include "../node/node_links.hpp"
#include <charconv>

namespace dunlin::sharding {

sharded_spaces::sharded_spaces(node_body& node)
    : node_(node), next_look_(node.seams().clock.make_timer(node.executor())) {
    auto const keeper = [this](std::string const& name) {
        auto const it = keepers_.find(name);
        return it == keepers_.end() ? nullptr : it->second.get();
    };
    auto const send = [this](peer_number to, std::string bytes) {
        node_.send_in_roster(to, word::call{std::move(bytes)});
    };
    calls_ = std::make_shared<call_router>(node, call_router::host{keeper, send, [this] { wake(); }});
    node.shard_offers.emplace_back(own_offers_);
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
    if (!keepers_.contains(name) && node_.holds(name))
        throw boost::system::system_error(node_errc::bad_name,
                                          "sharded space '" + printable(name) + "', which is an ordinary space here");
    auto& keeper = keepers_[name];
    if (keeper && (keeper->options().shards() != o.shards() || keeper->options().copies() != o.copies()))
        throw_bad_call("the sharded space '" + printable(name) +
                       "' was named with other options: pass the same each time");
    if (keeper) return *keeper;
    auto const write = [this](std::string key, shard_keeper::record_change const& how) {
        change(std::move(key), [how](ref<shards_entry> const& e) { how(*e); });
    };
    keeper = std::make_shared<shard_keeper>(node_, name, o, shard_keeper::host{[this] { wake(); }, write});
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
    if (is_stopping_ || !node_.started() || std::exchange(is_woken_, true)) return;
    boost::asio::post(node_.executor(), while_alive(weak_from_this(), [this] {
                          is_woken_ = false;
                          if (is_stopping_) return;
                          if (!roster_) begin();
                          look();
                      }));
}

void sharded_spaces::begin() {
    roster_ = node_.spaces().at("dunlin");
    roster_->features().attach(weak_from_this());
    node_.use_detector("dunlin.shards", true);
    for (auto const p : roster_->gossip().contact().peers())
        if (auto const n = roster_->machine().node_at(p)) calls_->peer_up(p, *n);
    watch_ = std::make_unique<object_watch>(roster_, nullptr, &roster_->type_of(struct_of<shards_entry>(), true),
                                            object_watch::when::applied);
    watch_records();
}

/// The node is not ready any more, so it refuses new calls meanwhile.
void sharded_spaces::stop(std::function<void()> then, std::chrono::milliseconds waited) {
    constexpr std::chrono::milliseconds pause{5}, patience{1000};
    is_stopping_ = true;
    calls_->fail_waiting(node_errc::stopped);
    if (!calls_->is_idle() && waited < patience)
        return next_look_->expires_after(pause, [=, this] { stop(then, waited + pause); });
    drop();
    then();
}

void sharded_spaces::drop() {
    is_stopping_ = true;
    calls_->stop();
    for (auto const& [name, keeper] : keepers_) keeper->stop();
    watch_.reset();
    roster_ = nullptr;
    next_look_->cancel();
}

// ---- the records

void sharded_spaces::watch_records() {
    watch_->next(
        while_alive(weak_from_this(), [this](boost::system::error_code ec, std::optional<change_record> const& c) {
            if (ec || !c || is_stopping_) return;
            must_read_ = true;
            wake();
            watch_records();
        }));
}

void sharded_spaces::read_records() {
    auto const copy = [](shards_entry const& e) {
        return shard_record{
            e.count.value(), std::string(e.zone.value()), e.draining.value(), {e.shards.begin(), e.shards.end()}};
    };
    is_reading_ = true;
    must_read_ = false;
    read_all<shards_entry>(
        roster_, copy, while_alive(weak_from_this(), [this](boost::system::error_code ec, auto const& all) {
            is_reading_ = false;
            if (is_stopping_) return;
            // A record that is missing could make this node found a shard again.
            if (ec) return must_read_ = true, next_look_->expires_after(std::chrono::seconds(1), [this] { look(); });
            records_.clear();
            for (auto const& [key, r] : all) {
                auto const slash = std::min(key.find('/'), key.size() - 1);
                auto& of_space = records_[key.substr(slash + 1)];
                if (node_id n; read_hex(key.substr(0, slash), n)) of_space.of_nodes[n] = r;
                if (!slash) of_space.common = r;
            }
            wake();
        }));
}

/// A change that fails is made again by a later look.
void sharded_spaces::change(std::string key, std::function<void(ref<shards_entry> const&)> const& how) {
    roster_->open(roster_->type_of(struct_of<shards_entry>(), true), std::move(key),
                  [space = roster_, how](boost::system::error_code failed, object* o) {
                      ref<shards_entry> const record(space, o);
                      try {
                          if (!failed) how(record);
                          space->turns().try_seal();
                      } catch (boost::system::system_error const&) {}
                  });
}

// ---- the cluster

/// An old roster would lack holders, so nothing moves before the node has caught up with it.
void sharded_spaces::look() {
    constexpr std::chrono::milliseconds soon{50}, later{1000};
    if (is_reading_) return;
    if (must_read_) return read_records();
    if (watch_->has_answer()) return; // it wakes us
    auto* const links = node_.links();
    bool const is_current = !links || (links->cluster().is_known && links->directory().is_current() &&
                                       (links->is_member(node_.id()) || !node_.has_file()));
    bool is_busy = !is_current;
    if (is_current) {
        auto const facts = links ? facts_of(links->cluster()) : cluster_facts{{node_.id()}, {}, {node_.id()}, {}};
        for (auto const& [name, keeper] : keepers_) is_busy = keeper->look(facts, records_[name]) || is_busy;
        if (links) forget_departed(facts);
        calls_->retry_waiting();
    } else if (!links->cluster().is_known && links->directory().is_current() && node_.readiness() == readiness::ready) {
        for (auto const& [name, keeper] : keepers_) keeper->serve_own_copies(records_[name].common);
        calls_->retry_waiting();
    }
    if (links) next_look_->expires_after(is_busy ? soon : later, [this] { look(); });
}

/// Only the larger side of a partition replaces silent members.
cluster_facts sharded_spaces::facts_of(cluster_view const& view) {
    constexpr std::chrono::minutes silence{10};
    cluster_facts facts{view.members, view.others, calls_->reached(), {}};
    auto const now = node_.seams().clock.steady_now();
    std::erase_if(absent_since_, [&](auto const& one) {
        return facts.reached.contains(one.first) || !view.members.contains(one.first);
    });
    for (auto const& n : view.members) {
        if (facts.reached.contains(n)) continue;
        auto const since = absent_since_.try_emplace(n, now).first->second;
        if (now - since >= silence && 2 * view.absent.size() < view.members.size()) facts.silent.insert(n);
    }
    return facts;
}

/// If the node is only new, it writes its record again.
void sharded_spaces::forget_departed(cluster_facts const& facts) {
    if (*facts.reached.begin() != node_.id()) return;
    for (auto const& [name, all] : records_)
        for (auto const& [n, r] : all.of_nodes)
            if (!facts.members.contains(n) && !facts.guests.contains(n) && !facts.reached.contains(n))
                change(hex_of(n) + "/" + name, [](ref<shards_entry> const& e) { e.erase(); });
}

} // namespace dunlin::sharding
