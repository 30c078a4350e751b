#include "archive_source.hpp"
#include "copy.hpp"
#include "table/dates.hpp"
#include <dunlin/lib/archive/restore.hpp>
#include <dunlin/net/system.hpp>
#include <iostream>
#include <regex>
#include <thread>

namespace cli {

namespace {
namespace archiving = dunlin::archiving;
using std::chrono::milliseconds;

archive_findings findings;

std::vector<dunlin::cluster_key> archive_keys(call const& c) {
    auto const* const named = std::getenv("DUNLIN_ARCHIVE_KEY_FILE");
    auto const file = c.option("--archive-key-file", named ? named : "");
    if (file.empty())
        throw wrong_arguments{
            "an archive needs its key; name the file with --archive-key-file or DUNLIN_ARCHIVE_KEY_FILE"};
    return dunlin::cluster_key::read_all(file);
}

archiving::bucket_address address_of(std::string const& url) {
    try {
        return archiving::bucket_address::read(url);
    } catch (boost::system::system_error const& e) {
        throw wrong_arguments{"the address of the archive " + dunlin::subject_of(e)};
    }
}

class restored_archive {
public:
    private_folder const folder;
    std::string file;
    dunlin::backup_head head;

    restored_archive(call const& c, std::string const& url) : address_(address_of(url)), keys_(archive_keys(c)) {
        auto const now = dunlin::machine_clock().wall_now();
        if (c.has("--at")) order_.at = read_time(c.option("--at"), now);
        if (c.has("--at") && order_.at > now + std::chrono::minutes(1))
            throw wrong_arguments{"--at '" + c.option("--at") + "' is in the future; it is now " +
                                  dunlin::time_text(now)};
        order_.skips_damage = c.has("--skip-damaged");
        for (bool is_done = false; !is_done;) try {
                restore(std::min(order_.at, now));
                is_done = true;
            } catch (archiving::failure const& e) {
                auto const text = "the archive '" + url + "': " + e.what();
                bool const is_damage = e.is != archiving::failure::cause::other;
                if (!is_damage || !order_.skips_damage)
                    throw std::runtime_error(text + (is_damage ? ". With --skip-damaged, the rest is restored" : ""));
                if (base_mark_ >= order_.below_mark) throw std::runtime_error(text + ", and no other base is whole");
                report_warnings({text + ", so an older base is tried"}, nullptr);
                findings.warnings.push_back(text);
                order_.below_mark = base_mark_;
            }
    }

private:
    archiving::bucket_address const address_;
    std::vector<dunlin::cluster_key> const keys_;
    archiving::restore_order order_;
    std::uint64_t base_mark_ = 0;

