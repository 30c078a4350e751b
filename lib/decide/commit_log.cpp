#include "commit_log.hpp"

namespace dunlin::deciding {

commit_log::commit_log(std::shared_ptr<space_body> space, space_values const& values, std::function<void()> wake,
                       listener tell)
    : space_(std::move(space)), values_(values),
      pins_(std::make_shared<pinned_records>(pinned_records{{}, std::move(wake)})), tell_(std::move(tell)) {}

std::uint64_t commit_log::era() const {
    auto const& p = values_.latest();
    return lasting_hash().number(std::int64_t(p.founding)).number(std::int64_t(p.epoch)).value() | 1;
}

ref<record_entry> const* commit_log::pin(std::string const& key) {
    auto const [it, is_new] = pins_->all.try_emplace(key);
    if (is_new) it->second = {space_, space_->objects().local(values_.record_type(), key)};
    if (it->second) return &it->second;
    auto loaded = [weak = std::weak_ptr(pins_), space = space_, key](boost::system::error_code, object* o) {
        ref<record_entry> const record(space, o);
        auto const pins = weak.lock();
        if (!pins || !pins->all.erase(key) || !record) return; // after a failure, the next tick tries again
        pins->all[key] = record;
        pins->wake();
    };
    if (is_new) space_->open(values_.record_type(), key, std::move(loaded));
    return nullptr;
}

std::optional<common_stream> commit_log::stream_of(std::string const& space) {
    auto const key = stream_key(space);
    return pin(key) ? std::optional(common_stream::read(values_.record(key))) : std::nullopt;
}

std::optional<backlog_page> commit_log::page_of(std::string const& space, std::uint64_t page) {
    auto const key = page_key(space, page);
    return pin(key) ? std::optional(backlog_page::read(values_.record(key))) : std::nullopt;
}

std::uint64_t commit_log::backlog_of(std::string const& space) const {
    auto const it = backlogs_.find(space);
    return it == backlogs_.end() ? 0 : it->second.bytes;
}

void commit_log::follow() {
    if (bool const has_backlogs = pin(backlogs_key); !pin(window_key) || !has_backlogs) return;
    if (auto const bytes = values_.record(backlogs_key); bytes != backlogs_bytes_) {
        backlogs_bytes_ = bytes;
        backlogs_ = read_backlogs(bytes);
    }
    if (auto const bytes = values_.record(window_key); bytes != head_bytes_) {
        head_bytes_ = bytes;
        take_head(window_head::read(bytes));
    }
    is_current_ = is_current_ || read_batches();
    has_been_current_ = has_been_current_ || is_current_;
    if (head_.era) tell_.changed(nullptr);
}

/// After a `force`, a position may stand for another batch than before.
void commit_log::take_head(window_head next) {
    if (next.era != head_.era || next.last < head_.last) {
        std::erase_if(pins_->all, [](auto const& one) { return one.first != window_key && one.first != backlogs_key; });
        window_ = {};
        has_been_current_ = false;
    }
    head_ = std::move(next);
    is_current_ = false;
    std::uint64_t gap = 0;
    for (auto const& [first, end] : head_.ranges) drop(std::exchange(gap, end), first);
    drop(gap, head_.last + 1);
}

void commit_log::drop(std::uint64_t first, std::uint64_t end) {
    auto const& all = window_.batches();
    for (auto it = all.lower_bound(first); it != all.end() && it->first < end; ++it)
        pins_->all.erase(batch_key(it->first));
    window_.drop(first, end);
}

/// A record is empty if a later head has dropped it, or if it is of a group that has yielded. Its place in the window
/// lets the decider drop it.
bool commit_log::read_batches() {
    constexpr std::uint64_t loaded_together = 64;
    constexpr std::size_t overhead = 400;
    for (auto const& [first, end] : head_.ranges)
        for (auto position = std::max(first, window_.last() + 1); position < end; ++position) {
            auto const key = batch_key(position);
            if (!pin(key)) {
                for (auto next = position; next < std::min(end, position + loaded_together); ++next)
                    pin(batch_key(next));
                return false;
            }
            auto const bytes = values_.record(key);
            auto found = commit_batch::read(bytes);
            if (!found) window_.skip_to(position);
            auto const content = std::make_shared<commit_batch const>(std::move(found).value_or(commit_batch()));
            window_.add(position, {content, bytes.size() + overhead, space_->context().now()});
            pins_->all.erase(key);
            tell_.changed(content.get());
        }
    window_.skip_to(head_.last);
    if (head_.era) pin(batch_key(head_.last + 1)); // so that the next batch need not be loaded
    return true;
}

} // namespace dunlin::deciding
