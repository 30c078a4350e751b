#include "parts.hpp"
#include "merge.hpp"
#include <boost/json.hpp>
#include <dunlin/lib/backup/backup_gaps.hpp>
#include <dunlin/lib/node/membership/shard_catalog.hpp>
#include <dunlin/lib/shards/placement.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/system.hpp>
#include <fstream>
#include <iostream>
#include <list>
#include <span>
#include <unistd.h>

namespace cli {

namespace {
namespace json = boost::json;
using dunlin::backup_contents;
using dunlin::backup_head;

/// Which shards the parts so far provide.
class shard_cover {
    backup_contents all_;
    std::string only_;

    bool is_needed(std::string const& name) const { return only_.empty() || name == only_; }

public:
    explicit shard_cover(std::string only) : only_(std::move(only)) {}

    /// Takes the shards out of `part` that an earlier one provides, and adds the sharded spaces that it does not name.
    void add(backup_contents& part) {
        for (auto& [name, shards] : part) {
            auto& known = all_.try_emplace(name, dunlin::backup_shards{shards.count, {}}).first->second;
            std::erase_if(shards.whole,
                          [&](auto k) { return shards.count != known.count || !known.whole.insert(k).second; });
        }
        for (auto const& [name, shards] : all_) part[name].count = shards.count;
    }
    /// How many of these shards are still missing.
    std::size_t gain_of(backup_contents const& offered) const {
        std::size_t gain = 0;
        for (auto const& [name, shards] : offered)
            if (auto const known = all_.find(name); known != all_.end() && is_needed(name))
                for (auto const k : shards.whole) gain += !known->second.whole.contains(k);
        return gain;
    }
    /// Empty if no shard is missing.
    std::string gap() const {
        for (auto const& [name, shards] : all_)
            if (shards.whole.size() < shards.count && is_needed(name))
                return std::to_string(shards.count - shards.whole.size()) + " of the " + std::to_string(shards.count) +
                       " shards of '" + name + "'";
        return {};
    }
};

dunlin::backup_shards shards_in(json::value const& v, char const* list) {
    dunlin::backup_shards found{v.at("count").is_null() ? 0 : v.at("count").to_number<std::uint32_t>(), {}};
    for (auto const& k : v.at(list).as_array()) found.whole.insert(k.to_number<std::uint32_t>());
    return found;
}

using sharded_records = std::map<std::string, dunlin::sharding::shard_records>;

/// A record lacks the empty fields that its node does not declare.
dunlin::sharding::shard_record record_in(json::object const& fields) {
    auto const number = [&](char const* name) {
        auto const* const found = fields.if_contains(name);
        return found && found->is_number() ? found->to_number<std::int64_t>() : 0;
    };
    auto const is_set = [&](char const* name) { return fields.contains(name) && fields.at(name) == true; };
    dunlin::sharding::shard_record r{.count = std::uint32_t(number("count")),
                                     .copies = std::uint32_t(number("copies")),
                                     .since_ms = number("since_ms"),
                                     .is_written = is_set("written"),
                                     .is_dropped = is_set("dropped"),
                                     .is_misplaced = is_set("misplaced"),
                                     .is_restoring = is_set("restoring")};
    if (auto const* const shards = fields.if_contains("shards"))
        for (auto const& k : shards->as_array()) r.shards.insert(k.to_number<std::uint32_t>());
    return r;
}

/// Each member has the records, even if its program names no sharded space.
sharded_records ask_for_records(connection& node) {
    std::map<std::string, dunlin::sharding::shard_record> all;
    for (std::string after;;) {
        auto const answer = node.ask({"keys", "dunlin", "dunlin.shards", "", after, "objects"});
        if (answer.failed && answer.text.starts_with("dunlin.node.unknown_type")) return {};
        if (answer.failed) throw std::runtime_error(node.address() + ": " + answer.text);
        auto const page = json::parse(answer.text);
        for (std::size_t k = 0; k < page.at("keys").as_array().size(); ++k) {
            after = plain_text(page.at("keys").at(k));
            all[after] = record_in(page.at("objects").at(k).as_object());
        }
        if (page.at("more") == false) return dunlin::sharding::by_sharded_space(std::move(all));
    }
}

backup_contents shards_of_node(sharded_records const& all, std::string const& id) {
    backup_contents held;
    if (dunlin::node_id n; dunlin::read_hex(id, n))
        for (auto const& [name, records] : all) held[name] = {records.of(n).count, records.of(n).shards};
    return held;
}

/// A snapshot that a node holds for us (lib/tool/tool_backup.hpp).
struct offered_part {
    std::string id;
    backup_head head;
    std::map<std::string, std::set<std::string>> unreached; // node ids, by space
    std::vector<std::string> unheld;
    bool is_disk_full = false;
    std::uint64_t position = 0; // of its last commit
    std::string file;           // has its bytes if they were fetched ahead
};

/// `away` has the ids of the members for which the node need not wait.
offered_part ask_for_part(connection& node, std::string const& away = {}) {
    auto const made = node.json({"backup", away});
    offered_part part;
    part.id = plain_text(made.at("id"));
    part.head.bytes = made.at("bytes").to_number<std::uint64_t>();
    part.head.made = std::chrono::milliseconds(made.at("time").to_number<std::int64_t>());
    for (auto const& [name, shards] : made.at("sharded").as_object())
        part.head.sharded[name] = shards_in(shards, "whole");
    part.is_disk_full = made.at("full") == true;
    part.position = made.at("position").to_number<std::uint64_t>();
    for (auto const& [space, ids] : made.at("unreached").as_object())
        for (auto const& id : ids.as_array()) part.unreached[space].insert(plain_text(id));
    for (auto const& space : made.at("unheld").as_array()) part.unheld.push_back(plain_text(space));
    return part;
}

std::string fetch_piece(connection& node, offered_part const& part, std::uint64_t offset) {
    auto piece = node.text({"backup", part.id, std::to_string(offset)});
    if (piece.empty()) throw std::runtime_error(node.address() + ": the node has sent less than it had announced");
    return piece;
}

void fetch_pieces(connection& node, offered_part const& part, piece_taker const& take) {
    if (!part.file.empty()) return read_in_pieces(part.file, [&](dunlin::bytes_view piece) { take(piece, part.head); });
    for (std::uint64_t got = 0; got < part.head.bytes;) {
        auto const piece = fetch_piece(node, part, got);
        take(piece, part.head);
        got += piece.size();
    }
}

/// The nodes take turns, because each gives a part up that is not fetched for a minute.
void fetch_ahead(std::vector<std::pair<connection*, offered_part>>& all, private_folder const& folder) {
    std::vector<std::ofstream> files;
    files.reserve(all.size());
    for (auto& [node, part] : all)
        files.emplace_back(part.file = folder.file(std::to_string(files.size()).c_str()), std::ios::binary);
    progress shown;
    for (bool goes_on = true; std::exchange(goes_on, false);)
        for (std::size_t k = 0; k < all.size(); ++k) {
            shown.show("copying the data files");
            if (!files[k].flush()) throw std::runtime_error("there is no room for the parts of the backup in TMPDIR");
            if (auto const got = std::uint64_t(files[k].tellp()); got < all[k].second.head.bytes) {
                files[k] << fetch_piece(*all[k].first, all[k].second, got);
                goes_on = true;
            }
        }
}

/// Calls `use` with a private copy of the part, which was checked.
void with_copy_of(connection& node, offered_part const& part, std::function<void(std::string const&)> const& use) {
    each_copy(
        [&](piece_taker const& take, part_ender const& ended) { fetch_pieces(node, part, take), ended(part.head); },
        [&](std::string const& database, backup_head const&) {
            progress shown;
            auto const damage = dunlin::check_database(database, [&] { shown.show("checking the copy"); }).damage;
            if (!damage.empty())
                throw std::runtime_error(node.address() + ": the data file is damaged (" + damage +
                                         "); repair this node");
            use(database);
        });
}

class cluster_reader {
    connection first_;
    key_source const key_;
    std::string const only_;
    std::vector<std::string> const workers_;
    shard_cover cover_{only_};
    std::set<std::string> left_out_;   // sharded spaces without data
    std::map<std::string, int> tries_; // by node id
    std::string problem_;              // of the last member that could not be asked
    std::set<std::string> away_;       // the members that the first node does not reach
    std::string known_away_;           // the same before a pause, as the node has said it
    dunlin::backup_gaps gaps_;
    std::vector<std::string> warnings_;

