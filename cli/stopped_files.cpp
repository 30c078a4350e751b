#include "stopped_files.hpp"
#include "merge.hpp"
#include "workers.hpp"
#include <dunlin/lib/backup/backup_gaps.hpp>
#include <dunlin/lib/shards/placement.hpp>
#include <dunlin/lib/space/own_objects.hpp>
#include <dunlin/lib/store/ring_format.hpp>
#include <dunlin/lib/store/store_format.hpp>
#include <dunlin/lib/store/store_opener.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/system.hpp>
#include <dunlin/net/system/platform.hpp>
#include <fstream>
#include <sys/stat.h>

namespace cli {

namespace {
using dunlin::node_id;
using std::chrono::milliseconds;

/// SQLite puts the WAL beside the file to which a link leads.
std::string wal_of(std::string const& file) { return std::filesystem::weakly_canonical(file).string() + "-wal"; }

/// True unless the ring is missing or damaged, or belongs to another node.
bool has_own_ring(std::string const& file, std::optional<node_id> const& id) {
    auto const ring = dunlin::mapped_file::open({}, dunlin::ring_path({}, file), dunlin::mapped_file::use::read);
    auto const label = ring ? dunlin::ring_label::read(*ring) : std::nullopt;
    return label && (!id || label->owner == *id);
}

/// When the file or its WAL was last written, and their size.
std::pair<std::chrono::nanoseconds, std::uintmax_t> last_write(std::string const& file) {
    std::pair<std::chrono::nanoseconds, std::uintmax_t> last{};
    for (auto const& path : {file, wal_of(file)})
        if (struct stat found{}; ::stat(path.c_str(), &found) == 0) {
            std::chrono::nanoseconds const at(dunlin::platform::modified_ns(found));
            last = {std::max(last.first, at), last.second + std::uintmax_t(found.st_size)};
        }
    return last;
}

void copy_bytes(std::string const& from, std::string const& to) {
    progress shown;
    std::ofstream out(to, std::ios::binary);
    read_in_pieces(from, [&](dunlin::bytes_view piece) {
        shown.show("copying " + from);
        if (out.write(piece.data(), std::ssize(piece)).flush()) return;
        throw std::runtime_error("'" + to + "' cannot be written: " + std::generic_category().message(errno) +
                                 ". Set TMPDIR to a folder with room for two data files");
    });
}

/// Reads `user_version` from SQLite's header, because opening the file would migrate it.
bool has_older_format(std::string const& file) {
    constexpr std::streamoff position = 60;
    std::ifstream in(file, std::ios::binary);
    in.seekg(position);
    std::int64_t format = 0;
    for (int k = 0; k < 4; ++k) format = format * 256 + in.get();
    return in && format > 0 && format < dunlin::file_format;
}

void require_stopped(std::string const& file, bool has_changed = false) {
    if (!has_changed && !is_in_use(file)) return;
    throw std::runtime_error("a running node uses '" + file +
                             "'. Name its address or its Python folder in place of the file, or stop it");
}

/// A private copy of a data file, its WAL and its ring, which was checked.
struct checked_copy {
    std::string const path; // of the original
    private_folder const folder;
    std::string const database = folder.file("copy");
    std::optional<node_id> const id = node_of_file(path);
    std::uint64_t cluster = 0;
    std::set<std::string> filled, unfilled; // its spaces, by whether they have ever caught up
    std::string retired;                    // why the next start would set the file aside
    milliseconds written{};

    explicit checked_copy(std::string file) : path(std::move(file)) {
        require_stopped(path);
        auto const before = last_write(path);
        copy_bytes(path, database);
        if (std::filesystem::exists(wal_of(path))) copy_bytes(wal_of(path), database + "-wal");
        if (has_own_ring(path, id)) copy_bytes(dunlin::ring_path({}, path), database + dunlin::ring_suffix);
        require_stopped(path, last_write(path) != before);
        read_marks();
        progress shown;
        auto const report = dunlin::check_database(database, [&] { shown.show("checking " + path); });
        if (!report.damage.empty()) fail_as_damaged(report.damage);
        written = std::max(report.last_change, std::chrono::floor<milliseconds>(before.first));
    }

private:
    [[noreturn]] void fail_as_damaged(std::string const& how) const {
        throw std::runtime_error("'" + path + "' is damaged (" + how +
                                 "). Use the file of another member, or a backup");
    }

