// Spaces: the commands that show named spaces, bring a lost one back, and delete one (lib/tool/space_commands.cpp).
#include "archive_source.hpp"
#include "terminal.hpp"
#include "transfer.hpp"
#include <boost/json.hpp>
#include <iostream>

namespace cli {

namespace {
namespace json = boost::json;

bool is_lost(connection& node, std::string const& name) {
    auto const all = node.json({"spaces"}).as_object();
    auto const* const one = all.if_contains(name);
    if (!one) throw std::runtime_error("the cluster has no named space '" + name + "'; `dunlin spaces` shows them");
    return one->at("lost") == true;
}

void replace_in_archive(connection& node, std::string const& name) {
    node.json({"restore", name, "begin"});
    node.json({"spaces", name, "replace"});
    replace_lost_in_archive(node);
}

void require_space_in(part_reader const& source, call const& c) {
    bool is_found = false;
    auto const note = [&](std::string const& space, dunlin::backup_head const&, bool) {
        is_found = is_found || space == c.words[1];
        return std::optional<std::string>();
    };
    read_objects({source, note}, [](stored_object&) {});
    if (!is_found)
        throw std::runtime_error("'" + c.words[2] + "' has no space '" + c.words[1] + "'. Nothing was changed");
}
} // namespace

int list_spaces(call const& c) {
    auto const all = c.connect().json({"spaces"});
    if (c.wants_json) return print_json(all);
    table spaces({"SPACE", "COPIES", "WANTED", "STATE"});
    for (auto const& [name, one] : all.as_object())
        spaces.add({name, plain_text(one.at("disks")), plain_text(one.at("copies")),
                    one.at("lost") == true ? "lost" : "in use"});
    spaces.print();
    if (all.as_object().empty()) std::cout << "The cluster has no named space.\n";
    return 0;
}

int restore_space(call const& given) {
    catch_interrupts();
    auto node = given.connect();
    auto const c = before_earlier_restore(given, node);
    auto const& name = c.words[1];
    bool const has_source = c.words.size() > 2;
    auto const source = has_source ? parts_of_source(c, c.words[2], name) : part_reader();
    if (has_source) require_space_in(source, c);
    if (!has_source)
        std::cerr << "Without a backup, the space keeps only what the members have, which may be nothing.\n";
    if (!has_source && !is_confirmed(c.has("--yes")))
        throw std::runtime_error("nothing was changed; to go on, add --yes");
    node.json({"spaces", name, "begin"});
    transfer_result done;
    transfer_order order{{source, only_space(name, name)}, name, {}, c.has("--replace")};
    order.before_writing = [&] { replace_in_archive(node, name); };
    has_source ? void(done = transfer(c, order)) : order.before_writing();
    if (done.missing)
        throw std::runtime_error(std::to_string(done.missing) + " objects are missing; repeat the command");
    node.json({"spaces", name, "restored"});
    node.json({"restore", name, "end"});
    std::cerr << "Restored " << done.objects << " objects";
    if (done.different)
        std::cerr << ", of which " << done.different << " were there already and keep their other values";
    std::cerr << ". Programs can open '" << shown_text(name) << "' again.\n";
    return c.wants_json ? print_json(done.json()) : 0;
}

int drop_space(call const& c) {
    auto const& name = c.words[1];
    auto node = c.connect();
    bool const was_lost = is_lost(node, name);
    std::cerr << "This deletes the space '" << shown_text(name) << "' at all nodes.\n";
    if (!is_confirmed(c.has("--yes"))) throw std::runtime_error("nothing was changed; to go on, add --yes");
    if (was_lost) {
        node.json({"spaces", name, "begin"});
        replace_in_archive(node, name);
    }
    node.json({"spaces", name, "drop"});
    node.json({"restore", name, "end"});
    return c.wants_json ? print_json(json::object{{"dropped", name}}) : 0;
}

} // namespace cli