    /// A shard must have caught up with each of its holders that the first node reaches.
    void leave_stale_shards(connection const& node, offered_part& part) {
        for (auto& [name, shards] : part.head.sharded)
            for (auto const k : std::set(shards.whole)) {
                if (std::ranges::includes(away_, part.unreached[dunlin::sharding::space_of_shard(name, k)])) continue;
                shards.whole.erase(k);
                problem_ = ". " + node.address() + " does not reach the other holders of its shards";
            }
    }

    void note_gaps(connection const& node, offered_part const& part) {
        bool const is_first = &node == &first_;
        if (part.is_disk_full)
            warnings_.push_back("the disk of " + node.address() + " is full, so the copy has only what it could save");
        auto const needed_as = [&](std::string const& space) {
            auto const shard = dunlin::read_shard_name(space);
            auto const name = provided_as(space, part.head, is_first);
            return (shard && left_out_.contains(shard->first)) || (!only_.empty() && name != only_) ? std::nullopt
                                                                                                    : name;
        };
        for (auto const& [space, ids] : part.unreached)
            if (auto const name = needed_as(space))
                for (auto const& id : ids) gaps_.add_unreached(*name, id);
        for (auto const& space : part.unheld)
            if (needed_as(space) && !part.head.sharded.contains(space)) gaps_.add_unheld(space);
    }