    /// This comes first, because only the store notices a damaged WAL.
    void read_marks() {
        using dunlin::store_errc;
        dunlin::store_options options;
        options.path = database;
        options.only_existing = true;
        dunlin::store_file file;
        dunlin::file_content found(false);
        dunlin::store_summary summary;
        auto const failed = dunlin::store_opener(file).open(options, found, summary);
        if (failed == store_errc::damaged_file || failed == store_errc::not_a_database)
            fail_as_damaged("SQLite cannot read it");
        if (failed) throw boost::system::system_error(dunlin::explained(failed, "'" + dunlin::printable(path) + "'"));
        cluster = found.cluster;
        for (auto const& [number, name] : found.names)
            (std::ranges::count(found.never_synced, number) ? unfilled : filled).insert(name);
        if (std::filesystem::exists(path + ".repair")) retired = "is being repaired";
        if (found.is_half_restored) retired = "has only a part of the archive, because its restore was interrupted";
        if (found.is_outdated) retired = "is an outdated copy";
        if (found.is_removed) retired = "is the file of a removed member";
    }
};

/// What the roster in a file says.
struct saved_roster {
    std::set<node_id> members, removed;
    std::map<std::string, std::map<node_id, std::uint64_t>> stays; // by space and holder
    std::map<std::string, dunlin::sharding::shard_records> sharded;

    explicit saved_roster(lone_node& node) {
        using namespace dunlin;
        node_id n;
        for (auto const& [key, is] : rows_in<removed_entry>(node, "dunlin", [](auto const&) { return true; }))
            if (read_hex(key, n)) removed.insert(n);
        for (auto const& [key, is] :
             rows_in<roster_entry>(node, "dunlin", [](auto const& e) { return bool(e.member); }))
            if (is && read_hex(key, n) && !removed.contains(n)) members.insert(n);
        auto const stay_in = [](holder_entry const& e) {
            return std::pair(std::string(e.space.value()), e.stay.value());
        };
        for (auto const& [key, held] : rows_in<holder_entry>(node, "dunlin", stay_in))
            if (!held.first.empty() && read_hex(key.substr(0, 2 * sizeof n), n)) stays[held.first][n] = held.second;
        sharded =
            sharding::by_sharded_space(rows_in<sharding::shards_entry>(node, "dunlin", sharding::shard_record::in));
    }

    /// For a file without its identity.
    std::optional<node_id> only_node() const {
        auto all = members;
        for (auto const& [name, records] : sharded)
            for (auto const& [n, record] : records.of_nodes) all.insert(n);
        return all.size() == 1 ? std::optional(*all.begin()) : std::nullopt;
    }
};

/// The record of a node may be older than its file, so the mark in the shard must agree (shard_records.hpp). A restored
/// node has no record yet.
bool is_whole_shard(lone_node& node, node_id const& id, saved_roster const& roster, std::string const& space,
                    bool is_in_record) {
    auto const own_mark = [&](dunlin::sharding::whole_copies const& e) {
        auto const mark = e.stays.find(dunlin::hex_of(id));
        return mark ? std::optional<std::uint64_t>(mark->value()) : std::nullopt;
    };
    auto const mark = rows_in<dunlin::sharding::whole_copies>(node, space, own_mark)["copies"];
    auto const stays = roster.stays.find(space);
    bool const has_stay = stays != roster.stays.end() && stays->second.contains(id);
    return mark == dunlin::sharding::restored_stay || (is_in_record && has_stay && mark == stays->second.at(id));
}

class file_reader {
    std::string const path_, only_;
    file_purpose const purpose_;
    std::unique_ptr<checked_copy> result_; // the newest file, which gets the changes of the others
    std::optional<lone_node> node_;        // on result_
    std::optional<saved_roster> roster_;   // of result_
    std::set<std::string> closed_;         // the spaces that were closed in it
    // Of all files so far:
    std::set<node_id> ids_;
    std::set<std::string> filled_, unfilled_;
    std::set<std::pair<std::string, std::uint32_t>> whole_; // each shard, and the count of its sharded space
    bool lacks_identity_ = false;
    milliseconds written_{};
    std::vector<std::string> warnings_;

    void note_gap(bool is_error, std::string const& what, std::string const& advice) {
        if (is_error) throw std::runtime_error(what + ". " + advice);
        warnings_.push_back(what);
    }

