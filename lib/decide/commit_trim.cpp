#include "commit_trim.hpp"
#include "../../net/system/rare_path.hpp"

namespace dunlin::deciding {

namespace {
std::size_t size_of(backlog_page const& page) {
    constexpr std::size_t of_record = 400;
    auto sum = of_record;
    for (auto const& e : page.entries) sum += e.space.size() + e.body.size() + 40;
    return sum;
}
} // namespace

void commit_trim::note_safe(std::string const& space, std::uint64_t position) {
    safe_[space] = std::max(safe_[space], position);
}

bool commit_trim::is_older(commit_window::kept_batch const& batch, std::chrono::milliseconds age) const {
    return context_.now() >= batch.since + age || context_.now_ms() - age.count() >= batch.content->wall_ms;
}

void commit_trim::run(window_head& head, record_writer const& put) {
    if (!std::exchange(is_due_, false)) return;
    backlogs_ = log_.backlogs();
    moved_bytes_ = 0;
    std::erase_if(safe_, [&](auto const& one) {
        return !log_.window().spaces().contains(one.first) && !backlogs_.contains(one.first);
    });
    for (auto const& one : log_.window().spaces())
        if (auto const end = log_.window().end_of(one.first)) note_safe(one.first, end); // nobody needs them
    for (auto& [space, one] : backlogs_) free_pages(space, one, put);
    drop_batches(head, put);
    for (auto const& [space, page] : std::exchange(new_pages_, {})) {
        auto& to = backlogs_.at(space);
        put(page_key(space, to.end++), page.bytes());
        to.bytes += size_of(page);
        to.last = {page.position, page.entries.back().writer, page.entries.back().number};
    }
    std::erase_if(backlogs_, [](auto const& one) { return one.second.first == one.second.end; });
    if (auto bytes = bytes_of(backlogs_); bytes != bytes_of(log_.backlogs())) put(backlogs_key, std::move(bytes));
}

void commit_trim::free_pages(std::string const& space, backlog& of, record_writer const& put) {
    constexpr std::uint64_t pages_at_once = 256;
    auto const safe = safe_[space];
    if (safe <= of.freed) return;
    auto const end = std::min(of.end, of.first + pages_at_once);
    for (auto page = of.first; page < end && safe >= of.last.position; ++page) log_.pin(page_key(space, page));
    for (; of.first < end && moved_bytes_ < context_.setup.thresholds.decision_bytes; ++of.first) {
        auto const page = log_.page_of(space, of.first);
        if (!page) break;
        if (page->position > safe) return;
        put(page_key(space, of.first), {});
        moved_bytes_ += 100;
        of.bytes -= std::min<std::uint64_t>(of.bytes, size_of(*page));
        of.freed = std::max(of.freed, page->position);
    }
    is_due_ = is_due_ || of.first < of.end;
}

/// Under load, batches leave sooner. The reports of the holders take about as long, so unsafe ones do not.
void commit_trim::drop_batches(window_head& head, record_writer const& put) {
    constexpr std::size_t batches_at_once = 4096, ranges_max = 512;
    auto const& window = log_.window();
    auto const age_beyond = [&](std::size_t bytes) {
        return context_.setup.thresholds.commit_retention / (window.bytes() > bytes ? 5 : 1);
    };
    bool may_move = true; // a backlog must get its entries in their order
    std::size_t count = 0;
    for (auto const& kept : window.batches()) {
        auto const position = kept.first;
        auto const& content = *kept.second.content;
        if (!is_older(kept.second, age_beyond(commit_window::bytes_max / 4)) || count == batches_at_once) break;
        bool const is_safe =
            std::ranges::all_of(content.entries, [&](auto const& e) { return safe_[e.space] >= position; });
        bool const is_due = is_safe || is_older(kept.second, age_beyond(commit_window::bytes_max / 2));
        auto const begins_here = [&](auto const& range) { return range.first == position; };
        auto const hides_entries = [&](common_entry const& e) {
            auto const kept_before = backlogs_.find(e.space);
            return e.is_end() && (*window.spaces().at(e.space).begin() < position ||
                                  (kept_before != backlogs_.end() && kept_before->second.last.position < position));
        };
        count += is_due;
        bool const may_go = is_due && std::ranges::none_of(content.entries, hides_entries) &&
                            (head.ranges.size() < ranges_max || std::ranges::any_of(head.ranges, begins_here)) &&
                            log_.pin(batch_key(position));
        if (!is_safe) may_move = may_move && may_go && move_to_backlogs(position, content);
        if (!may_go || (!is_safe && !may_move)) continue;
        head.remove(position);
        put(batch_key(position), {});
    }
}

/// Returns false if the batch must stay for now. The first page of a backlog has the number of its first position.
bool commit_trim::move_to_backlogs(std::uint64_t position, commit_batch const& batch) {
    constexpr std::size_t spaces_max = 1000;
    auto const is_unsafe = [&](common_entry const& e) { return safe_[e.space] < position; };
    bool is_ready = moved_bytes_ < context_.setup.thresholds.decision_bytes;
    for (auto const& e : batch.entries) {
        if (!is_unsafe(e) || new_pages_.contains(e.space)) continue;
        auto const it = backlogs_.find(e.space);
        if (it == backlogs_.end() && backlogs_.size() >= spaces_max) return false;
        is_ready = log_.pin(page_key(e.space, it == backlogs_.end() ? position : it->second.end)) && is_ready;
    }
    is_due_ = is_due_ || !is_ready;
    if (!is_ready) return false;
    rare_path<"commit: entries move to a backlog">();
    for (auto const& e : batch.entries) {
        if (!is_unsafe(e)) continue;
        backlogs_.try_emplace(e.space, backlog{position, position, 0, position - 1});
        auto& page = new_pages_[e.space];
        page.position = position;
        page.entries.push_back(e);
        moved_bytes_ += e.space.size() + e.body.size() + 40;
    }
    return true;
}

} // namespace dunlin::deciding