    /// The clock of the node stands still, so that nothing expires.
    void restore(milliseconds moment) {
        file = folder.file(std::to_string(order_.below_mark).c_str());
        lone_node node(file, moment);
        auto& context = node->body()->context;
        dunlin::machine_clock const time;
        archiving::archive_files files(context.tasks, time, context.seams.chance,
                                       archiving::open_bucket(address_, time), [this] { return keys_; });
        order_.on_progress = [&](std::string const& what, double done) { node.show(what, done); };
        order_.on_base = [this](archiving::manifest_name const& base) { base_mark_ = base.mark; };
        auto const report = node.finish(archiving::restore(node->body()->parts, context.tasks, files, order_));
        if (!report) throw archiving::failure("it has no base, so there is nothing to restore; check the address");
        std::optional<archiving::mark> newest; // a failed start leaves a mark, but no base
        try {
            newest = node.finish(files.newest_mark());
        } catch (archiving::failure const& e) {
            if (!order_.skips_damage) throw archiving::failure(e.what(), archiving::failure::cause::damaged_log);
            findings.warnings.push_back(std::string(e.what()) + ", so the new cluster needs a new archive");
            report_warnings({findings.warnings.back()}, nullptr);
        }
        node->body()->spaces.note_restored(report->named);
        node.require_sound();
        for (auto const& name : report->closed) node.await([&](auto done) { node->space(name).close(done); });
        node.await([&](auto done) { node->stop(done); });
        if (std::filesystem::exists(file + "-wal"))
            throw std::runtime_error("the restored file cannot be closed; make room in TMPDIR");
        head = {std::filesystem::file_size(file), order_.at == milliseconds::max() ? report->last_change : moment,
                report->sharded};
        report_warnings(report->warnings, nullptr);
        if (order_.at != milliseconds::max() && moment > report->last_change + std::chrono::seconds(1))
            std::cerr << "dunlin: up to that time, the last change in the archive is from "
                      << dunlin::time_text(report->last_change) << "\n";
        findings.last_change = report->last_change;
        findings.earliest = report->earliest;
        findings.generation = newest ? newest->generation : report->newest_generation;
        std::ranges::copy(report->warnings, std::back_inserter(findings.warnings));
        if (report->left_out)
            std::cerr << "dunlin: " << report->left_out
                      << " changes were left out, because they follow changes that the archive lacks at that time. "
                         "That is usual for the last second before a crash, and no damage\n";
    }
};
} // namespace

bool is_archive(std::string const& word) { return archiving::bucket_address::is_url(word); }

archive_findings const& found_in_archive() { return findings; }

void require_archive_for_its_options(call const& c, std::string const& source) {
    for (auto const* const option : {"--at", "--skip-damaged"})
        if (c.has(option) && !is_archive(source))
            throw wrong_arguments{std::string(option) +
                                  " needs an archive, such as s3://bucket/prefix or file:///folder"};
}

part_reader parts_of_source(call const& c, std::string const& source, std::string only) {
    require_archive_for_its_options(c, source);
    if (!is_archive(source)) return parts_of_backup(source, std::move(only));
    static restored_archive const restored(c, source);
    return [](piece_taker const& take, part_ender const& ended) {
        read_in_pieces(restored.file, [&](dunlin::bytes_view piece) { take(piece, restored.head); });
        ended(restored.head);
    };
}

call before_earlier_restore(call c, connection& node) {
    if (c.words.size() < 3 || !is_archive(c.words[2]) || c.has("--at")) return c;
    auto const began = node.json({"restore", c.words[1], "ask"});
    if (!began.is_null()) c.options.emplace("--at", plain_text(began));
    return c;
}

void replace_lost_in_archive(connection& node) {
    if (auto const problem = renew_archive(node, false); !problem.empty())
        throw std::runtime_error("no object was written; repeat the command. It has failed because of " + problem);
}

std::string renew_archive(connection& node, bool deletes_older) {
    auto archive = node.json({"archive", deletes_older ? "delete" : "renew"});
    for (progress shown; !archive.is_null() && archive.at("renewing") == true;
         archive = node.json({"archive", "report"})) {
        shown.show("making a new base of the archive");
        std::this_thread::sleep_for(milliseconds(100));
    }
    return archive.is_null() ? "" : plain_text(archive.at("problem"));
}

/// A time without an offset is refused, because a wrong guess would restore the wrong hour.
milliseconds read_time(std::string const& text, milliseconds now) {
    using namespace std::chrono;
    std::smatch m;
    if (std::regex_match(text, m, std::regex(R"((\d{1,6}) ?([smhd])( ago)?)")))
        return now - std::stoi(m[1]) * (m[2] == "s" ? 1s : m[2] == "m" ? 60s : m[2] == "h" ? 3600s : 86400s);
    try {
        if (text.find(':') != text.npos) return floor<milliseconds>(nanoseconds(read_date(text, {})));
    } catch (bad_cell const&) {} // its advice is for an import
    throw wrong_arguments{"--at takes a time with its zone, such as 2027-01-05T14:30:00Z or "
                          "2027-01-05T15:30+01:00, or an age such as 15m, and got '" +
                          text + "'"};
}

} // namespace cli
