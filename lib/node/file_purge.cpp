#include "file_purge.hpp"
#include "../../net/explain.hpp"
#include "../schema/shapes.hpp"
#include "../space/row_rewriter.hpp"
#include "ask_spaces.hpp"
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
        if (name.starts_with("dunlin")) continue;
        auto const shapes = shapes_of(types, struct_ops(name));
        for (auto const& f : shapes.at(name)) {
            auto const child = child_kind(f.kind);
            auto const field = "the field '" + printable(name + "." + f.name) + "' keeps ";
            if (f.kind[0] == 'W' || (f.kind[0] == 'L' && !child.empty()))
                found.push_back(field + "its erased elements");
            else if (leaves_traces(shapes, child))
                found.push_back(field + "the keys of its erased elements");
        }
    }
    return found;
}
} // namespace

file_purge::file_purge(node_body& node, handler done, int collections_max)
    : node_(node), done_(std::move(done)), timer_(node.seams().clock.make_timer(node.executor())),
      collections_left_(collections_max) {}

/// Goes on with `next` when is_done(space) is true for all spaces.
template <class F> void file_purge::when_all(F is_done, void (file_purge::*next)()) {
    ask_spaces(node_, is_done, while_alive(weak_from_this(), [=, this](std::map<std::string, bool> const& all) {
                   if (node_.file()->state() != store_state::open) return done_("its disk is full or has failed", {});
                   if (std::ranges::all_of(all, [](auto const& one) { return one.second; })) return (this->*next)();
                   timer_->expires_after(purge_pause, [=, this] { when_all(is_done, next); });
               }));
}

void file_purge::begin() {
    if (node_.is_clearing()) return timer_->expires_after(purge_pause, [this] { begin(); });
    when_all([](space_body& s) { return s.stopped() || (s.intake().is_idle() && s.checkpoints().is_possible()); },
             &file_purge::collect);
}

void file_purge::collect() {
    auto const request = [](space_body& s) {
        s.features().tombstones.request();
        return lasting_traces(s);
    };
    ask_spaces(node_, request, while_alive(weak_from_this(), [this](auto const& all) {
                   for (auto const& [name, sentences] : all) std::ranges::copy(sentences, std::back_inserter(remains_));
                   when_all([](space_body& s) { return !s.features().tombstones.is_busy(); },
                            &file_purge::check_collection);
               }));
}

void file_purge::check_collection() {
    auto const has_left_some = [tries_again = --collections_left_ > 0](space_body& s) {
        bool const has = !s.name().starts_with("dunlin") && s.features().tombstones.has_left_some();
        if (has && tries_again) s.features().closer.request();
        return has;
    };
    ask_spaces(node_, has_left_some, while_alive(weak_from_this(), [this](std::map<std::string, bool> const& all) {
                   for (auto const& [name, has] : all) {
                       if (has && collections_left_) return timer_->expires_after(closing_time, [this] { collect(); });
                       if (has)
                           remains_.push_back("erased counters in the space '" + printable(name) +
                                              "' still keep their keys; purge again when all nodes are linked");
                   }
                   checkpoint();
               }));
}

void file_purge::checkpoint() {
    node_.file()->write(checkpoint_write{0}, while_alive(weak_from_this(), [this](write_result const& r) {
                            if (r.error) return done_("its file has failed", {});
                            row_ = r.row;
                            await_checkpoint();
                        }));
}

void file_purge::await_checkpoint() {
    if (node_.file()->checkpoint_row() < row_) {
        return timer_->expires_after(purge_pause, [this] {
            when_all([](space_body& s) { return s.checkpoints().begin(), true; }, &file_purge::await_checkpoint);
        });
    }
    for (auto const& [name, s] : node_.spaces()) unwritten_.push_back(s);
    rewrite();
}

void file_purge::rewrite() {
    if (unwritten_.empty()) return scrub();
    auto const next = unwritten_.back().lock();
    if (!next) return done_("a space was closed meanwhile", {});
    auto const rewritten =
        while_alive(weak_from_this(), [this, name = next->name()](bool worked, erased_rows const& left) {
            timer_->cancel();
            if (!worked) return done_("the objects of the space '" + printable(name) + "' could not be written", {});
            for (auto const& [type, count] : left)
                if (!type.starts_with("dunlin"))
                    remains_.push_back(std::to_string(count) + " objects of the type '" + printable(type) +
                                       "' in the space '" + printable(name) +
                                       "' are erased but keep their key, or have expired parts that are not erased "
                                       "yet; see 'Erase for good' in the manual");
            unwritten_.pop_back();
            rewrite();
        });
    boost::asio::post(next->executor(), [next, rewritten, to = node_.executor()] {
        rewrite_rows(next, [rewritten, to](bool worked, erased_rows const& left) {
            boost::asio::post(to, [answer = rewritten, worked, left]() mutable { answer(worked, left); });
        });
    });
    watch_rewrite();
}

/// A space that is closed gives no answer.
void file_purge::watch_rewrite() {
    timer_->expires_after(std::chrono::seconds(1), [this] {
        auto const is_current = [now = unwritten_.back().lock()](auto const& one) { return one.second == now; };
        std::ranges::any_of(node_.spaces(), is_current) ? watch_rewrite() : done_("a space was closed meanwhile", {});
    });
}

void file_purge::scrub() {
    node_.file()->scrub(
        row_, while_alive(weak_from_this(), [this](boost::system::error_code ec) {
            if (ec == store_errc::busy) return done_("a backup or an export of it runs", {});
            if (ec == store_errc::disk_full || ec == store_errc::unwritable)
                return done_(
                    "it needs room for one more copy of its data file, both beside it and in a temporary folder "
                    "(SQLITE_TMPDIR, or /var/tmp)",
                    {});
            if (ec) return done_(ec.message(), {});
            if (auto const& closed = node_.closed_spaces(); !closed.empty())
                remains_.push_back("closed spaces were left out, such as '" + printable(closed.begin()->first) +
                                   "': " + std::to_string(closed.size()) + "; open them, and purge again");
            note_other_files();
            done_({}, remains_);
        }));
}

void file_purge::note_other_files() {
    std::filesystem::path const data = node_.real_path();
    if (data.empty()) return;
    std::set<std::string> found;
    std::error_code failed;
    for (std::filesystem::directory_iterator it(data.parent_path(), failed), end; !failed && it != end;
         it.increment(failed))
        for (auto const* why : {".damaged-", ".removed-", ".outdated-", ".before-repair-", ".replaced-wal", ".new"})
            if (it->path().string().starts_with(data.string() + why) && it->path().extension() != ".identity")
                found.insert(it->path().string());
    for (auto const& path : found)
        remains_.push_back("the file '" + printable(path) + "' was set aside; delete it when you do not need it");
    if (failed) remains_.push_back("its folder cannot be searched for files that were set aside");
}

} // namespace dunlin