    /// The ordinary spaces that are needed, and that the part lacks.
    std::set<std::string> missing_spaces(offered_part const& part) const {
        std::set<std::string> all;
        for (auto const& space : part.unheld) {
            auto const shard = dunlin::read_shard_name(space);
            auto const& name = shard ? shard->first : space;
            if (!part.head.sharded.contains(name) && !left_out_.contains(name) && (only_.empty() || space == only_))
                all.insert(space);
        }
        return all;
    }

    /// Erases the spaces that the part has. Returns true if there were any.
    static bool erase_held(std::set<std::string>& spaces, offered_part const& part) {
        std::set const unheld(part.unheld.begin(), part.unheld.end());
        return std::erase_if(spaces, [&](std::string const& space) { return !unheld.contains(space); }) > 0;
    }

    /// The other workers of the folder, and then the members that the first node reaches.
    std::vector<std::string> other_addresses() {
        auto all = workers_;
        auto const status = first_.json({"status", "quick"});
        for (auto const& n : status.at("roster").as_array()) {
            auto const address = plain_text(n.at("address"));
            if (n.at("member") == true && n.at("node") != status.at("node") && !address.empty() &&
                !away_.contains(plain_text(n.at("node"))) && std::ranges::find(all, address) == all.end())
                all.push_back(address);
        }
        return all;
    }

    /// Adds parts until they have the ordinary spaces that the first one lacks.
    void ask_for_spaces(std::vector<std::pair<connection*, offered_part>>& all, std::list<connection>& others) {
        auto missing = missing_spaces(all.front().second);
        for (auto const& one : all) erase_held(missing, one.second);
        for (auto const& address : missing.empty() ? std::vector<std::string>() : other_addresses()) {
            if (missing.empty()) break;
            if (std::ranges::count(others, address, &connection::address)) continue;
            try {
                auto& other = others.emplace_back(address, key_);
                if (auto part = ask_for_part(other, known_away_); erase_held(missing, part))
                    all.emplace_back(&other, std::move(part));
                else
                    others.pop_back();
            } catch (std::runtime_error const& e) { warnings_.emplace_back(e.what()); }
        }
    }

    /// A space stays in `unheld`, and causes a warning, unless it was merged.
    void add_spaces_of(connection& node, offered_part& part, lone_node& target, offered_part& first) {
        auto wanted = missing_spaces(first);
        for (auto const& space : part.unheld) wanted.erase(space);
        if (wanted.empty()) return;
        with_copy_of(node, part, [&](std::string const& database) {
            lone_node source(database, target);
            hold_still(source);
            if (auto const space = merge_into(target, source, wanted))
                throw std::runtime_error(node.address() + ": the space '" + *space + "' cannot be copied; try again");
            source.require_sound();
            std::erase_if(wanted, [&](std::string const& space) { return !source->body()->spaces.holds(space); });
            std::erase_if(first.unheld, [&](std::string const& space) { return wanted.contains(space); });
            for (auto const& space : wanted) first.unreached[space] = part.unreached[space];
        });
    }

    /// Gives the file of the first part the ordinary spaces that only the other parts have.
    void merge_spaces(std::vector<std::pair<connection*, offered_part>>& all) {
        auto& first = all.front().second;
        with_copy_of(first_, first, [&](std::string const& database) {
            lone_node target(database, dunlin::machine_clock().wall_now());
            auto const closed = hold_still(target);
            for (auto& [node, part] : std::span(all).subspan(1)) add_spaces_of(*node, part, target, first);
            finish_merge(target, closed);
            first.head.bytes = std::filesystem::file_size(database);
            std::filesystem::copy_file(database, first.file, std::filesystem::copy_options::overwrite_existing);
        });
    }

