#include "sharded_spaces.hpp"
#include "../../net/explain.hpp"
#include "../space/own_objects.hpp"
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
    calls_ = std::make_shared<call_router>(node, call_router::host{keeper, send, [this] { wake(); }, common_offers});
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
    if (!keepers_.contains(name) && node_.spaces.holds(name))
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
    watch_ = std::make_unique<object_watch>(roster_, nullptr, &roster_->type_of(struct_of<shards_entry>(), true),
                                            object_watch::when::applied);
    watch_records();
}

/// The node is not ready any more, so it refuses new calls meanwhile.
awaitable<void> sharded_spaces::stop() {
    is_stopping_ = true;
    next_look_->cancel();
    for (auto const deadline = node_.context.now() + std::chrono::seconds(1);;) {
        calls_->fail_waiting(node_errc::stopped);
        if (calls_->is_idle() || node_.context.now() >= deadline) co_return drop();
        co_await node_.context.tasks.sleep(std::chrono::milliseconds(5));
    }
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
        return shard_record{e.count.value(),
                            std::string(e.zone.value()),
                            e.draining.value(),
                            {e.shards.begin(), e.shards.end()},
                            e.leaving.value()};
    };
    is_reading_ = true;
    must_read_ = false;
    read_all<shards_entry>(roster_, copy,
                           while_alive(weak_from_this(), [this](boost::system::error_code ec, auto const& all) {
                               is_reading_ = false;
                               if (is_stopping_) return;
                               // A record that is missing could make this node found a shard again.
                               must_read_ = must_read_ || ec;
                               if (ec) return next_look_->expires_after(std::chrono::seconds(1), [this] { look(); });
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
    change_object<shards_entry>(roster_, std::move(key), [space = roster_, how](ref<shards_entry> const& record) {
        how(record);
        space->turns().try_seal();
    });
}

// ---- the cluster

/// An old roster would lack holders, so nothing moves before the node has caught up with it.
void sharded_spaces::look() {
    constexpr std::chrono::milliseconds soon{50}, later{1000};
    if (is_reading_) return;
    if (must_read_) return read_records();
    if (watch_->has_answer()) return; // it wakes us
    auto* const links = node_.members.links();
    bool const is_current = !links || (node_.members.view().is_known && node_.members.is_founded() &&
                                       links->lines.directory().is_current() &&
                                       (node_.members.is_member(node_.file.id()) || !node_.context.has_file()));
    bool is_busy = !is_current;
    if (is_current) {
        auto const facts =
            links ? facts_of(node_.members.view()) : cluster_facts{{node_.file.id()}, {}, {node_.file.id()}, {}};
        for (auto const& [name, keeper] : keepers_) is_busy = keeper->look(facts, records_[name]) || is_busy;
        if (links) forget_departed(facts);
        calls_->retry_waiting();
    } else if ((!node_.members.view().is_known || !node_.members.is_founded()) &&
               links->lines.directory().is_current() && node_.readiness() == readiness::ready) {
        for (auto const& [name, keeper] : keepers_) keeper->serve_own_copies(records_[name].common);
        calls_->retry_waiting();
    }
    if (links) next_look_->expires_after(is_busy ? soon : later, [this] { look(); });
}

/// Only the larger side of a partition replaces silent members.
cluster_facts sharded_spaces::facts_of(cluster_view const& view) {
    constexpr std::chrono::minutes silence{10};
    cluster_facts facts{view.members, view.others, calls_->reached(), {}};
    facts.unable = node_.members.links()->health.unable_to_save();
    if (std::ranges::includes(facts.unable, view.members)) facts.unable.clear();
    auto const works = [&](node_id const& n) { return facts.reached.contains(n) && !facts.unable.contains(n); };
    auto const now = node_.context.now();
    std::erase_if(absent_since_,
                  [&](auto const& one) { return works(one.first) || !view.members.contains(one.first); });
    for (auto const& n : view.members) {
        if (works(n)) continue;
        auto const since = absent_since_.try_emplace(n, now).first->second;
        if (now - since >= silence && 2 * view.absent.size() < view.members.size()) facts.silent.insert(n);
    }
    return facts;
}

/// If the node is only new, it writes its record again.
void sharded_spaces::forget_departed(cluster_facts const& facts) {
    if (*facts.reached.begin() != node_.file.id()) return;
    for (auto const& [name, all] : records_)
        for (auto const& [n, r] : all.of_nodes)
            if (!facts.members.contains(n) && !facts.guests.contains(n) && !facts.reached.contains(n))
                change(hex_of(n) + "/" + name, [](ref<shards_entry> const& e) { e.erase(); });
}

} // namespace dunlin::sharding
