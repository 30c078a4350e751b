// Transfer commands: copy a type, restore lost shards, and adopt strays (lib/shards/shard_cleaner.hpp).
#include "archive_source.hpp"
#include "copy.hpp"
#include "transfer.hpp"
#include <boost/json.hpp>
#include <dunlin/lib/shards/placement.hpp>
#include <iostream>
#include <thread>

namespace cli {

namespace {
namespace json = boost::json;

/// Returns the exit status.
int report_transfer(call const& c, transfer_result const& r, bool is_right, std::string const& verdict) {
    for (auto const& text : is_right ? std::vector<std::string>() : r.examples)
        std::cerr << "  " << shown_text(text) << "\n";
    std::cerr << shown_text(verdict) << "\n";
    if (c.wants_json && print_json(r.json())) return 1;
    return is_right ? 0 : 3;
}

template <class Test>
json::object await_sharded(connection& node, call const& c, std::string const& what, Test is_done) {
    auto const until = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    for (progress shown;; std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
        auto state = ask_about_sharded(node, c);
        if (is_done(state)) return state;
        if (std::chrono::steady_clock::now() > until)
            throw std::runtime_error("waited a minute for " + what + "; see `dunlin health`, and repeat the command");
        shown.show("waiting for " + what);
    }
}

/// Throws unless the backup has this sharded space of this cluster. Returns its time.
std::chrono::milliseconds require_backup_of(call const& c, std::string const& backup, std::string const& name,
                                            json::object const& state) {
    dunlin::sharding::shard_definition found;
    std::optional<std::chrono::milliseconds> made;
    each_copy(parts_of_source(c, backup, name), [&](std::string const& database, dunlin::backup_head const& part) {
        if (std::exchange(made, made.value_or(part.made)) || !part.sharded.contains(name)) return;
        lone_node node(database, part.made);
        auto const& catalog = node->body()->members.catalog();
        node.run_until([&] { return catalog.is_current() || (node.require_sound(), false); });
        found = {part.sharded.at(name).count, catalog.of(name).definition().since_ms};
    });
    if (!found.count)
        throw std::runtime_error("'" + backup + "' has no sharded space '" + name + "'. Nothing was changed");
    auto const since = state.at("since").to_number<std::int64_t>();
    if (state.at("shards") != found.count || (since && found.since_ms && since != found.since_ms))
        throw std::runtime_error("'" + backup + "' has another space of the name '" + name +
                                 "', from another cluster or from before a drop. Nothing was changed. To take its "
                                 "objects anyway, export and import them");
    return made.value();
}

int fill_emptied(call const& c, connection& node, std::chrono::milliseconds made) {
    auto const& name = c.words[1];
    auto state = await_sharded(node, c, "the lost shards to be recreated", [&](json::object& now) {
        if (now["without_holder"] != 0) node.json({"refound", name});
        return now["without_holder"] == 0;
    });
    auto const count = state["shards"].to_number<std::uint32_t>();
    auto const emptied = json::value_to<std::set<std::uint32_t>>(state["emptied"]);
    auto const takes = [&](stored_object const& o) {
        return emptied.contains(dunlin::sharding::shard_of_key(o.key, count));
    };
    transfer_order order{
        {parts_of_source(c, c.words[2], name), only_space(name, name)}, name, takes, c.has("--replace")};
    order.before_writing = [&] { replace_lost_in_archive(node); };
    auto const r = transfer(c, order);
    if (r.missing)
        return report_transfer(c, r, false, std::to_string(r.missing) + " objects are missing. Repeat the command.");
    node.json({"sharded", name, "restored"});
    node.json({"restore", name, "end"});
    auto const kept = r.different
                          ? " " + std::to_string(r.different) +
                                " were there already, and keep their other values; --again --replace changes that."
                          : "";
    return report_transfer(c, r, true,
                           "Restored " + std::to_string(emptied.size()) + " shards with " + std::to_string(r.objects) +
                               " objects, as of " + dunlin::time_text(made) + "." + kept);
}

/// Adopts what one node has outside of its place, and deletes it there if nothing is lost by that.
transfer_result adopt_from(call const& c, cluster_node const& from, std::uint32_t count) {
    auto const& name = c.words[1];
    std::set<std::tuple<std::string, std::string, std::string>> misplaced; // in shards that stay: shard, type and key
    auto const name_of = [&](std::string const& space, dunlin::backup_head const&, bool) {
        auto const shard = dunlin::read_shard_name(space);
        return space == name || (shard && shard->first == name) ? std::optional(name) : std::nullopt;
    };
    auto const takes = [&](stored_object const& o) {
        if (!is_in_wrong_shard(o.space, o.key, name, count)) return false;
        if (o.space != name && dunlin::read_shard_name(o.space).value().second < count)
            misplaced.emplace(o.space, o.type, o.key);
        return true;
    };
    std::cerr << "Node " << from.id.substr(0, 8) << " at " << shown_text(from.address) << ":\n";
    auto result =
        transfer(c, {{part_of_node(from.address, c.key), name_of}, name, takes, c.has("--replace"), false, true});
    if (result.missing || (result.different && !c.has("--discard"))) return result;
    connection node(from.address, c.key);
    for (auto const& [shard, type, key] : misplaced) node.json({"erase", shard, type, key});
    node.json({"sharded", name, "drop-strays"});
    result.different = 0;
    return result;
}
} // namespace

int copy_type(call const& c) {
    auto const from = c.option("--from", "main"), to = c.option("--to");
    auto const& type = c.words[1];
    if (to.empty() || to == from) throw wrong_arguments{"'copy' needs --to, with a space that differs from --from"};
    catch_interrupts();
    auto node = c.connect();
    auto shapes = ask_fields(node, from, type);
    for (auto const& f : shapes[type])
        if (f.kind == "B")
            throw std::runtime_error("'" + type + "' has the bounded_counter '" + f.name +
                                     "', whose rights cannot be copied");
    if (auto const known = node.ask({"fields", to, type}); known.failed)
        throw std::runtime_error("'" + to + "' cannot take the type '" + type +
                                 "'; let the programs name that space, and declare the type there: " + known.text);
    auto const r = transfer(c, {{parts_of_cluster(c.words[0], c.key, from), only_space(from, to), type},
                                to,
                                {},
                                c.has("--replace"),
                                c.has("--prune")});
    bool const is_equal = !r.missing && !r.different && !(r.only_in_target && c.has("--prune"));
    auto const more =
        r.only_in_target ? " It also has " + std::to_string(r.only_in_target) + " that '" + from + "' lacks." : "";
    return report_transfer(
        c, r, is_equal,
        is_equal ? "'" + to + "' has all " + std::to_string(r.objects) + " objects, with equal values." + more
                 : std::to_string(r.missing) + " objects are missing, and " + std::to_string(r.different) +
                       " differ. Pause the writers and repeat the command; --replace takes the values of '" + from +
                       "'." + more);
}

int restore_shards(call const& given) {
    catch_interrupts();
    auto node = given.connect();
    auto const c = before_earlier_restore(given, node);
    auto const &name = c.words[1], &backup = c.words[2];
    await_removed_holders(node, c);
    auto state = ask_about_sharded(node, c);
    if (state["holders_away"] != 0)
        throw std::runtime_error("the holders of " + plain_text(state["holders_away"]) +
                                 " shards are unreachable, but still members; start them, or use `dunlin remove "
                                 "--force` if they are gone for good. Nothing was changed");
    auto const made = require_backup_of(c, backup, name, state);
    if (node.ask({"pause", "ask"}).text == "true")
        std::cerr << "dunlin: warning: the restored shards will be older than the others, so transactions across them "
                     "may be half undone; check that your data is still consistent\n";
    bool const was_restored = state["restored"] == true && state["restoring"] == false;
    if (state["without_holder"] == 0 && (state["emptied"].as_array().empty() || (was_restored && !c.has("--again")))) {
        auto const* const more =
            was_restored ? " To add what this backup has of the shards that were last restored, use --again." : "";
        throw std::runtime_error("no shard of '" + name + "' is lost, so nothing was changed." + more);
    }
    if (state["without_holder"] != 0) node.json({"shards"}); // fails if this node cannot refound them
    node.json({"restore", name, "begin"});
    node.json({"sharded", name, "restoring"});
    try {
        return fill_emptied(c, node, made);
    } catch (std::exception const&) {
        std::cerr << "dunlin: the restore has not ended, so objects are missing; repeat the command\n";
        throw;
    }
}

int adopt_strays(call const& c) {
    if (c.has("--replace") && c.has("--discard")) throw wrong_arguments{"give either --replace or --discard"};
    catch_interrupts();
    auto node = c.connect();
    auto state = ask_about_sharded(node, c);
    auto const& strays = state["strays"].as_array();
    // Files of release 0.3 may have misplaced objects without a trace. So without strays, all shards are searched.
    bool const searches_all = state["misplaced"] == true || strays.empty();
    transfer_result sum;
    std::string away;
    for (auto const& n : ask_for_nodes(node)) {
        bool const has_strays = std::ranges::count(strays, json::value(json::string(n.id))) > 0;
        if (!n.has_file || !(has_strays || searches_all)) continue;
        if (!n.answers || n.address.empty()) {
            if (has_strays) away = n.id.substr(0, 8);
            continue;
        }
        auto const r = adopt_from(c, n, state["shards"].to_number<std::uint32_t>());
        sum.objects += r.objects;
        sum.created += r.created;
        if (!r.missing && !r.different) continue;
        if (r.missing || c.has("--replace"))
            return report_transfer(c, r, false,
                                   "Objects have changed meanwhile, so nothing was deleted. Correct the program that "
                                   "writes them, and repeat the command.");
        return report_transfer(c, r, false,
                               std::to_string(r.missing + r.different) +
                                   " objects differ from those in their shards, so nothing was deleted. Decide with "
                                   "--replace or --discard.");
    }
    node.json({"sharded", c.words[1], "adopted"});
    if (!away.empty())
        throw std::runtime_error("node " + away +
                                 " has such objects too, and cannot be asked; start it, and repeat the command");
    return report_transfer(c, sum, true, "Adopted " + std::to_string(sum.created) + " objects.");
}

} // namespace cli
