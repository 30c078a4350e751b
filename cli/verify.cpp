#include "verify.hpp"
#include "terminal.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <dunlin/net/explain.hpp>
#include <iostream>
#include <thread>

namespace cli {

namespace {

/// A text of the report, made safe for a terminal.
std::string field_text(boost::json::value const& of, char const* name) {
    return dunlin::printable(of.at(name).as_string());
}

std::uint64_t field_number(boost::json::value const& of, char const* name) {
    return of.at(name).to_number<std::uint64_t>();
}

std::string peer_text(boost::json::value const& peer) {
    auto address = field_text(peer, "address");
    return "node " + field_text(peer, "node").substr(0, 8) + (address.empty() ? "" : " at " + address);
}

void show_round(boost::json::value const& round) {
    auto where = "space " + field_text(round, "space") + ", " + peer_text(round.at("peer")) + ": ";
    auto& objects = round.at("objects").as_array();
    auto const differing = field_number(round, "differing");
    if (differing) std::cerr << where << differing << (differing == 1 ? " object differs\n" : " objects differ\n");
    for (auto& o : objects)
        std::cerr << "  " << field_text(o, "type") << " '" << field_text(o, "key") << "': " << field_text(o, "is")
                  << "\n";
    if (differing > objects.size()) std::cerr << "  and " << differing - objects.size() << " more\n";
    if (round.as_object().contains("problem"))
        std::cerr << where << "not compared to the end. " << field_text(round, "problem") << "\n";
}

/// Returns the exit status.
int show_summary(boost::json::value const& report) {
    for (auto& round : report.at("rounds").as_array()) show_round(round);
    for (auto& peer : report.at("not_linked").as_array()) std::cerr << peer_text(peer) << ": not linked, left out\n";
    auto const result = field_text(report, "result");
    if (result == "equal") return std::cerr << "The linked nodes are equal.\n", 0;
    if (result == "different") return std::cerr << "The nodes differ.\n", 3;
    bool is_alone = report.at("rounds").as_array().empty();
    std::cerr << (is_alone ? "This node is linked to no peer, so nothing was compared.\n"
                           : "Not everything could be compared.\n");
    return 1;
}

/// Returns true if one of them was damaged.
bool add_indexes(boost::json::value const& checked, boost::json::value& report) {
    if (checked.is_null()) return false;
    report.as_object()["indexes"] = checked;
    return !checked.at("damaged").as_array().empty();
}

/// Returns true if objects break a rule. A value without an object harms nobody, because the next caller takes it.
bool add_rules(boost::json::value const& checked, boost::json::value& report) {
    if (checked.is_null()) return false;
    report.as_object()["rules"] = checked;
    return field_number(checked, "duplicates") + field_number(checked, "orphans") > 0;
}

} // namespace

int verify(call const& c) {
    using namespace std::chrono_literals;
    auto const& address = c.words[0];
    int status = 1;
    unsigned polls = 0;
    boost::json::value indexes, rules;
    {
        auto node = c.connect();
        indexes = check_indexes(node);
        rules = check_rules(node, c.has("--free-values"));
    }
    ask_on(address, c.key, {"verify", "begin"}, [&](dunlin::tool_reply answer) -> std::vector<std::string> {
        if (answer.failed) return print(answer, address), std::vector<std::string>();
        auto report = boost::json::parse(answer.text);
        bool const is_running = field_text(report, "result") == "running";
        if (!is_running || ++polls % 10 == 0)
            std::cerr << field_number(report, "percent") << " %, " << field_number(report, "compared")
                      << " objects compared\n";
        if (is_running) return std::this_thread::sleep_for(100ms), std::vector<std::string>{"verify", "report"};
        status = show_summary(report);
        if (add_indexes(indexes, report)) status = 3;
        if (add_rules(rules, report)) status = 3;
        if (!indexes.is_null() || !rules.is_null()) answer.text = boost::json::serialize(report);
        if (c.wants_json && print(answer, address) && status == 0) status = 1;
        return {};
    });
    return status;
}

/// All nodes compare at once. Each pair of holders is compared from both sides.
int verify_cluster(call const& c) {
    using namespace std::chrono_literals;
    auto first = c.connect();
    auto const nodes = ask_for_nodes(first);
    boost::json::array reports, left_out;
    std::vector<std::unique_ptr<connection>> asked;
    bool is_complete = true, differs = false;
    for (auto const& n : nodes) {
        if (n.answers && !n.address.empty()) {
            asked.emplace_back(std::make_unique<connection>(n.address, c.key))->json({"verify", "begin"});
            continue;
        }
        std::cerr << "node " << n.id.substr(0, 8) << ": cannot be asked, left out\n";
        left_out.emplace_back(n.id);
        is_complete = is_complete && !n.has_file && (n.answers || std::ranges::any_of(nodes, &cluster_node::has_file));
    }
    for (auto const& node : asked) {
        auto report = node->json({"verify", "report"});
        for (progress shown; field_text(report, "result") == "running"; report = node->json({"verify", "report"})) {
            shown.show("comparing at " + node->address(), double(field_number(report, "percent")) / 100);
            std::this_thread::sleep_for(100ms);
        }
        std::cerr << dunlin::printable(node->address()) << ": " << field_number(report, "compared")
                  << " objects compared\n";
        auto const status = show_summary(report);
        differs = add_indexes(check_indexes(*node), report) || differs || status == 3;
        differs = add_rules(check_rules(*node, c.has("--free-values")), report) || differs;
        is_complete = is_complete && status != 1;
        report.as_object()["address"] = node->address();
        reports.push_back(std::move(report));
    }
    std::cerr << (differs       ? "The cluster has differences.\n"
                  : is_complete ? "All copies in the cluster are equal.\n"
                                : "Not all copies in the cluster could be compared.\n");
    auto const* const result = differs ? "different" : is_complete ? "equal" : "not_compared";
    if (c.wants_json && print_json(boost::json::object{{"result", result}, {"nodes", reports}, {"left_out", left_out}}))
        return 1;
    return differs ? 3 : !is_complete;
}

} // namespace cli