    void note_content(checked_copy const& file, lone_node& node, saved_roster const& roster) {
        written_ = std::max(written_, file.written);
        filled_.insert(file.filled.begin(), file.filled.end());
        unfilled_.insert(file.unfilled.begin(), file.unfilled.end());
        // A node that never had links keeps no records. It has all shards, and makes each when it is first used.
        for (auto const& [name, records] : roster.sharded)
            if (roster.members.size() <= 1 && records.of_nodes.empty() && records.common.shards.empty())
                for (std::uint32_t k = 0; k < records.common.count; ++k)
                    whole_.emplace(dunlin::sharding::space_of_shard(name, k), records.common.count);
        auto const id = file.id ? file.id : roster.only_node();
        if (!id) return void(lacks_identity_ = true);
        ids_.insert(*id);
        for (auto const& [name, records] : roster.sharded) {
            auto const& own = records.of(*id);
            auto const count = own.count ? own.count : records.definition().count;
            for (std::uint32_t k = 0; k < count; ++k) {
                auto const space = dunlin::sharding::space_of_shard(name, k);
                if (node->body()->spaces.holds(space) &&
                    is_whole_shard(node, *id, roster, space, own.shards.contains(k)))
                    whole_.emplace(space, count);
            }
        }
    }

    void begin_with(std::unique_ptr<checked_copy> file) {
        if (!file->retired.empty())
            note_gap(purpose_ == file_purpose::backup, "'" + file->path + "' " + file->retired,
                     "Back up another member; `dunlin export` can still read this file");
        result_ = std::move(file);
        auto& node = node_.emplace(result_->database, dunlin::machine_clock().wall_now());
        closed_ = hold_still(node);
        note_content(*result_, node, roster_.emplace(node));
    }

    void merge(checked_copy const& file, lone_node& target, saved_roster const& known) {
        if (file.id && known.removed.contains(*file.id))
            return warnings_.push_back("'" + file.path + "' is the file of a removed member, so it was left out");
        lone_node source(file.database, target);
        hold_still(source);
        saved_roster const roster(source);
        auto const both = "'" + file.path + "' and '" + result_->path + "'";
        auto const is_known = [&](node_id const& n) { return known.members.contains(n); };
        if (!roster.members.empty() && !known.members.empty() &&
            (file.cluster != result_->cluster || (!file.cluster && std::ranges::none_of(roster.members, is_known))))
            throw std::runtime_error(both + " belong to different clusters. Name one of the files");
        note_content(file, source, roster);
        if (auto const space = merge_into(target, source))
            throw std::runtime_error(both + " cannot be merged in the space '" + *space +
                                     "'. Start the program and repeat the command, or name one of the files");
        source.require_sound();
        roster_.emplace(target);
    }

    /// A space that was never written is taken only if it is complete.
    dunlin::backup_contents provided_shards(saved_roster const& roster) {
        dunlin::backup_contents all;
        for (auto const& [name, records] : roster.sharded) {
            dunlin::backup_shards shards{records.definition().count, {}};
            for (std::uint32_t k = 0; k < shards.count; ++k)
                if (whole_.contains({dunlin::sharding::space_of_shard(name, k), shards.count})) shards.whole.insert(k);
            auto const missing = shards.count - shards.whole.size();
            if (!shards.count || records.common.is_dropped || (missing && !records.has_data())) continue;
            all[name] = shards;
            if (!only_.empty() && name != only_) continue;
            bool const needs_all = purpose_ != file_purpose::check;
            if (missing && lacks_identity_)
                note_gap(needs_all,
                         "it is not known which shards of '" + name + "' are complete in '" + path_ +
                             "', because an .identity file is missing",
                         "Put the .identity file of each data file beside it");
            else if (missing)
                note_gap(needs_all,
                         "'" + path_ + "' lacks " + std::to_string(missing) + " of the " +
                             std::to_string(shards.count) + " shards of '" + name + "'",
                         purpose_ != file_purpose::backup && only_.empty()
                             ? "Name a running member or a folder with the files of enough members, or add --space main"
                             : "Name a running member, or a folder with the files of enough members "
                               "(docs/operating/tool.md)");
            if (records.common.is_restoring)
                note_gap(needs_all, "the restore of '" + name + "' has not ended, so objects are missing",
                         "Start the cluster, and see `dunlin health`");
            if (records.common.is_misplaced)
                warnings_.push_back("a node may have objects of '" + name +
                                    "' outside of their shards, which the copy lacks; run `dunlin shards adopt`");
        }
        return all;
    }

