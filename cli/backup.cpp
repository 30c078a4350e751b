// Backup: the commands that make a backup, and check a backup or a data file.
#include "archive_source.hpp"
#include "copy.hpp"
#include "stopped_files.hpp"
#include <boost/json.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/lib/space/own_objects.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/system.hpp>
#include <dunlin/net/system/platform.hpp>
#include <fcntl.h>
#include <iostream>
#include <poll.h>
#include <unistd.h>

namespace cli {

namespace {
std::string age_text(std::chrono::seconds age) {
    auto const s = age.count();
    if (s < 120) return std::to_string(s) + " s";
    if (s < 7200) return std::to_string(s / 60) + " minutes";
    return s < 172'800 ? std::to_string(s / 3600) + " hours" : std::to_string(s / 86'400) + " days";
}

std::chrono::seconds age_of(std::chrono::milliseconds time) {
    return std::max(std::chrono::floor<std::chrono::seconds>(dunlin::machine_clock().wall_now() - time),
                    std::chrono::seconds(0));
}

/// What the parts of a backup hold.
struct inventory {
    std::uint64_t bytes = 0, objects = 0;
    std::uint64_t identity = 0; // of the cluster
    std::chrono::milliseconds made{}, last_change{};
    std::map<std::pair<std::string, std::string>, std::uint64_t> counts; // by space and type
    bool was_ever_used = false;                                          // true also if all objects were erased

    /// Reads each object as a restored node would. Throws if one is damaged.
    void add(std::string const& database, dunlin::backup_head const& part, dunlin::database_report const& checked) {
        bool const is_first = !bytes;
        if (is_first) made = part.made;
        bytes += part.bytes;
        last_change = std::max(last_change, std::min(checked.last_change, part.made)); // a merge saves them again
        lone_node node(database, part.made);
        for (auto const& s : node.open_spaces()) {
            auto const name = provided_as(s.name(), part, is_first);
            if (!name) continue;
            s.body()->types().registry.kinds().each([&](std::string const& type, auto&, auto&) {
                was_ever_used = was_ever_used || (!name->starts_with("dunlin") && !type.starts_with("dunlin"));
            });
            node.each_object(s, nullptr, [&](dunlin::object const& o) {
                if (!o.shows() || o.type()->name.starts_with("dunlin")) return;
                ++counts[{*name, o.type()->name}];
                ++objects;
            });
        }
        if (is_first) read_identity(node);
        node.require_sound();
    }

    void read_identity(lone_node& node) {
        auto const copy = [](dunlin::cluster_entry const& e) { return e.identity.value(); };
        node.await([&](auto done) {
            dunlin::read_all<dunlin::cluster_entry>(node->body()->spaces.at("dunlin"), copy,
                                                    [this, done](auto ec, auto all) {
                                                        identity = all["cluster"];
                                                        done(ec);
                                                    });
        });
    }

    boost::json::object json(std::string const& file) const {
        boost::json::object out{{"file", dunlin::json_name(file)}, {"made", dunlin::time_text(made)}, {"bytes", bytes}};
        auto& types = out["types"].emplace_array();
        for (auto const& [name, count] : counts)
            types.push_back(boost::json::object{{"space", name.first}, {"type", name.second}, {"objects", count}});
        out["objects"] = objects;
        out["age_seconds"] = age_of(made).count();
        out["last_change"] = last_change.count() ? boost::json::value(dunlin::time_text(last_change)) : nullptr;
        return out;
    }

