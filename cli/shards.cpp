// Shards: the commands that show and change sharded spaces, and empty a node of them.
#include "commands.hpp"
#include "terminal.hpp"
#include <boost/json.hpp>
#include <iostream>
#include <thread>

namespace cli {

namespace {
namespace json = boost::json;

/// `id` is the beginning of the id of a node.
std::string address_of(std::string const& id, json::array const& roster) {
    for (auto const& one : roster)
        if (one.at("node").as_string().starts_with(id)) return plain_text(one.at("address"));
    return {};
}

void print_sharded(std::string const& name, json::value const& space, json::array const& roster) {
    auto const copies = space.at("copies").to_number<std::size_t>();
    std::map<std::string, std::pair<std::size_t, std::size_t>> by_node; // how many it holds, and serves
    if (auto const* const problem = space.as_object().if_contains("problem"); problem && *problem != "")
        return void(std::cout << shown_text(name) << ": " << shown_text(plain_text(*problem)) << "\n\n");
    table troubles({"SHARD", "HOLDERS", "SERVING", "THIS NODE WAITS FOR"});
    for (std::size_t number = 0; auto const& s : space.at("shards").as_array()) {
        std::string holders;
        for (auto const& n : s.at("holders").as_array()) {
            ++by_node[plain_text(n)].first;
            by_node[plain_text(n)].second += std::ranges::count(s.at("serving").as_array(), n) > 0;
            holders += plain_text(n) + " ";
        }
        if (s.at("answering").to_number<std::size_t>() < copies || s.at("waits_for") != "")
            troubles.add(
                {std::to_string(number), holders, plain_text(s.at("answering")), plain_text(s.at("waits_for"))});
        ++number;
    }
    std::cout << shown_text(name) << ": " << space.at("shards").as_array().size() << " shards with " << copies
              << " copies" << (space.at("draining").as_bool() ? "; this node is drained" : "") << "\n\n";
    table nodes({"NODE", "ADDRESS", "SHARDS", "SERVING"});
    for (auto const& [node, count] : by_node)
        nodes.add({node, address_of(node, roster), std::to_string(count.first), std::to_string(count.second)});
    nodes.print();
    troubles.print();
}

std::string state_of_sharded(json::value const& one) {
    if (one.at("dropped") == true) return "being dropped";
    if (one.at("restoring") == true) return "being restored";
    if (one.at("without_holder") != 0) return plain_text(one.at("without_holder")) + " shards have no holder";
    if (one.at("holders_away") != 0)
        return "the holders of " + plain_text(one.at("holders_away")) + " shards are unreachable";
    if (one.at("misplaced") == true || !one.at("strays").as_array().empty()) return "needs `dunlin shards adopt`";
    return one.at("written") == true ? "in use" : "never written";
}

bool has_removed_holder(connection& node, std::string const& name) {
    auto const all = node.json({"sharded"}).as_object();
    auto const* const one = all.if_contains(name);
    if (!one || one->at("holders_away") == 0) return false;
    auto const status = node.json({"status", "quick"});
    return std::ranges::any_of(one->at("nodes").as_array(), [&](json::value const& holder) {
        auto const is_in = [&](char const* list) {
            return std::ranges::any_of(status.at(list).as_array(),
                                       [&](json::value const& n) { return n.at("node") == holder.at("node"); });
        };
        return holder.at("answers") == false && (is_in("being_removed") || !is_in("roster"));
    });
}

int print_sharded_list(call const& c, json::value const& all) {
    if (c.wants_json) return print_json(all);
    table spaces({"SHARDED SPACE", "SHARDS", "COPIES", "NODES", "AWAY", "STATE"});
    for (auto const& [name, one] : all.as_object()) {
        auto const& nodes = one.at("nodes").as_array();
        auto const away = std::ranges::count_if(nodes, [](json::value const& n) { return n.at("answers") == false; });
        spaces.add({name, plain_text(one.at("shards")), plain_text(one.at("copies")),
                    std::to_string(std::ssize(nodes) - away), std::to_string(away), state_of_sharded(one)});
    }
    spaces.print();
    if (all.as_object().empty()) std::cout << "The cluster has no sharded space.\n";
    return 0;
}
} // namespace

json::object ask_about_sharded(connection& node, call const& c) {
    auto const all = node.json({"sharded"});
    auto const* const one = all.as_object().if_contains(c.words[1]);
    if (!one || one->at("dropped") == true)
        throw std::runtime_error("the cluster has no sharded space '" + c.words[1] +
                                 "'; `dunlin shards list` shows them");
    return one->as_object();
}

void await_removed_holders(connection& node, call const& c) {
    if (!has_removed_holder(node, c.words[1])) return;
    std::cerr << "Waiting until the removal of a holder has ended.\n";
    auto const until = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    for (progress shown; has_removed_holder(node, c.words[1]); shown.show("waiting")) {
        if (std::chrono::steady_clock::now() > until)
            throw std::runtime_error("the removal has not ended, so nothing was changed; see `dunlin health`");
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
}

int list_sharded(call const& c) { return print_sharded_list(c, c.connect().json({"sharded"})); }

int set_copies(call const& c) {
    auto const& n = c.words[2];
    if (n != "default" && (n.size() != 1 || n < "1" || n > "9"))
        throw wrong_arguments{"'shards copies' takes a number from 1 to 9, or default, and got '" + n + "'"};
    auto const all = c.connect().json({"copies", c.words[1], n == "default" ? "0" : n});
    auto const& one = all.at(c.words[1]);
    if (auto const nodes = one.at("nodes").as_array().size(); nodes < one.at("copies").to_number<std::size_t>())
        std::cerr << "dunlin: warning: only " << nodes
                  << " nodes declare this space, so each shard gets that many copies\n";
    std::cerr << "The shards move in the background. `dunlin shards` shows how far they are.\n";
    return print_sharded_list(c, all);
}

/// The nodes that are away delete their shards when they return.
int drop_sharded(call const& c) {
    auto const until = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    auto node = c.connect();
    auto all = node.json({"sharded", c.words[1], c.has("--force") ? "drop-data" : "drop"});
    node.json({"restore", c.words[1], "end"});
    json::array awaited;
    for (progress shown; all.as_object().contains(c.words[1]); all = node.json({"sharded"})) {
        auto const& one = all.at(c.words[1]);
        auto const& nodes = one.at("nodes").as_array();
        if (one.at("dropped") == false) break; // a node has begun it anew
        bool const are_away =
            !nodes.empty() && std::ranges::none_of(nodes, [](auto const& n) { return n.at("answers") == true; });
        if (are_away || std::chrono::steady_clock::now() > until) {
            for (auto const& n : nodes) awaited.push_back(n.at("node"));
            break;
        }
        shown.show(std::to_string(nodes.size()) + " nodes still have shards");
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
    if (c.wants_json) return print_json(json::object{{"dropped", c.words[1]}, {"waits_for", awaited}});
    std::cout << "Dropped " << shown_text(c.words[1]) << ".\n";
    for (auto const& n : awaited)
        std::cout << "The name is free when node " << plain_text(n).substr(0, 8)
                  << " has deleted its shards, or was removed.\n";
    return 0;
}

int shards(call const& c) {
    auto node = c.connect();
    auto const all = node.json({"shards"});
    if (c.wants_json) return print_json(all);
    auto const status = node.json({"status", "quick"});
    for (auto const& [name, space] : all.as_object()) print_sharded(name, space, status.at("roster").as_array());
    return 0;
}

int refound_shards(call const& c) {
    auto node = c.connect();
    await_removed_holders(node, c);
    auto const begun = node.json({"refound", c.words[1]});
    auto const all = node.json({"sharded"}).as_object();
    auto const* const one = all.if_contains(c.words[1]);
    if (one && one->at("restoring") == true) node.json({"sharded", c.words[1], "not-restoring"});
    if (!one || one->at("holders_away") == 0) return print_json(begun);
    std::cerr << "dunlin: " << plain_text(begun.at("shards")) << " shards have been recreated. The holders of "
              << plain_text(one->at("holders_away"))
              << " more are unreachable, but still members (see `dunlin members`); start them, or use `dunlin remove "
                 "--force` "
                 "and repeat this command\n";
    print_json(begun);
    return 1;
}

int drain(call const& c) {
    auto const until =
        std::chrono::steady_clock::now() + std::chrono::seconds(c.number("--timeout", 3600, 1, 1'000'000));
    auto node = c.connect();
    auto all = node.json({"drain", c.has("--cancel") ? "cancel" : "begin"});
    for (progress shown; !c.has("--cancel"); all = node.json({"shards"})) {
        std::size_t left = 0;
        std::string reason;
        for (auto const& [name, space] : all.as_object())
            for (auto const& s : space.at("shards").as_array())
                if (s.at("here").as_bool()) ++left, reason = plain_text(s.at("waits_for"));
        if (!left) break;
        auto const state = std::to_string(left) + " shards are left; one waits for " + reason;
        if (std::chrono::steady_clock::now() > until) throw std::runtime_error(state + ". The drain goes on");
        shown.show(state);
        std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
    return print_json(json::object{{"drained", !c.has("--cancel")}});
}

} // namespace cli