    void note_other_members(saved_roster const& roster, dunlin::backup_head const& head, lone_node& node) {
        std::map<std::string, std::set<node_id>> others{{"main", {}}}; // the holders whose files were not read
        for (auto const& n : roster.members) {
            if (ids_.contains(n)) continue;
            others["main"].insert(n);
            for (auto const& [space, stays] : roster.stays)
                if (stays.contains(n) && !space.starts_with("dunlin")) others[space].insert(n);
        }
        dunlin::backup_gaps gaps;
        std::set<node_id> unread;
        for (auto const& [space, holders] : others) {
            auto const name = provided_as(space, head, true);
            if (!name || (!only_.empty() && name != only_)) continue;
            if (unfilled_.contains(space) && !filled_.contains(space))
                note_gap(purpose_ == file_purpose::backup,
                         "'" + path_ + "' has never caught up with its cluster in the space '" + space + "'",
                         "Back up another member. If there is no other, start this one once without DUNLIN_JOIN");
            if (auto const shard = dunlin::read_shard_name(space);
                shard && !head.sharded.contains(shard->first) && roster.sharded.contains(shard->first))
                continue; // it was never written
            if (!node->body()->spaces.holds(space))
                gaps.add_unheld(space);
            else
                unread.insert(holders.begin(), holders.end());
        }
        std::string names;
        for (auto const& n : unread) names += (names.empty() ? "" : ", ") + dunlin::hex_of(n).substr(0, 8);
        if (!names.empty()) warnings_.push_back("other members may have changes that '" + path_ + "' lacks: " + names);
        std::ranges::copy(gaps.warnings(), std::back_inserter(warnings_));
    }

public:
    file_reader(std::string path, file_purpose purpose, std::string only)
        : path_(std::move(path)), only_(std::move(only)), purpose_(purpose) {}

    /// Returns the warnings.
    std::vector<std::string> run(piece_taker const& take, part_ender const& ended) {
        auto all = std::filesystem::is_directory(path_) ? files_of_workers(path_) : std::vector{path_};
        std::map<std::string, std::chrono::nanoseconds> times;
        for (auto const& file : all) times[file] = last_write(file).first;
        std::ranges::sort(all, std::greater(), [&](std::string const& file) { return times.at(file); });
        for (auto const& file : all) {
            auto copy = std::make_unique<checked_copy>(file);
            if (!copy->retired.empty() && (node_ || file != all.back()))
                warnings_.push_back("'" + file + "' " + copy->retired + ", so it was left out");
            else if (node_)
                merge(*copy, *node_, roster_.value());
            else
                begin_with(std::move(copy));
        }
        if (purpose_ == file_purpose::backup && std::ranges::any_of(all, has_older_format))
            warnings_.push_back(
                "'" + path_ +
                "' has data of an earlier release, which cannot restore this backup. "
                "For a rollback, make one with the program `dunlin` of that release before the upgrade");
        dunlin::backup_head head{0, std::min(written_, dunlin::machine_clock().wall_now()),
                                 provided_shards(roster_.value())};
        note_other_members(roster_.value(), head, node_.value());
        finish_merge(node_.value(), closed_);
        head.bytes = std::filesystem::file_size(result_->database);
        read_in_pieces(result_->database, [&](dunlin::bytes_view piece) { take(piece, head); });
        node_.reset();
        result_.reset();
        ended(head);
        return warnings_;
    }
};
} // namespace

bool has_data_files(std::string const& path) {
    constexpr std::string_view of_sqlite = "SQLite format 3";
    std::error_code ignored;
    if (path == "-") return false;
    if (!std::filesystem::is_regular_file(path, ignored)) return std::filesystem::is_directory(path, ignored);
    std::string begins(of_sqlite.size(), '\0');
    std::ifstream(path, std::ios::binary).read(begins.data(), std::ssize(begins));
    // The beginning of a data file may be damaged.
    return begins == of_sqlite || (!dunlin::is_backup(path) && std::filesystem::exists(dunlin::identity_file(path)));
}

part_reader part_of_files(std::string path, file_purpose purpose, std::string only,
                          std::vector<std::string>* warnings) {
    return [path = std::move(path), purpose, only = std::move(only), warnings](piece_taker const& take,
                                                                               part_ender const& ended) {
        report_warnings(file_reader(path, purpose, only).run(take, ended), warnings);
    };
}

} // namespace cli
