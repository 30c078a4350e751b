// Shards: the commands that show sharded spaces, and empty a node of them.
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
    std::map<std::string, std::size_t> by_node;
    table troubles({"SHARD", "HOLDERS", "ANSWERING", "THIS NODE WAITS FOR"});
    for (std::size_t number = 0; auto const& s : space.at("shards").as_array()) {
        std::string holders;
        for (auto const& n : s.at("holders").as_array()) {
            ++by_node[plain_text(n)];
            holders += plain_text(n) + " ";
        }
        if (s.at("answering").to_number<std::size_t>() < copies || s.at("waits_for") != "")
            troubles.add(
                {std::to_string(number), holders, plain_text(s.at("answering")), plain_text(s.at("waits_for"))});
        ++number;
    }
    std::cout << shown_text(name) << ": " << space.at("shards").as_array().size() << " shards with " << copies
              << " copies" << (space.at("draining").as_bool() ? "; this node is drained" : "") << "\n\n";
    table nodes({"NODE", "ADDRESS", "SHARDS"});
    for (auto const& [node, count] : by_node) nodes.add({node, address_of(node, roster), std::to_string(count)});
    nodes.print();
    troubles.print();
}
} // namespace

int shards(call const& c) {
    auto node = c.connect();
    auto const all = node.json({"shards"});
    if (c.wants_json) return print_json(all);
    auto const status = node.json({"status", "quick"});
    for (auto const& [name, space] : all.as_object()) print_sharded(name, space, status.at("roster").as_array());
    return 0;
}

int refound_shards(call const& c) { return print_json(c.connect().json({"refound", c.words[1]})); }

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
