// Cluster: the commands about nodes, their keys and their files.
#include "archive_source.hpp"
#include "copy.hpp"
#include "stopped_files.hpp"
#include <boost/json.hpp>
#include <dunlin/lib/figures/alarm_lines.hpp>
#include <dunlin/lib/space/core/schema/schema.hpp>
#include <dunlin/lib/space/core/schema/shapes.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/system.hpp>
#include <iostream>
#include <thread>

namespace cli {

namespace {
namespace json = boost::json;

/// Null if the object lacks it.
json::value member_of(json::value const& v, char const* name) {
    auto const* const found = v.as_object().if_contains(name);
    return found ? *found : json::value();
}

std::string joined(json::value const& list) {
    std::string all;
    for (auto const& one : list.is_array() ? list.get_array() : json::array())
        all += (all.empty() ? "" : " ") + plain_text(one);
    return all;
}

dunlin::tool_reply ask_status(connection& node, bool is_quick) {
    return is_quick ? node.ask({"status", "quick"}) : node.ask({"status"});
}

/// The roster, with what the links say about each node.
json::array members_in(json::value const& status) {
    auto all = status.at("roster").as_array();
    for (auto& one : all) {
        auto& node = one.as_object();
        bool const is_asked = node["node"] == status.at("node");
        node["link"] = is_asked ? "asked" : "none";
        node["keys"] = is_asked ? member_of(status, "keys") : json::value();
        for (auto const& link : status.at("links").as_array()) {
            if (link.at("node") != node["node"]) continue;
            node["link"] = member_of(link, "suspected") == true ? "silent" : "linked";
            node["keys"] = member_of(link, "keys");
        }
    }
    std::ranges::sort(all, {},
                      [](json::value const& n) { return plain_text(n.at("name")) + plain_text(n.at("address")); });
    return all;
}

void print_members(json::array const& all) {
    table nodes({"NODE", "NAME", "ADDRESS", "FILE", "LINK", "KEYS"});
    for (auto const& n : all)
        nodes.add({plain_text(n.at("node")).substr(0, 8), plain_text(n.at("name")), plain_text(n.at("address")),
                   n.at("member") == true ? "yes" : "no", plain_text(n.at("link")), joined(n.at("keys"))});
    nodes.print();
}

void print_status(json::value const& s) {
    for (auto const* name : {"node", "name", "address", "file", "ready", "cluster", "identity", "digest"})
        if (auto const text = plain_text(member_of(s, name)); !text.empty())
            std::cout << name << ":" << std::string(9 - std::strlen(name), ' ') << shown_text(text) << "\n";
    std::cout << "\n";
    print_members(members_in(s));
    auto const sharded = member_of(s, "sharded").is_object() ? s.at("sharded").get_object() : json::object();
    table shards({"SHARDED SPACE", "SHARDS", "HERE", "MOVING", "TOO FEW COPIES", "UNREACHABLE"});
    for (auto const& [name, one] : sharded)
        shards.add({name, plain_text(one.at("shards")), plain_text(one.at("here")), plain_text(one.at("moving")),
                    plain_text(one.at("too_few_copies")), plain_text(one.at("unreachable"))});
    shards.print();
    table spaces({"SPACE", "SYNCED", "OBJECTS IN MEMORY", "MEMORY", "WITHHELD RIGHTS"});
    for (auto const& [name, one] : s.at("spaces").as_object()) {
        if (one.as_object().empty()) continue; // it has an executor of its own
        if (sharded.contains(name.substr(0, name.rfind('#')))) continue;
        auto const withheld = member_of(one, "withheld");
        spaces.add({name, one.at("synced") == true ? "yes" : "no", plain_text(one.at("objects_in_memory")),
                    size_text(one.at("bytes_in_memory").to_number<std::uint64_t>()),
                    withheld.is_object() ? plain_text(withheld.at("rights")) : ""});
    }
    spaces.print();
    json::array building;
    for (auto const all = member_of(s, "indexes"); auto const& one : all.is_array() ? all.get_array() : json::array())
        if (one.at("percent_built") != 100) building.push_back(one);
    print_indexes(building);
    table alarms({"LAST RAISED", "STATE", "ALARM"});
    for (auto const all = member_of(s, "alarms"); auto const& a : all.is_array() ? all.get_array() : json::array())
        alarms.add({dunlin::time_text(std::chrono::milliseconds(a.at("last").to_number<std::int64_t>())),
                    a.at("ended").is_null() ? plain_text(a.at("severity")) : "ended", plain_text(a.at("text"))});
    alarms.print();
}

void print_schema(json::value const& spaces) {
    table fields({"SPACE", "TYPE", "FIELD", "KIND"});
    for (auto const& [space, types] : spaces.as_object())
        for (auto const& [type, members] : types.as_object())
            if (members.is_object() && !type.starts_with("dunlin"))
                for (auto const& [field, kinds] : members.get_object())
                    for (auto const& [kind, node] : kinds.as_object())
                        fields.add({space, type, field, dunlin::kind_name(kind)});
    fields.print();
}

/// Adds the members that `to` lacks, at any depth.
void merge_objects(json::value& to, json::value const& more) {
    if (to.is_null()) to = more;
    if (!to.is_object() || !more.is_object()) return;
    for (auto const& [name, member] : more.get_object()) merge_objects(to.get_object()[name], member);
}

/// All shards appear under the name of their sharded space.
int schema_of_cluster(call const& c) {
    auto first = c.connect();
    auto const sharded = first.json({"sharded"}).as_object();
    json::value all = json::object();
    int status = 0;
    for (auto const& n : ask_for_nodes(first)) {
        if (!n.answers || n.address.empty()) {
            if (n.has_file)
                std::cerr << "dunlin: node " << n.id.substr(0, 8) << " cannot be asked, so its fields may be missing\n";
            status = status || n.has_file;
            continue;
        }
        auto const spaces = connection(n.address, c.key).json({"schema"});
        for (auto const& [space, types] : spaces.as_object()) {
            auto const whole = space.substr(0, space.rfind('#'));
            merge_objects(all.as_object()[sharded.contains(whole) ? whole : space], types);
        }
    }
    if (c.wants_json) return print_json(all) || status;
    print_schema(all);
    return status;
}

std::string schema_of_files(std::string const& path) {
    if (!std::filesystem::is_directory(path)) return dunlin::schema_of_file(path);
    catch_interrupts();
    std::string text;
    each_copy(part_of_files(path, file_purpose::check), [&](std::string const& database, dunlin::backup_head const&) {
        text = dunlin::schema_of_file(database);
    });
    return text;
}
} // namespace

std::vector<cluster_node> ask_for_nodes(connection& node) {
    node.ask({"health"}); // this finds the peers that are paused
    auto const status = node.json({"status", "quick"});
    std::vector<cluster_node> all{{plain_text(status.at("node")), node.address(), true, status.at("file") != ""}};
    for (auto const& n : members_in(status))
        if (n.at("link") != "asked")
            all.push_back({plain_text(n.at("node")), plain_text(n.at("address")), n.at("link") == "linked",
                           n.at("member") == true});
    return all;
}

int new_key(call const& c) {
    auto const file = c.word(0);
    dunlin::machine_chance chance;
    auto key = dunlin::cluster_key::make(chance);
    if (file.empty()) return std::cout << key.text() << std::endl, std::cout ? 0 : 1;
    try {
        key.write_file(file, chance);
    } catch (boost::system::system_error const& e) {
        throw boost::system::system_error(
            dunlin::explained(e.code(), "'" + dunlin::printable(file) + "'" + dunlin::remark_on(file, e)));
    }
    return 0;
}

int status(call const& c) {
    auto node = c.connect();
    auto const answer = ask_status(node, !c.has("--digest") && (c.has("--quick") || !c.wants_json));
    if (answer.failed || c.wants_json) return print(answer, node.address());
    print_status(json::parse(answer.text));
    return 0;
}

int members(call const& c) {
    auto node = c.connect();
    auto const answer = ask_status(node, true);
    if (answer.failed) return print(answer, node.address());
    auto const all = members_in(json::parse(answer.text));
    return c.wants_json ? print_json(all) : (print_members(all), 0);
}

int schema(call const& c) {
    auto const& where = c.words[0];
    if (c.has("--cluster")) return schema_of_cluster(c);
    auto const answer =
        is_file(where) ? dunlin::tool_reply{false, schema_of_files(where)} : c.connect().ask({"schema"});
    if (answer.failed || c.wants_json) return print(answer, where);
    print_schema(json::parse(answer.text));
    return 0;
}

int remove_member(call const& c) {
    std::vector<std::string> question{"remove", c.words[1]};
    if (c.has("--force")) question.emplace_back("force");
    return print(c.connect().ask(question), c.words[0]);
}

static int cancel_purge(call const& c) {
    if (c.has("--follow")) throw std::runtime_error("give either --cancel or --follow");
    auto const answer = c.connect().json({"purge", "cancel"});
    std::cerr << (answer.at("cancelled") == true ? "The purge is cancelled. Erased data may still be in the files.\n"
                                                 : "No purge is running.\n");
    return c.wants_json ? print_json(answer) : 0;
}

static bool may_delete_archived(call const& c, connection& node) {
    auto const archive = node.json({"archive", "times"});
    if (archive.is_null()) throw std::runtime_error("this node has no archive; leave out --archive");
    if (!archive.at("earliest").is_null())
        std::cerr << "No time from " << plain_text(archive.at("earliest"))
                  << " until the end of the purge can be restored afterwards.\n";
    if (is_confirmed(c.has("--yes"))) return true;
    std::cerr << "Nothing was changed. To go on, add --yes.\n";
    return false;
}

/// Deletes the purged data from the archive, or says how long it stays there.
static void purge_archive(call const& c, connection& node, json::object& report) {
    auto const archive = node.json({"archive", "report"});
    if (archive.is_null()) return;
    if (auto const problem = c.has("--archive") ? renew_archive(node, true) : ""; !problem.empty())
        throw std::runtime_error("the members have purged their files, but the archive still has the data; repeat the "
                                 "command with --follow. " +
                                 problem);
    if (node.json({"archive", "versions"}).at("keeps_versions") == true) {
        report["archived_until"] = nullptr;
        report.at("remains").as_array().emplace_back(
            std::string("the old versions of the archive's files, because its bucket has or had versioning; ") +
            (c.has("--archive") ? "" : "run `dunlin purge --follow --archive`, and then ") +
            "delete the noncurrent versions with the tools of the store");
        return;
    }
    auto const kept = std::chrono::seconds(archive.at("keep_seconds").to_number<std::int64_t>());
    auto const until = dunlin::time_text(
        dunlin::machine_clock().wall_now() + kept +
        std::min<std::chrono::seconds>(kept, std::chrono::hours(24))); // the next base may take so long
    report["archived_until"] = c.has("--archive") ? nullptr : json::value(until);
    std::cerr << (c.has("--archive") ? "The archive has a new base, and all that is older was deleted.\n"
                                     : "The archive keeps the data until about " + until +
                                           ". `dunlin purge --follow --archive` deletes it now.\n");
}

int purge(call const& c) {
    if (c.has("--cancel")) return cancel_purge(c);
    using steady = std::chrono::steady_clock;
    auto const begun = steady::now();
    auto const patience = std::chrono::seconds(c.number("--timeout", 600, 0, 1'000'000'000));
    auto node = c.connect();
    if (c.has("--archive") && !may_delete_archived(c, node)) return 3;
    auto report = node.json({"purge", c.has("--follow") ? "report" : "begin"});
    for (json::value shown; !report.at("waits_for").as_array().empty(); report = node.json({"purge", "report"})) {
        if (std::exchange(shown, report.at("waits_for")) != report.at("waits_for"))
            for (auto const& one : shown.as_array()) std::cerr << "waiting: " << shown_text(plain_text(one)) << "\n";
        if (steady::now() - begun < patience) continue;
        std::cerr
            << "The purge has not ended. It goes on: `dunlin purge --follow` waits for it, and --cancel ends it.\n";
        return c.wants_json ? (print_json(report), 1) : 1;
    }
    if (report.at("round") == 0) throw std::runtime_error("this cluster was never purged; leave out --follow");
    if (report.at("cancelled") == true)
        throw std::runtime_error("the purge was cancelled, so erased data may still be in the files");
    purge_archive(c, node, report.as_object());
    auto const& remains = report.at("remains").as_array();
    for (auto const& one : remains) std::cerr << "remains: " << shown_text(plain_text(one)) << "\n";
    std::cerr << (remains.empty() ? "All members have purged their files. Backups and exports still have the data.\n"
                                  : "All members have purged their files, but the items listed above remain.\n");
    if (c.wants_json && print_json(report)) return 1;
    return remains.empty() ? 0 : 3;
}

} // namespace cli
