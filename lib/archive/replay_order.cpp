#include "replay_order.hpp"
#include "../../net/explain.hpp"
#include "archive_files.hpp"
#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

namespace dunlin::archiving {

namespace {
[[noreturn]] void fail_to_spool() {
    throw failure("the restore cannot use a temporary file beside the data file: " +
                  std::generic_category().message(errno));
}
} // namespace

spool::spool(std::string const& beside) {
    std::error_code ignored;
    auto name = (beside.empty() ? (std::filesystem::temp_directory_path(ignored) / "dunlin").string() : beside) +
                ".spool-XXXXXX";
    if ((file_ = ::mkostemp(name.data(), O_CLOEXEC)) < 0) fail_to_spool();
    ::unlink(name.c_str());
}

spool::~spool() { ::close(file_); }

spool::place spool::add(series const& entries) {
    encoder out;
    entries.write(out);
    place const added{entries.first, entries.last(), size_, out.size()};
    for (auto left = out.view(); !left.empty();) {
        auto const written = ::pwrite(file_, left.data(), left.size(), off_t(size_));
        if (written < 0) fail_to_spool();
        left.remove_prefix(std::size_t(written));
        size_ += std::size_t(written);
    }
    return added;
}

series spool::read(place const& at) const {
    std::string bytes(at.size, '\0');
    series found;
    if (::pread(file_, bytes.data(), bytes.size(), off_t(at.offset)) != std::ssize(bytes)) fail_to_spool();
    if (decoder in(bytes); !found.read(in)) throw failure("a temporary file of the restore is damaged; check the disk");
    return found;
}

replay_order::replay_order(std::shared_ptr<spool const> from, spooled_entries entries,
                           std::function<bool(entry const&, entry_body const&)> is_wanted)
    : spool_(std::move(from)), is_wanted_(std::move(is_wanted)) {
    for (auto& [w, places] : entries) {
        std::ranges::stable_sort(places, std::greater(), &spool::place::first);
        writers_[w].places = std::move(places);
        ready_.emplace(0, w);
    }
}

/// Moves the cursor to the first entry above `known`, and queues the writer unless it has none.
void replay_order::advance(writer_id const& w, std::uint64_t known) {
    auto& c = writers_.at(w);
    for (;;) {
        while (c.at && c.at->next())
            if (c.at->entry().number > known) return ready_.emplace(c.at->entry().stamp, w);
        while (!c.places.empty() && c.places.back().last <= known) c.places.pop_back();
        if (c.places.empty()) return void(writers_.erase(w));
        c.loaded = spool_->read(c.places.back());
        c.places.pop_back();
        c.at.emplace(c.loaded);
    }
}

void replay_order::leave_out(writer_id const& w) {
    auto const& c = writers_.at(w);
    auto last = c.loaded.last();
    for (auto const& one : c.places) last = std::max(last, one.last);
    left_out_ += last - c.at->entry().number + 1;
    writers_.erase(w);
}

entry const* replay_order::next(heads const& known, bool has_hashes) {
    if (auto const moved = std::exchange(last_, std::nullopt)) {
        advance(*moved, known.of(*moved).number);
        auto const [first, end] = blocked_.equal_range(*moved);
        for (auto it = first; it != end; ++it) ready_.push(it->second);
        blocked_.erase(first, end);
    }
    while (!ready_.empty()) {
        auto const due = ready_.top();
        ready_.pop();
        auto const& w = due.second;
        auto const& c = writers_.at(w);
        if (!c.at) {
            advance(w, known.closed().contains(w) ? dot::number_max : known.of(w).number);
            continue;
        }
        auto const& e = c.at->entry();
        if (known.closed().contains(w) || !body_.read(e.body) || !is_wanted_(e, body_)) {
            writers_.erase(w);
            continue;
        }
        // The commits of transactions are archived without the hashes of their entries.
        auto const prior =
            has_hashes && e.number == c.loaded.first && !is_common(w) ? c.loaded.prior : known.of(w).prior();
        auto const is = known.check(e, body_, prior);
        if (is == verdict::connects) return last_ = w, &e;
        auto const is_missing = [&](dependency const& d) { return !known.covers(body_.writer(d.writer, w), d.number); };
        if (is == verdict::missing)
            blocked_.emplace(body_.writer(std::ranges::find_if(body_.dependencies, is_missing)->writer, w), due);
        else
            leave_out(w);
    }
    for (auto const& one : std::exchange(blocked_, {})) leave_out(one.second.second);
    return nullptr;
}

} // namespace dunlin::archiving