    bool fetch(connection& node, offered_part& part, piece_taker const& take, part_ender const& ended) {
        auto& head = part.head;
        std::erase_if(head.sharded, [&](auto const& one) { return left_out_.contains(one.first); });
        cover_.add(head.sharded);
        fetch_pieces(node, part, take);
        note_gaps(node, part);
        return ended(head);
    }

    /// A space that was never written is taken only if that needs no further part.
    void choose_spaces(offered_part const& first) {
        backup_contents named;
        for (auto const& [name, records] : ask_for_records(first_)) {
            auto const count = records.definition().count;
            auto const own = first.head.sharded.find(name);
            bool const is_complete = own != first.head.sharded.end() && count && own->second.whole.size() == count;
            if (records.has_data() || (is_complete && !records.common.is_dropped))
                named[name].count = count;
            else
                left_out_.insert(name);
            auto const is_stray = [&, &of = name](std::string const& space) {
                auto const shard = dunlin::read_shard_name(space);
                return space == of || (shard && shard->first == of && shard->second >= count);
            };
            if (records.has_data() && only_.empty() && records.common.is_restoring)
                throw std::runtime_error("the restore of '" + name +
                                         "' has not ended, so the copy would lack objects; see `dunlin health`");
            if (records.has_data() && only_.empty() &&
                (records.common.is_misplaced || std::ranges::any_of(first.unheld, is_stray)))
                warnings_.push_back("a node may have objects of '" + name +
                                    "' outside of their shards, which the copy lacks; run `dunlin shards adopt`");
        }
        cover_.add(named);
    }

    /// The address of the member that has most of the missing shards. One may be asked twice, because shards move.
    std::string next_member() {
        constexpr int tries_max = 2;
        auto const status = first_.json({"status", "quick"});
        auto const records = ask_for_records(first_);
        std::string best, address;
        std::pair<bool, std::size_t> most{false, 0};
        for (auto const& n : status.at("roster").as_array()) {
            auto const id = plain_text(n.at("node"));
            auto const gain = cover_.gain_of(shards_of_node(records, id));
            std::pair const worth{!tries_[id], gain};
            if (!gain || tries_[id] == tries_max || worth <= most) continue;
            most = worth;
            best = id;
            address = n.at("node") == status.at("node") ? first_.address() : plain_text(n.at("address"));
        }
        if (best.empty())
            throw std::runtime_error("no member that answers has " + cover_.gap() + "; see `dunlin shards`" + problem_);
        ++tries_[best];
        return address;
    }

    /// Nothing if the member adds no shards.
    std::optional<offered_part> ask_other(connection& other) {
        offered_part part;
        try {
            part = ask_for_part(other, known_away_);
        } catch (std::runtime_error const& e) {
            problem_ = std::string(". ") + e.what();
            return std::nullopt;
        }
        leave_stale_shards(other, part);
        return cover_.gain_of(part.head.sharded) ? std::optional(part) : std::nullopt;
    }

    /// With transactions, all parts begin during one pause, so that each of these is in the backup whole or not at all.
    void fetch_together(offered_part const& first, bool is_paused, piece_taker const& take, part_ender const& ended) {
        std::vector all{std::pair(&first_, first)};
        std::list<connection> others;
        auto const before = cover_;
        auto const cover = [&](backup_contents shards) {
            std::erase_if(shards, [&](auto const& one) { return left_out_.contains(one.first); });
            cover_.add(shards);
        };
        for (cover(first.head.sharded); !cover_.gap().empty();)
            if (auto const part = ask_other(others.emplace_back(next_member(), key_)))
                cover(all.emplace_back(&others.back(), *part).second.head.sharded);
        auto const with_shards = all.size();
        ask_for_spaces(all, others);
        if (is_paused) first_.ask({"pause", "end"});
        cover_ = before;
        auto const is_apart = [&](auto const& one) { return !first.position || one.second.position != first.position; };
        if (is_paused && std::ranges::any_of(all, is_apart))
            warnings_.emplace_back("the commits could not be paused for long enough, so the copy may have only a part "
                                   "of some transactions; make it again");
        private_folder const folder;
        if (all.size() > 1) fetch_ahead(all, folder);
        if (all.size() > 1 && !missing_spaces(first).empty()) merge_spaces(all);
        for (auto& [node, part] : std::span(all).first(with_shards))
            if (!fetch(*node, part, take, ended)) break;
    }

    void fetch_in_turn(offered_part& first, piece_taker const& take, part_ender const& ended) {
        for (bool goes_on = fetch(first_, first, take, ended); goes_on && !cover_.gap().empty();) {
            connection other(next_member(), key_);
            if (auto part = ask_other(other)) goes_on = fetch(other, *part, take, ended);
        }
    }

public:
    cluster_reader(std::string const& address, key_source const& key, std::string only,
                   std::vector<std::string> workers)
        : first_(address, key), key_(key), only_(std::move(only)), workers_(std::move(workers)) {}