    void print() const {
        table shown({"SPACE", "TYPE", "OBJECTS"});
        for (auto const& [name, count] : counts) shown.add({name.first, name.second, std::to_string(count)});
        shown.print();
        std::cout << objects << " objects, as of " << dunlin::time_text(made) << " (" << age_text(age_of(made))
                  << " ago).";
        if (last_change.count()) std::cout << " The last change was saved " << age_text(age_of(last_change)) << " ago.";
        std::cout << "\n";
    }
};

inventory inventory_of(std::string const& backup, part_reader const& parts) {
    inventory all;
    each_copy(parts, [&](std::string const& database, dunlin::backup_head const& part) {
        all.add(database, part, require_undamaged(backup, database));
    });
    return all;
}

/// A node without DUNLIN_JOIN that has lost its disk takes itself for a new cluster, so it does not refuse a backup.
void spare_older_objects(std::string const& path) {
    if (!dunlin::is_backup(path)) return;
    auto const refusal =
        "'" + path +
        "' was not replaced, because nothing was ever written to this node; ask another member, or name another file";
    try {
        if (!inventory_of(path, parts_of_backup(path)).objects) return;
    } catch (std::runtime_error const& e) { throw std::runtime_error(refusal + ". " + e.what()); }
    throw std::runtime_error(refusal);
}

part_reader source_of_backup(call const& c, std::vector<std::string>& warnings) {
    auto const& from = c.words[0];
    if (is_archive(from) || c.has("--at") || c.has("--skip-damaged")) return parts_of_source(c, from);
    if ((looks_like_address(from) && from.find('/') == from.npos) || !is_file(from))
        return parts_of_cluster(from, c.key, {}, &warnings, c.other_workers);
    if (has_data_files(from)) return part_of_files(from, file_purpose::backup, {}, &warnings);
    auto const problem = dunlin::path_problem(from, dunlin::file_use::read);
    throw std::runtime_error("'" + from + "' " + (problem.empty() ? "is no data file" : "cannot be read" + problem) +
                             ". Name the node or its data file first, and then the file for the backup");
}

/// Workers would take such a file for the data of a member.
void refuse_name_of_slot(std::filesystem::path const& path) {
    auto const stem = path.stem().string();
    bool const is_of_slot = stem == "data" || stem.find_first_not_of("0123456789") == stem.npos;
    if (is_of_slot && path.extension() == ".db" && is_file((path.parent_path() / "0.slot").string()))
        throw std::runtime_error("'" + path.string() +
                                 "' would be the data file of a Python worker; put the backup into another folder");
}

inventory write_backup(part_reader const& source, std::string const& path, std::vector<std::string>& warnings) {
    std::optional<dunlin::backup_writer> file;
    inventory taken;
    progress shown;
    std::uint64_t written = 0; // of the present part
    auto const take = [&](dunlin::bytes_view piece, dunlin::backup_head const& of) {
        if (!written) file ? file->begin_next_part(of) : void(file.emplace(path, of));
        file->add(piece);
        shown.show("copying the data file", double(written += piece.size()) / double(of.bytes));
    };
    source(take, [&](dunlin::backup_head const& part) {
        auto const checked = file.value().end_part([&] { shown.show("checking the copy"); });
        taken.add(file->copy(), part, checked);
        written = 0;
        return true;
    });
    if (!taken.objects && !taken.was_ever_used) spare_older_objects(path);
    if (auto const warning = file.value().finish(taken.identity); !warning.empty())
        report_warnings({warnings.emplace_back(warning)}, nullptr);
    return taken;
}

[[noreturn]] void fail_to_send() {
    throw std::runtime_error(
        "standard output did not take the whole backup: " + std::generic_category().message(errno) +
        ". Check the program or the disk that gets it, and repeat the command");
}

void send_to_output(std::string const& path) {
    progress shown;
    read_in_pieces(path, [&](dunlin::bytes_view left) {
        while (!left.empty()) {
            shown.show("writing the backup");
            auto const written = ::write(STDOUT_FILENO, left.data(), left.size());
            if (written >= 0)
                left.remove_prefix(std::size_t(written));
            else if (pollfd output{STDOUT_FILENO, POLLOUT, 0}; errno == EAGAIN)
                ::poll(&output, 1, -1);
            else if (errno != EINTR)
                fail_to_send();
        }
    });
    if (dunlin::platform::sync(STDOUT_FILENO) != 0 && errno != EINVAL && errno != ENOTSUP && errno != EROFS)
        fail_to_send();
}

/// The backup is finished in TMPDIR first. So the reader gets nothing of one that fails, and may be slow.
inventory stream_backup(part_reader const& source, std::vector<std::string>& warnings) {
    if (::isatty(STDOUT_FILENO))
        throw wrong_arguments{"a backup is binary, and standard output is a terminal. Redirect it, or name a file"};
    if (::fcntl(STDOUT_FILENO, F_GETFD) < 0) fail_to_send();
    private_folder const folder;
    auto taken = write_backup(source, folder.file("backup"), warnings);
    send_to_output(folder.file("backup"));
    return taken;
}
} // namespace

int backup(call const& c) {
    catch_interrupts();
    auto const& path = c.words[1];
    refuse_name_of_slot(path);
    std::vector<std::string> warnings;
    auto const source = source_of_backup(c, warnings);
    auto const taken = path == "-" ? stream_backup(source, warnings) : write_backup(source, path, warnings);
    auto report = taken.json(path);
    report["warnings"] = boost::json::array(warnings.begin(), warnings.end());
    if (path == "-") {
        std::cerr << (c.has("--json") ? dunlin::json_text(report)
                                      : "Wrote a backup of " + std::to_string(taken.objects) + " objects, as of " +
                                            dunlin::time_text(taken.made) + ".")
                  << "\n";
        return 0;
    }
    if (c.wants_json) return print_json(report);
    taken.print();
    std::cout << "Wrote " << size_text(taken.bytes) << " to " << shown_text(path) << ".\n";
    return 0;
}

int verify_file(call const& c) {
    catch_interrupts();
    auto const& path = c.words[0];
    bool const is_data = has_data_files(path);
    std::vector<std::string> warnings;
    auto const found = inventory_of(path, is_data ? part_of_files(path, file_purpose::check, {}, &warnings)
                                                  : parts_of_source(c, path));
    auto report = found.json(path);
    auto const earliest = dunlin::time_text(std::chrono::ceil<std::chrono::seconds>(found_in_archive().earliest));
    if (is_archive(path)) report["earliest"] = earliest, warnings = found_in_archive().warnings;
    if (is_data || is_archive(path)) report["warnings"] = boost::json::array(warnings.begin(), warnings.end());
    if (c.wants_json) return print_json(report);
    found.print();
    if (is_archive(path))
        std::cout << "The restore has succeeded. The earliest time that can be restored is " << earliest << ".\n";
    else
        std::cout << (is_data ? "No damage was found.\n" : "The backup is whole.\n");
    return 0;
}

} // namespace cli
