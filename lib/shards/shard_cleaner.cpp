#include "shard_cleaner.hpp"
#include "../../net/explain.hpp"
#include "shard_probe.hpp"

namespace dunlin::sharding {

namespace {
/// Calls f(name, value) for the shards from the number `first` on, in a map by the names of spaces.
template <class Map, class F> void each_shard_in(Map const& all, std::string const& sharded, std::uint32_t first, F f) {
    auto const prefix = sharded + "#";
    for (auto it = all.lower_bound(prefix); it != all.end() && it->first.starts_with(prefix); ++it)
        if (auto const shard = read_shard_name(it->first); shard && shard->first == sharded && shard->second >= first)
            f(it->first, it->second);
}
} // namespace

/// The pause gathers the many changes of a move.
void shard_cleaner::wake() {
    if (node_.context.state.has_ended() || !node_.members.links() || node_.members.catalog().all().empty() || is_woken_)
        return;
    if (!next_look_) next_look_ = node_.context.make_timer();
    is_woken_ = true;
    next_look_->expires_after(std::chrono::milliseconds(100), [this] { look(); });
}

void shard_cleaner::look() {
    is_woken_ = false;
    auto const& all = node_.members.catalog().all();
    if (node_.context.state.has_ended() || all.empty()) return;
    next_look_->expires_after(std::chrono::seconds(1), [this] { look(); });
    if (!node_.knows_holders() || !node_.context.state.is(node_health::sound)) return;
    bool const is_first = is_first_node();
    for (auto const& [name, records] : all) {
        erase_records(name, records, is_first);
        if (records.common.is_dropped) finish_drop(name, records, is_first);
        for (auto const& space : strays(name)) look_into(space, name);
    }
}

/// One node erases for all.
bool shard_cleaner::is_first_node() const {
    auto const peers = node_.members.links()->mesh.health_of_peers();
    return peers.empty() || node_.file.id() < peers.begin()->first;
}

/// A node that is only new writes its record again.
void shard_cleaner::erase_records(std::string const& name, shard_records const& records, bool is_first) {
    auto& catalog = node_.members.catalog();
    auto const& view = node_.members.view();
    auto const count = records.definition().count;
    for (auto const& [n, r] : records.of_nodes) {
        bool const is_own = n == node_.file.id();
        bool const is_gone = !is_own && !view.members.contains(n) && !view.others.contains(n) &&
                             !node_.members.links()->roster.linked().contains(n);
        if (!(is_gone && is_first) && !(is_own && r.count != count)) continue;
        // A record that 0.3 has stored does not say whether anything was written.
        if (count && misplaces_keys(r.count, count) && (r.is_written || r.is_of_older_release()))
            catalog.change(name, {}, [](shards_entry& e) { e.misplaced = true; });
        catalog.change(name, n, nullptr);
    }
}

/// The name must not be used again while any node has an old shard, because that would merge with the new one.
void shard_cleaner::finish_drop(std::string const& name, shard_records const& records, bool is_first) {
    bool has_shards = false, is_listed = false;
    each_shard_in(node_.spaces.all(), name, 0, [&](std::string const& space, auto const&) {
        has_shards = true;
        if (!node_.spaces.is_of_program(space)) delete_space(space);
    });
    each_shard_in(node_.members.links()->lines.directory().all(), name, 0,
                  [&](auto const&, auto const&) { is_listed = true; });
    if (!has_shards && records.of_nodes.contains(node_.file.id()))
        node_.members.catalog().change(name, node_.file.id(), nullptr);
    if (is_first && !is_listed && records.of_nodes.empty()) node_.members.catalog().change(name, {}, nullptr);
}

std::vector<std::string> shard_cleaner::strays(std::string const& sharded) const {
    auto const count = node_.members.catalog().count_of(sharded);
    std::vector<std::string> all;
    if (!count) return all;
    if (node_.spaces.all().contains(sharded) && sharded != "main") all.push_back(sharded);
    each_shard_in(node_.spaces.all(), sharded, count,
                  [&](std::string const& space, auto const&) { all.push_back(space); });
    return all;
}

std::set<node_id> shard_cleaner::nodes_with_strays(std::string const& sharded) const {
    auto const count = node_.members.catalog().count_of(sharded);
    std::set<node_id> all;
    if (!count || !node_.members.links()) return all;
    auto const& directory = node_.members.links()->lines.directory();
    auto const add = [&](std::string const&, space_directory::stays const& holders) {
        for (auto const& [n, stay] : holders) all.insert(n);
    };
    add(sharded, directory.holders(sharded));
    each_shard_in(directory.all(), sharded, count, add);
    if (!strays(sharded).empty()) all.insert(node_.file.id());
    return all;
}

void shard_cleaner::give_up_strays(std::string const& sharded) {
    auto const all = strays(sharded);
    for (auto const& space : all)
        if (node_.spaces.is_of_program(space))
            throw boost::system::system_error(reworded(
                node_errc::bad_call,
                "the program of this node uses '" + printable(space) +
                    "' as an ordinary space; change it to sharded(), restart the node, and repeat the command"));
    for (auto const& space : all) delete_space(space);
}

/// A copy that is still being filled may be the heir of one with objects.
void shard_cleaner::look_into(std::string const& stray, std::string const& sharded) {
    if (!busy_.insert(stray).second) return;
    auto const body = node_.spaces.at(stray);
    std::function<void(bool, bool)> const answer =
        node_.context.guarded([this, stray, sharded](bool is_known, bool has_objects) {
            busy_.erase(stray);
            if (node_.context.state.has_ended() || !node_.spaces.all().contains(stray) || deleting_.contains(stray))
                return;
            if (is_known && !has_objects && !node_.spaces.is_of_program(stray)) delete_space(stray);
            // The other nodes cannot see a space that the directory has refused.
            auto& catalog = node_.members.catalog();
            bool const is_listed = node_.members.links()->lines.directory().holders(stray).contains(node_.file.id());
            if (has_objects && !is_listed && node_.context.has_file() && catalog.count_of(sharded) &&
                !catalog.of(sharded).common.is_misplaced)
                catalog.change(sharded, {}, [](shards_entry& e) { e.misplaced = true; });
        });
    bool const is_only_copy = !node_.members.links()->lines.has_other_holders(stray);
    boost::asio::post(body->executor(), [body, answer, is_only_copy, to = node_.context.executor] {
        bool const has_started = !body->stopped() && body->context().state.is(start_stage::done);
        bool const is_known = has_started && (is_only_copy || (body->synced() && body->gossip().is_level()));
        boost::asio::post(to, [answer, is_known, has_objects = has_started && may_have_objects(*body)] {
            answer(is_known, has_objects);
        });
    });
}

void shard_cleaner::delete_space(std::string const& space) {
    if (!deleting_.insert(space).second) return;
    node_.spaces.end(node_.spaces.at(space), drop_options().copies_left(0),
                     node_.context.guarded([this, space](boost::system::error_code failed) {
                         deleting_.erase(space);
                         if (!failed) wake();
                     }));
}

} // namespace dunlin::sharding