    /// Returns the warnings.
    std::vector<std::string> run(piece_taker const& take, part_ender const& ended) {
        auto const* const how = ask_for_records(first_).empty() ? "gather" : "begin";
        if (first_.ask({"pause", "ask"}).text == "true")
            if (auto const away = first_.ask({"away"}); !away.failed) known_away_ = away.text;
        bool const is_paused = first_.ask({"pause", how}).text == "true";
        auto part = ask_for_part(first_, known_away_);
        away_ = part.unreached["main"];
        leave_stale_shards(first_, part);
        choose_spaces(part);
        if (is_paused || !missing_spaces(part).empty())
            fetch_together(part, is_paused, take, ended);
        else
            fetch_in_turn(part, take, ended);
        std::ranges::copy(gaps_.warnings(), std::back_inserter(warnings_));
        return warnings_;
    }
};

/// A command may read its backup several times, so the copy stays until the program ends.
std::string const& copy_of_input() {
    static private_folder const folder;
    static std::string const path = [] {
        if (::isatty(STDIN_FILENO))
            throw wrong_arguments{"standard input is a terminal. Pipe the backup into this command, or name its file"};
        auto to = folder.file("input");
        std::ofstream out(to, std::ios::binary);
        std::string piece(1 << 20, '\0');
        for (progress shown;;) {
            shown.show("reading standard input");
            auto const got = ::read(STDIN_FILENO, piece.data(), piece.size());
            if (got == 0) return to;
            if (got < 0 ? errno == EINTR : bool(out.write(piece.data(), got).flush())) continue;
            throw std::runtime_error("standard input cannot be copied to '" + to +
                                     "': " + std::generic_category().message(errno));
        }
    }();
    return path;
}

/// Errors name standard input, and not its copy.
void read_backup_or_input(std::string const& path, piece_taker const& take, part_ender const& ended) {
    if (path != "-") return void(dunlin::read_backup(path, take, ended));
    try {
        dunlin::read_backup(copy_of_input(), take, ended);
    } catch (boost::system::system_error const& e) {
        auto const subject = dunlin::subject_of(e), copy = "'" + dunlin::printable(copy_of_input()) + "'";
        if (!subject.starts_with(copy)) throw;
        throw boost::system::system_error(dunlin::reworded(e.code(), "standard input" + subject.substr(copy.size())));
    }
}
} // namespace

part_reader parts_of_backup(std::string path, std::string only) {
    return [path = std::move(path), only = std::move(only)](piece_taker const& take, part_ender const& ended) {
        shard_cover cover(only);
        bool goes_on = true;
        read_backup_or_input(path, take, [&](backup_head head) {
            cover.add(head.sharded);
            return goes_on = ended(head);
        });
        if (goes_on && !cover.gap().empty())
            throw std::runtime_error("'" + path + "' lacks " + cover.gap() +
                                     "; only `dunlin backup` gathers them from all members");
    };
}

part_reader parts_of_cluster(std::string address, key_source key, std::string only, std::vector<std::string>* warnings,
                             std::vector<std::string> workers) {
    return [workers = std::move(workers), address = std::move(address), key = std::move(key), only = std::move(only),
            warnings](piece_taker const& take, part_ender const& ended) {
        report_warnings(cluster_reader(address, key, only, workers).run(take, ended), warnings);
    };
}

part_reader part_of_node(std::string address, key_source key) {
    return [address = std::move(address), key = std::move(key)](piece_taker const& take, part_ender const& ended) {
        connection node(address, key);
        auto const part = ask_for_part(node);
        fetch_pieces(node, part, take);
        ended(part.head);
    };
}

void report_warnings(std::vector<std::string> const& all, std::vector<std::string>* kept) {
    for (auto const& text : all) std::cerr << "dunlin: warning: " << shown_text(text) << "\n";
    if (kept) *kept = all;
}

std::optional<std::string> provided_as(std::string const& space, backup_head const& part, bool is_first) {
    auto const mark = space.rfind('#');
    auto const sharded = mark == space.npos ? part.sharded.end() : part.sharded.find(space.substr(0, mark));
    if (sharded == part.sharded.end()) return is_first ? std::optional(space) : std::nullopt;
    auto const number = std::uint32_t(std::strtoul(space.c_str() + mark + 1, nullptr, 10));
    return sharded->second.whole.contains(number) ? std::optional(sharded->first) : std::nullopt;
}

} // namespace cli
