#include "file_purge.hpp"
#include "../../crdt/tree_shape.hpp"
#include "../../net/explain.hpp"
#include "../space/core/schema/shapes.hpp"
#include "../space/features/tombstone_collector.hpp"
#include "row_rewriter.hpp"
#include <filesystem>

namespace dunlin {

namespace {
constexpr std::chrono::milliseconds purge_pause{50}; // between two looks at something that it waits for
constexpr std::chrono::seconds closing_time{3};

/// True if a value of this kind keeps something when it is erased, or when an element of it is.
bool leaves_traces(struct_shapes const& shapes, std::string_view kind, unsigned depth = 0) {
    if (kind.empty() || depth > depth_max) return false;
    if (auto const it = shapes.find(struct_name(kind)); it != shapes.end())
        return std::ranges::any_of(it->second, [&](auto const& f) { return leaves_traces(shapes, f.kind, depth + 1); });
    return std::string_view("ALDW").find(kind[0]) != kind.npos || leaves_traces(shapes, child_kind(kind), depth + 1);
}

/// One sentence for each field of the space that keeps erased content by its nature.
std::vector<std::string> lasting_traces(space_body& s) {
    std::vector<std::string> found;
    auto& types = s.types().registry;
    std::set<std::string> names;
    types.kinds().each([&](std::string const& type, auto const&, auto const&) { names.insert(type); });
    for (auto const& name : names) {
        if (name.starts_with("dunlin") || name.starts_with(tree_shape::name_prefix)) continue; // its field says it
        auto const shapes = shapes_of(types, struct_ops(name));
        for (auto const& f : shapes.at(name)) {
            auto const child = child_kind(f.kind);
            auto const field = "the field '" + printable(name + "." + f.name) + "' keeps ";
            if (f.kind[0] == 'W')
                found.push_back(field + "its erased elements");
            else if (f.kind[0] != 'L' && leaves_traces(shapes, child))
                found.push_back(field + "the keys of its erased elements");
        }
    }
    return found;
}

/// Waits until is_done(space) is true for all spaces.
awaitable<void> await_spaces(node_parts node, std::function<bool(space_body&)> is_done) {
    for (;;) {
        bool const are_done = co_await node.spaces.all_are(is_done);
        require_saving(node);
        if (are_done) co_return;
        co_await node.context.tasks.sleep(purge_pause);
    }
}

awaitable<void> collect_tombstones(node_parts node, int retries, std::vector<std::string>& remains) {
    auto const is_collected = [](space_body& s) { return !s.features().tombstones.is_busy(); };
    for (;; --retries) {
        node.spaces.tell([](space_body& s) { s.features().tombstones.request(); });
        co_await await_spaces(node, is_collected);
        auto const has_left_some = [retries](space_body& s) {
            bool const has = !s.name().starts_with("dunlin") && s.features().tombstones.has_left_some();
            if (has && retries) s.features().closer.request();
            return has;
        };
        auto left = co_await node.spaces.each(has_left_some);
        std::erase_if(left, [](auto const& one) { return !one.second; });
        if (left.empty() || !retries) {
            for (auto const& [name, has] : left)
                remains.push_back("erased counters, list elements or tree items in the space '" + printable(name) +
                                  "' are not freed yet; purge again when all nodes are linked");
            co_return;
        }
        co_await node.context.tasks.sleep(closing_time);
    }
}

/// Returns the row up to which the log is not needed any more.
awaitable<std::uint64_t> checkpoint_all(node_parts node) {
    auto const begin = [](space_body& s) {
        s.checkpoints().begin();
        return true;
    };
    checkpoint_write const mark{0};
    auto const last = co_await node.context.tasks.call<write_result>(&store::write, node.file.store().get(), mark);
    if (last.error) throw purge_obstacle{"its file has failed"};
    while (node.file.store()->checkpoint_row() < last.row) {
        co_await await_spaces(node, begin);
        co_await node.context.tasks.sleep(purge_pause);
    }
    co_return last.row;
}

awaitable<void> rewrite_space(node_parts node, std::string name, std::vector<std::string>& remains) {
    using result = std::pair<bool, erased_rows>;
    if (!node.spaces.all().contains(name)) throw purge_obstacle{"a space was closed meanwhile"};
    auto const next_look = node.context.make_timer();
    std::function<void()> watch; // a space that is closed gives no answer
    auto const rewrite = [&](auto done) {
        auto const s = node.spaces.at(name);
        boost::asio::post(s->executor(), [s, done] { rewrite_rows(s, done); });
        watch = [&, done, asked = std::weak_ptr(s)] {
            if (!node.spaces.all().contains(name) || node.spaces.at(name) != asked.lock()) return done();
            next_look->expires_after(std::chrono::seconds(1), watch);
        };
        watch();
    };
    auto const rewritten = co_await node.context.tasks.call<result>(rewrite);
    if (!node.spaces.all().contains(name)) throw purge_obstacle{"a space was closed meanwhile"};
    if (!rewritten.first)
        throw purge_obstacle{"the objects of the space '" + printable(name) + "' could not be written"};
    for (auto const& [type, count] : rewritten.second)
        if (!type.starts_with("dunlin"))
            remains.push_back(std::to_string(count) + " objects of the type '" + printable(type) + "' in the space '" +
                              printable(name) +
                              "' are erased but keep their key, hide a second creation of their key, or have expired "
                              "parts that are not erased yet; see 'Erase for good' in the manual");
}

awaitable<void> check_room(node_parts node) {
    auto const lack =
        co_await node.context.tasks.call<std::string>(&store::room_lacking_for_scrub, node.file.store().get());
    if (!lack.empty()) throw purge_obstacle{.why = lack, .lacks_room = true};
}

awaitable<void> scrub_file(node_parts node, std::uint64_t row) {
    auto const ec =
        co_await node.context.tasks.call<boost::system::error_code>(&store::scrub, node.file.store().get(), row);
    if (ec == store_errc::busy) throw purge_obstacle{"a backup or an export of it runs"};
    // The check cannot see this limit, for example a quota. Each attempt fills the disk, so the next one waits long.
    if (ec == store_errc::disk_full || ec == store_errc::unwritable)
        throw purge_obstacle{"it needs room for one more copy of its data file, both beside it and in a temporary "
                             "folder (SQLITE_TMPDIR, or /var/tmp)",
                             std::chrono::hours(1), true};
    if (ec) throw purge_obstacle{ec.message()};
}

void note_other_files(std::filesystem::path const& data, std::vector<std::string>& remains) {
    std::set<std::string> found;
    std::error_code failed;
    for (std::filesystem::directory_iterator it(data.parent_path(), failed), end; !failed && it != end;
         it.increment(failed))
        for (auto const* why : {".damaged-", ".removed-", ".outdated-", ".before-repair-", ".replaced-", ".new"})
            if (it->path().string().starts_with(data.string() + why) && it->path().extension() != ".identity")
                found.insert(it->path().string());
    for (auto const& path : found)
        remains.push_back("the file '" + printable(path) + "' was set aside; delete it when you do not need it");
    if (failed) remains.push_back("its folder cannot be searched for files that were set aside");
}
} // namespace

void require_saving(node_parts node) {
    auto const state = node.file.store()->state();
    if (state == store_state::disk_full) throw purge_obstacle{"its disk is full", std::chrono::seconds(1), true};
    if (state != store_state::open) throw purge_obstacle{"its file has failed", std::chrono::seconds(1)};
}

awaitable<std::vector<std::string>> purge_file(node_parts node, int retries,
                                               std::function<awaitable<void>()> check_wanted) {
    std::vector<std::string> remains;
    auto const is_settled = [](space_body& s) {
        return s.stopped() || (s.intake().is_idle() && s.checkpoints().is_possible());
    };
    while (node.spaces.ended().is_clearing()) co_await node.context.tasks.sleep(purge_pause);
    co_await await_spaces(node, is_settled);
    co_await check_room(node);
    co_await collect_tombstones(node, retries, remains);
    auto const row = co_await checkpoint_all(node);
    auto const traces = co_await node.spaces.each(lasting_traces);
    for (auto const& [name, sentences] : traces) {
        std::ranges::copy(sentences, std::back_inserter(remains));
        if (check_wanted) co_await check_wanted();
        co_await rewrite_space(node, name, remains);
    }
    co_await check_room(node);
    if (check_wanted) co_await check_wanted();
    co_await scrub_file(node, row);
    if (auto const& closed = node.spaces.ended().closed(); !closed.empty())
        remains.push_back("closed spaces were left out, such as '" + printable(closed.begin()->first) +
                          "': " + std::to_string(closed.size()) + "; open them, and purge again");
    if (!node.file.is_simulated()) note_other_files(node.file.path(), remains);
    co_return remains;
}

} // namespace dunlin
