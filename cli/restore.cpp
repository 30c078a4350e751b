// Restore: makes a data file of a backup.
//
// A new member gets the file as it is. For a new cluster, the file is changed:
//   - It gets a random cluster id, so that no node of another cluster links to it. Its roster is dropped,
//     except for the numbers of copies that were asked for.
//   - It takes the steps of lib/backup/new_cluster.hpp, and its jobs are paused.
//   - Each further part (parts.hpp) becomes the file of another node, with only the shards that it provides.
#include "archive_source.hpp"
#include "copy.hpp"
#include <boost/json.hpp>
#include <dunlin/lib/backup/new_cluster.hpp>
#include <dunlin/lib/space/core/members/roster.hpp>
#include <dunlin/lib/space/own_objects.hpp>
#include <dunlin/lib/store/store_file.hpp>
#include <dunlin/net/system.hpp>
#include <iostream>

namespace cli {

namespace {
using namespace dunlin;

/// What the roster of the old cluster says about copies.
struct wanted_copies {
    std::map<std::string, std::uint32_t> named, sharded;
};

/// It reads a further copy, because a start changes the file.
wanted_copies read_wanted_copies(std::string const& database) {
    private_folder const folder(database + ".roster-");
    std::filesystem::copy_file(database, folder.file("copy"));
    lone_node node(folder.file("copy"), machine_clock().wall_now());
    auto const terms_in = [](holder_entry const& e) {
        return std::pair(std::string(e.space.value()), std::max(e.copies.value(), e.least.value()));
    };
    wanted_copies found;
    for (auto const& [key, terms] : rows_in<holder_entry>(node, "dunlin", terms_in))
        if (terms.second) found.named.insert(terms);
    auto const records = rows_in<sharding::shards_entry>(node, "dunlin", sharding::shard_record::in);
    for (auto const& [name, of_space] : sharding::by_sharded_space(records))
        found.sharded[name] = of_space.common.copies;
    node.await([&](auto done) { node->stop(done); });
    return found;
}

/// The file from an archive has noted its spaces already.
void note_named_spaces(space_set& spaces, backup_head const& part, wanted_copies const& wanted) {
    std::map<std::string, std::uint32_t> all;
    for (auto const& [name, s] : spaces.all()) {
        auto const shard = read_shard_name(name);
        if (name == "main" || name.starts_with("dunlin") || (shard && part.sharded.contains(shard->first))) continue;
        all[name] = wanted.named.contains(name) ? wanted.named.at(name) : spaces.restored_copies(name).value_or(0);
    }
    spaces.note_restored(all);
}

void leave_old_cluster(std::string const& database, std::uint64_t new_cluster, backup_head const& part, bool is_first) {
    store_options options;
    options.path = database;
    options.only_existing = true;
    store_file file;
    file_content found(false);
    store_summary summary;
    auto failed = file.open(options);
    if (!failed) failed = file.scan(found, summary);
    encoder id;
    id.u(new_cluster);
    std::vector<store_write> writes{meta_write{meta_cluster, id.take()}};
    for (auto const& [number, name] : found.names)
        if (name == "dunlin" || !provided_as(name, part, is_first))
            writes.emplace_back(name_write{name_kind::space, number, dropped_space_name(number, name)});
    if (!failed) failed = file.write_batch(machine_clock().wall_now().count(), writes).error;
    if (failed) throw std::runtime_error(failed.message());
}

void found_new_cluster(std::string const& database, std::uint64_t id, backup_head const& part, bool is_first,
                       wanted_copies const& wanted) {
    leave_old_cluster(database, id, part, is_first);
    lone_node node(database, std::nullopt);
    auto& body = *node->body();
    auto const closed = body.spaces.ended().closed();
    node.open_spaces();
    note_named_spaces(body.spaces, part, wanted);
    node.await([&](auto done) { body.context.tasks.spawn(renew_for_new_cluster(body.parts, is_first), done); });
    auto sharded = part.sharded;
    for (auto& [name, shards] : sharded)
        if (wanted.sharded.contains(name)) shards.copies = wanted.sharded.at(name);
    node.await([&](auto done) { body.context.tasks.spawn(adopt_restored_shards(body.parts, sharded), done); });
    if (!is_first) // it lacks the decisions, so it must not count as founded
        node.await([&](auto done) {
            change_object<newcomer_entry>(
                body.spaces.at("dunlin"), hex_of(node->id()), [](auto const& e) { e->waits = true; }, done);
        });
    node.await([&](auto done) { body.context.tasks.spawn(cut_log_of_restored(body.parts), done); });
    node.require_sound();
    body.file.store()->write(meta_write{meta_restored_as, hex_of(node->id())});
    for (auto const& [name, held] : closed) node.await([&](auto done) { node->space(name).close(done); });
    node.await([&](auto done) { node->stop(done); });
}

void require_free(std::string const& target) {
    for (auto const& path :
         {target, target + "-wal", target + ".ring", identity_file(target), target + ".repair", target + ".peers"})
        if (std::filesystem::exists(path))
            throw std::runtime_error("'" + path + "' exists, and was not touched; restore into an empty folder");
}

/// The workers of a Python program choose their files by name (python/dunlin/_workers.py).
void require_use_by_workers(std::filesystem::path const& target, bool is_new_cluster) {
    auto const folder = std::filesystem::absolute(target).parent_path();
    auto const has = [&](std::string const& name) { return std::filesystem::exists(folder / name); };
    if (!has("0.slot")) return;
    bool const is_of_slot =
        target.extension() == ".db" && target.stem().string().find_first_not_of("0123456789") == std::string::npos;
    if (is_of_slot && !is_new_cluster) return;
    bool has_data = has("data.db");
    for (int k = 0; has(std::to_string(k) + ".slot"); ++k) has_data = has_data || has(std::to_string(k) + ".db");
    if (has_data || (target.filename() != "data.db" && target.filename() != "0.db"))
        throw std::runtime_error(
            "'" + folder.string() +
            "' belongs to Python workers, which would not start from this backup; restore into an empty folder");
}

/// A member can start with a damaged file, because its peers refill it.
void warn_of_damage(std::string const& backup, std::string const& database) {
    progress shown;
    auto const damage = check_database(database, [&] { shown.show("checking the copy"); }).damage;
    if (damage.empty()) return;
    std::cerr << "dunlin: warning: '" << shown_text(backup) << "' is a copy of a damaged file (" << shown_text(damage)
              << "), so the node needs its peers to refill it\n";
}
} // namespace

int restore(call const& c) {
    bool const is_new_cluster = c.has("--new-cluster") || is_archive(c.words[0]);
    if (is_archive(c.words[0]) && c.has("--member"))
        throw wrong_arguments{"an archive restores a new cluster; a new member needs only DUNLIN_JOIN"};
    if (is_new_cluster == c.has("--member"))
        throw wrong_arguments{
            "'restore' needs either --member, for a new member of the cluster that the backup is from, "
            "or --new-cluster, for the first node of a cluster of its own"};
    catch_interrupts();
    if (is_backup(c.words[1]))
        throw std::runtime_error("'" + c.words[1] +
                                 "' is a backup, and was not touched; name the backup first, and then the new place");
    std::filesystem::path const named = c.words[1];
    if (c.words[1].ends_with('/') ||
        (is_archive(c.words[0]) && !named.has_extension() && !std::filesystem::exists(named)))
        std::filesystem::create_directories(named);
    auto const target = (std::filesystem::is_directory(named) ? named / "data.db" : named).string();
    require_free(target);
    require_use_by_workers(target, is_new_cluster);
    private_folder const folder(target + ".restoring-");
    auto const cluster = machine_chance().next() | 1;
    backup_head head;
    std::vector<std::pair<std::string, std::string>> files; // each copy, and its target
    auto const place = [&] { return folder.file(("copy" + std::to_string(files.size())).c_str()); };
    copy_parts(parts_of_source(c, c.words[0]), place, [&](std::string const& database, backup_head const& part) {
        bool const is_first = files.empty();
        if (is_first) head = part;
        files.emplace_back(database, is_first ? target : target + "." + std::to_string(files.size() + 1));
        require_free(files.back().second);
        if (is_new_cluster) {
            require_undamaged(c.words[0], database);
            auto const wanted = is_first && !is_archive(c.words[0]) ? read_wanted_copies(database) : wanted_copies();
            found_new_cluster(database, cluster, part, is_first, wanted);
        } else {
            warn_of_damage(c.words[0], database);
        }
        if (is_new_cluster && std::filesystem::exists(database + "-wal"))
            throw std::runtime_error("the new file could not be closed; is the disk full?");
        return is_new_cluster;
    });
    boost::json::array targets;
    for (auto const& [database, to] : files) {
        if (is_new_cluster)
            put_in_place(identity_file(database), identity_file(to)); // its rights belong to this identity
        put_in_place(database, to);
        targets.emplace_back(json_name(to));
    }
    std::filesystem::path const file = target;
    bool const suits_python = file.filename() == "data.db";
    auto const python_data = file.has_parent_path() ? file.parent_path().string() : ".";
    std::cerr
        << (is_archive(c.words[0]) ? "Restored the archive as of " : "Restored the backup of ") << time_text(head.made)
        << ". Start a node with DUNLIN_DATA=" << shown_text(target)
        << (suits_python ? " (in Python: " + shown_text(python_data) + "/)" : "")
        << (is_new_cluster
                ? ", and without DUNLIN_JOIN.\n"
                : ". It is a new member. If it replaces an old member, remove that member with `dunlin remove`.\n");
    if (!suits_python)
        std::cerr << "A Python program takes the folder instead, in which the file must have the name data.db.\n";
    if (files.size() > 1)
        std::cerr << "The shards are in " << files.size() << " files, up to " << shown_text(files.back().second)
                  << ". Let one node join with each; Python workers take all files of their folder. Move each file "
                     "together with its .identity.\n";
    if (is_new_cluster)
        std::cerr << "Then let the other nodes join, with empty folders.\n"
                     "Jobs are paused until `dunlin jobs start`.\n";
    if (is_archive(c.words[0]))
        std::cerr << "If the new cluster replaces the old one, and continues its archive, set DUNLIN_ARCHIVE_TAKE_OVER="
                  << found_in_archive().generation << ".\n";
    if (!c.wants_json) return 0;
    return print_json(boost::json::object{{"file", json_name(target)},
                                          {"files", targets},
                                          {"made", time_text(head.made)},
                                          {"new_cluster", is_new_cluster}});
}

} // namespace cli
