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
    std::optional<dunlin::backup_writer> file;
    dunlin::backup_head head; // with the size of all parts
    {
        progress shown;
        std::uint64_t written = 0; // of the present part
        auto const take = [&](dunlin::bytes_view piece, dunlin::backup_head const& of) {
            if (!written) file ? file->begin_next_part(of) : void(file.emplace(path, of));
            file->add(piece);
            shown.show("copying the data file", double(written += piece.size()) / double(of.bytes));
        };
        parts_of_cluster(c.words[0], c.key)(take, [&](dunlin::backup_head const& part) {
            if (!head.bytes) head.made = part.made;
            head.bytes += std::exchange(written, 0);
            return true;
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
    dunlin::backup_head head;                                            // with the size of all parts
    std::map<std::pair<std::string, std::string>, std::uint64_t> counts; // by space and type
    each_copy(parts_of_backup(path), [&](std::string const& database, dunlin::backup_head const& part) {
        bool const is_first = !head.bytes;
        if (is_first) head.made = part.made;
        head.bytes += part.bytes;
        check_pages(path, database);
        lone_node node(database, part.made);
        for (auto const& s : node.open_spaces())
            if (auto const name = provided_as(s.name(), part, is_first))
                node.each_object(s, nullptr, [&](dunlin::object const& o) {
                    if (o.shows() && !o.type->name.starts_with("dunlin")) ++counts[{*name, o.type->name}];
                });
        node.require_sound();
    });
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
