// Shard commands: the commands about sharded spaces (commands.hpp). Those that use only the catalog work at any node.
#include "../../crdt/json/json_text.hpp"
#include "../../net/explain.hpp"
#include "../../net/mesh/tool.hpp"
#include "../call/awaited.hpp"
#include "../decide/commit_feed.hpp"
#include "../node/node_status.hpp"
#include "../shards/shard_cleaner.hpp"
#include "../shards/sharded_spaces.hpp"
#include "commands.hpp"
#include <charconv>

namespace dunlin::tooling {

namespace {
using sharding::shard_records, sharding::shards_entry;

void require_shards(node_body& node) {
    if (node.shard_figures().empty()) throw refusal("the program of this node declares no sharded space");
}

bool does_answer(node_body& node, node_id const& n) {
    auto const links = node.members.links()->mesh.links();
    return n == node.file.id() ||
           std::ranges::any_of(links, [&](auto const& l) { return l.node == n && !l.suspected; });
}

awaitable<void> await_catalog(procedures& tasks, node_parts node) {
    for (int k = 0; k < 100 && !node.knows_holders(); ++k) co_await tasks.sleep(std::chrono::milliseconds(20));
    if (!node.knows_holders())
        throw boost::system::system_error(
            reworded(node_errc::timed_out, "this node has not caught up with the cluster; wait, or ask another"));
}

shard_records const& records_named(request const& r) {
    auto const& all = r.node().members.catalog().all();
    auto const it = all.find(r.words[1]);
    if (it == all.end())
        throw refusal("the cluster has no sharded space '" + r.words[1] + "'; `dunlin shards list` shows them");
    return it->second;
}

/// Returns when this node has saved the change.
awaitable<void> change_common(request const& r, shard_catalog::record_change how) {
    co_await awaited([&](auto done) { r.node().members.catalog().change(r.words[1], {}, how, done); });
    if (r.node().context.has_file()) co_await awaited([&](auto done) { r.node().file.when_written(done); });
}

boost::json::object sharded_json(node_body& node, std::string const& name, shard_records const& records) {
    auto const definition = records.definition();
    boost::json::array nodes, with_strays;
    std::set<std::uint32_t> held, reached;
    for (auto const& [n, r] : records.of_nodes) {
        bool const answers = does_answer(node, n);
        nodes.push_back(boost::json::object{{"node", hex_of(n)}, {"shards", r.shards.size()}, {"answers", answers}});
        if (r.count != definition.count) continue;
        held.insert(r.shards.begin(), r.shards.end());
        if (answers) reached.insert(r.shards.begin(), r.shards.end());
    }
    for (auto const& n : node.shard_cleaner.nodes_with_strays(name)) with_strays.emplace_back(hex_of(n));
    auto const copies = records.copies(node.members.view().members);
    auto const& common = records.common;
    return {{"shards", definition.count},
            {"copies", copies ? boost::json::value(copies) : nullptr},
            {"since", definition.since_ms},
            {"written", definition.is_written},
            {"dropped", common.is_dropped},
            {"nodes", std::move(nodes)},
            {"without_holder", definition.count - held.size()},
            {"holders_away", held.size() - reached.size()},
            {"emptied", boost::json::array(common.emptied.begin(), common.emptied.end())},
            {"restoring", common.is_restoring},
            {"restored", common.is_restored},
            {"misplaced", common.is_misplaced},
            {"strays", std::move(with_strays)}};
}

/// A node that is away may have written the first object.
void require_no_data(request const& r) {
    auto const& records = records_named(r);
    if (records.has_data() || !r.node().shard_cleaner.nodes_with_strays(r.words[1]).empty())
        throw refusal("'" + r.words[1] + "' has had objects; to delete it with all its data, add --force");
    for (auto const& [n, record] : records.of_nodes)
        if (!records.common.is_dropped && !record.shards.empty() && !does_answer(r.node(), n))
            throw refusal("node " + r.node().members.name_of(n) + " does not answer, and may have objects of '" +
                          r.words[1] + "'; start it, or add --force");
}
} // namespace

awaitable<void> catalog_is_read(request const& r) {
    return awaited(
        [&r](auto done) { r.node().context.tasks.spawn(await_catalog(r.node().context.tasks, r.node().parts), done); });
}

awaitable<std::string> show_shards(request const& r) {
    require_shards(r.node());
    co_return json_text(shards_json(r.node().shard_figures()));
}

awaitable<std::string> drain(request const& r) {
    co_await catalog_is_read(r);
    for (auto const& [name, records] : r.node().members.catalog().all())
        if (r.words[1] == "begin" && !r.node().keeps_sharded(name) && records.has_data() &&
            !records.of(r.node().file.id()).shards.empty())
            throw refusal(
                "this node has shards of '" + printable(name) +
                "', which cannot move; let its program declare that sharded space, or use `dunlin shards drop`");
    require_shards(r.node());
    auto const& keepers = r.node().sharded_spaces().keepers();
    for (auto const& [name, keeper] : keepers) {
        auto const failed = keeper->drain(r.words[1] == "begin");
        if (!failed || failed == node_errc::closed) continue; // a dropped space has no shards to move
        for (auto const& [other, undone] : keepers) undone->drain(false);
        throw boost::system::system_error(failed);
    }
    co_return co_await show_shards(r);
}

awaitable<std::string> refound(request const& r) {
    require_shards(r.node());
    auto const& keepers = r.node().sharded_spaces().keepers();
    auto const it = keepers.find(r.words[1]);
    if (it == keepers.end()) throw refusal("there is no such sharded space; `dunlin shards` lists them");
    co_return json_text(boost::json::object{{"shards", it->second->refound()}});
}

awaitable<std::string> list_sharded(request const& r) {
    co_await catalog_is_read(r);
    auto& node = r.node();
    boost::json::object all;
    for (auto const& [name, records] : node.members.catalog().all())
        if (records.common.is_dropped || records.definition().count) all[name] = sharded_json(node, name, records);
    co_return json_text(std::move(all));
}

awaitable<std::string> change_sharded(request const& r) {
    co_await catalog_is_read(r);
    records_named(r);
    auto const& what = r.words[2];
    shard_catalog::record_change how;
    if (what == "drop") require_no_data(r);
    if (what == "drop" || what == "drop-data")
        how = [](shards_entry& e) { e.dropped = true; };
    else if (what == "adopted")
        how = [](shards_entry& e) { e.misplaced = false; };
    else if (what == "restoring" || what == "not-restoring")
        how = [begins = what == "restoring"](shards_entry& e) { e.restoring = begins; };
    else if (what == "restored")
        how = [](shards_entry& e) {
            e.restoring = false;
            e.restored = true;
        };
    else if (what == "drop-strays")
        r.node().shard_cleaner.give_up_strays(r.words[1]);
    else
        throw refusal(unknown_question);
    auto const commits = what == "drop" || what == "drop-data" ? r.node().context.commits() : nullptr;
    std::vector<std::string> shards;
    for (std::uint32_t k = 0; commits && k < records_named(r).definition().count; ++k)
        shards.push_back(sharding::space_of_shard(r.words[1], k));
    deciding::request const nothing_new{deciding::operation::note_saved};
    if (commits) co_await commits->ask(nothing_new, commits->now() + std::chrono::seconds(10)); // it needs a majority
    if (how) co_await change_common(r, how);
    std::function<bool()> const always = [] { return true; };
    for (auto const& shard : shards) co_await commits->end_writer(shard, always);
    co_return co_await list_sharded(r);
}

awaitable<std::string> set_copies(request const& r) {
    constexpr std::uint32_t copies_max = 9;
    auto const& text = r.words[2];
    std::uint32_t copies = 0;
    auto const parsed = std::from_chars(text.data(), text.data() + text.size(), copies);
    if (parsed.ec != std::errc() || parsed.ptr != text.data() + text.size() || copies > copies_max)
        throw refusal(unknown_question);
    co_await catalog_is_read(r);
    if (records_named(r).common.is_dropped) throw refusal("'" + r.words[1] + "' was dropped");
    shard_catalog::record_change const how = [copies](shards_entry& e) { e.copies = copies; };
    co_await change_common(r, how);
    co_return co_await list_sharded(r);
}

} // namespace dunlin::tooling
