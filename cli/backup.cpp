// Backup: the commands that make a backup, and check one.
#include "copy.hpp"
#include <boost/json.hpp>
#include <dunlin/lib/store/store_file.hpp>
#include <iostream>

namespace cli {

namespace {
boost::json::object describe(std::string const& file, dunlin::backup_head const& head) {
    return {{"file", dunlin::json_name(file)}, {"made", dunlin::time_text(head.made)}, {"bytes", head.bytes}};
}

void check_pages(std::string const& backup, std::string const& database) {
    dunlin::store_options options;
    options.path = database;
    options.only_existing = true;
    dunlin::store_file file;
    auto const unopened = file.open(options);
    auto const found = unopened ? unopened.message() : file.integrity_check();
    if (found != "ok")
        throw std::runtime_error("'" + backup + "' is a copy of a damaged file: " + found.substr(0, 200));
}
} // namespace

int backup(call const& c) {
    catch_interrupts();
    auto const& path = c.words[1];
    if (path == "-") throw wrong_arguments{"a backup needs a file, and cannot go to standard output"};
    auto node = c.connect();
    std::optional<dunlin::backup_writer> file;
    dunlin::backup_head head;
    {
        progress shown;
        std::uint64_t written = 0;
        head = fetch_snapshot(node, [&](dunlin::bytes_view piece, dunlin::backup_head const& of) {
            if (!file) file.emplace(path, of);
            file->add(piece);
            shown.show("copying the data file", double(written += piece.size()) / double(of.bytes));
        });
        file.value().finish();
    }
    if (c.wants_json) return print_json(describe(path, head));
    std::cout << "Wrote " << size_text(head.bytes) << " to " << shown_text(path) << ".\n";
    return 0;
}

int verify_backup(call const& c) {
    catch_interrupts();
    auto const& path = c.words[0];
    private_folder const folder;
    auto const database = folder.file("copy");
    auto const head = unpack_backup(path, database);
    check_pages(path, database);
    std::map<std::pair<std::string, std::string>, std::uint64_t> counts; // by space and type
    {
        lone_node node(database, head.made);
        for (auto const& s : node.open_spaces())
            node.each_object(s, nullptr, [&](dunlin::object const& o) {
                if (o.shows() && !o.type->name.starts_with("dunlin")) ++counts[{s.name(), o.type->name}];
            });
        node.require_sound();
    }
    auto report = describe(path, head);
    auto& types = report["types"].emplace_array();
    table shown({"SPACE", "TYPE", "OBJECTS"});
    for (auto const& [name, count] : counts) {
        types.push_back(boost::json::object{{"space", name.first}, {"type", name.second}, {"objects", count}});
        shown.add({name.first, name.second, std::to_string(count)});
    }
    if (c.wants_json) return print_json(report);
    shown.print();
    std::cout << "The backup of " << dunlin::time_text(head.made) << " is whole.\n";
    return 0;
}

} // namespace cli
