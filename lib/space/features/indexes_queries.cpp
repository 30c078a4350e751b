// How the indexes answer queries, at once or when their rows have changed. indexes.cpp keeps the rows up to date.
#include "../../../crdt/type/table.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/prefetch.hpp"
#include "../../error.hpp"
#include "../context/stuck_join.hpp"
#include "indexed_type.hpp"
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>

namespace dunlin {

index_page indexes::page_now(field_index& x, index_range const& range) {
    auto p = x.rows.page(range);
    p.exact = !x.lacks;
    p.version = x.version;
    x.work += query_work + row_work * p.rows.size();
    return p;
}

/// The first step of a query that cannot wait. It ends the running turn, and drops expired rows.
bool indexes::is_current_in_memory(field_index& x) {
    space_.turns.try_seal();
    look_at_ends(x);
    notify_soon();
    return x.is == field_index::whole && x.of.loads.empty() && !context_.state.is_rebuilding() &&
           !context_.state.is(run_stage::shut_out);
}

std::optional<index_page> indexes::page_at_once(field_index& x, index_range const& range) {
    thread_check::scope inside(context_.threads());
    return is_current_in_memory(x) ? std::optional(page_now(x, range)) : std::nullopt;
}

/// Most of the time of a warm query is the wait for memory, so the objects of a step are fetched together.
bool indexes::walk_at_once(field_index& x, index_range const& range, walk_step f) {
    thread_check::scope const inside(context_.threads());
    if (!range.is_contiguous() || !is_current_in_memory(x) || x.lacks) return false;
    constexpr std::size_t fetched_max = 256;
    auto const bytes = std::min(sizeof(object) + sizeof(header) + x.of.type.ops->size(), fetched_max);
    x.work += query_work;
    x.rows.walk(range, [&](std::span<walked_row const> rows) {
        for (auto const& row : rows) {
            auto*& target = *row.target;
            if (!target && (target = objects_.find(x.of.type, row.key))) target->is_pointed_at = true;
            if (target) prefetch_bytes(target, bytes);
        }
        x.work += row_work * rows.size();
        return f(rows);
    });
    return true;
}

std::optional<index_page> indexes::page(field_index& x, index_range const& range) {
    x.stays = true;
    if (auto found = page_at_once(x, range)) return found;
    thread_check::scope inside(context_.threads());
    if (x.is == field_index::whole || !x.wanted || context_.ended() || context_.state.is_rebuilding())
        return std::nullopt;
    x.is_stalled = false;
    if (!is_file_ready(x) || !x.of.loads.empty() || !fits(x) || !x.stored.prepare()) return std::nullopt;
    copy_and_wait(x);
    return page_at_once(x, range);
}

void indexes::read(field_index& x, index_range const& range, std::optional<index_page> last, page_handler handler) {
    thread_check::scope inside(context_.threads());
    space_.turns.try_seal();
    x.is_watched = x.is_watched || last;
    auto q = std::make_shared<index_question>(
        index_question{range, std::move(last), x.of.loads.last_number(), std::move(handler)});
    auto slot = boost::asio::get_associated_cancellation_slot(q->handler);
    if (slot.is_connected())
        slot.assign(
            while_alive(context_.life(), [this, &x, weak = std::weak_ptr(q)](boost::asio::cancellation_type type) {
                auto asked = weak.lock();
                if (!asked || type == boost::asio::cancellation_type::none) return;
                // The answer may be posted already. This flag then makes the handler receive operation_aborted instead.
                asked->given_up = true;
                if (!std::erase(x.waiting, asked)) return;
                boost::asio::post(context_.setup.executor, [asked] {
                    std::move(asked->handler)(boost::asio::error::operation_aborted, index_page());
                });
            }));
    x.waiting.push_back(std::move(q));
    if (!std::exchange(x.wanted, true) && on_use && !x.builder.definition().empty())
        on_use(x.of.type.name, x.builder.definition(), true);
    if (auto why = context_.ended()) return refuse(x, why, true);
    x.is_stalled = false;
    x.of.loads.resume();
    load_more(x.of);
    answer(x);
}

std::string_view indexes::last_holder(object_type const& type, std::size_t offset, bytes_view value) {
    if (!type.indexes) return {};
    auto const it = type.indexes->holders.find(hash_bytes(value) + offset);
    return it == type.indexes->holders.end() ? std::string_view() : it->second;
}

/// A hint is of use only while its object is in memory, which limits their number.
void indexes::note_holder(object const& o, std::size_t offset, bytes_view value) {
    if (!o.type()->indexes) return;
    auto& all = o.type()->indexes->holders;
    if (all.size() > 2 * objects_.cache().size()) all.clear();
    all[hash_bytes(value) + offset] = o.key;
}

/// True if the rows of the question may differ from those that it has.
bool indexes::has_news(field_index const& x, index_question& q) {
    if (!q.last) return true;
    auto const missed = x.version - q.last->version;
    if (missed > x.recent.size()) return true;
    for (auto it = x.recent.end() - std::ptrdiff_t(missed); it != x.recent.end(); ++it)
        if (may_change_page(q.range, *q.last, it->key, it->terms)) return true;
    q.last->version = x.version;
    return false;
}

/// The file is asked only between turns, because its patches are read from the objects.
void indexes::answer(field_index& x, bool is_between_turns) {
    if (x.waiting.empty()) return;
    if (context_.state.is_rebuilding()) {
        if (!is_joining_in_file(context_.state)) return;
        if (is_join_stuck(context_.state, space_.file))
            refuse(x, explained(store_errc::disk_full, context_.setup.file), false);
        return wake();
    }
    look_at_ends(x);
    auto const is_due = [&](auto const& q) { return !q->is_at_file && has_news(x, *q); };
    if (x.is != field_index::whole && (std::ranges::none_of(x.waiting, is_due) || !is_file_ready(x))) return wake();
    auto& loads = x.of.loads;
    if (!loads.empty()) {
        for (auto& q : x.waiting) hold_ = hold_ || (!loads.stalled() && loads.is_done_through(q->until));
        return;
    }
    if (x.is == field_index::whole)
        std::erase_if(x.waiting, [&](auto const& q) { return is_due(q) && deliver(q, page_now(x, q->range)); });
    else if (!is_between_turns || !x.stored.prepare())
        answer_soon(x);
    else if (!x.stored.send_some([this, &x] { answer_soon(x); }))
        for (auto const& q : x.waiting)
            if (is_due(q)) ask_file(x, q);
    wake();
}

void indexes::answer_soon(field_index& x) {
    if (x.waiting.empty() || std::exchange(x.is_posted, true)) return;
    context_.post([this, &x] {
        thread_check::scope const inside(context_.threads());
        space_.turns.try_seal();
        x.is_posted = false;
        answer(x, true);
    });
}

/// Returns false if the question goes on waiting, because it has these rows already.
bool indexes::deliver(std::shared_ptr<index_question> const& q, index_page page) {
    if (auto& last = q->last;
        last && page.rows == last->rows && page.first == last->first && page.exact == last->exact) {
        last->version = page.version;
        return false;
    }
    boost::asio::post(context_.setup.executor, [q, page = std::move(page)]() mutable {
        if (q->given_up) return std::move(q->handler)(boost::asio::error::operation_aborted, index_page());
        std::move(q->handler)(boost::system::error_code(), std::move(page));
    });
    return true;
}

void indexes::refuse(field_index& x, error_code ec, bool who_watches) {
    std::erase_if(x.waiting, [&](std::shared_ptr<index_question> const& q) {
        if (q->last && !who_watches) return false;
        boost::asio::post(context_.setup.executor,
                          [q, ec = owned_error(ec)] { std::move(q->handler)(ec, index_page()); });
        return true;
    });
}

void indexes::stall(field_index& x, error_code ec) {
    x.is_stalled = true;
    refuse(x, ec, ec == node_errc::memory_full);
    wake();
}

void indexes::stopped() {
    timer_->cancel();
    hold_ = false;
    for (auto& t : all_)
        for (auto& x : t->all) refuse(*x, context_.ended(), true);
}

void indexes::notify() {
    if (!std::exchange(moved_, false) || context_.is_stopped()) return;
    for (auto& t : all_)
        for (auto& x : t->all) answer(*x);
}

/// Posts notify(), because the caller may be in the middle of a change.
void indexes::notify_soon() {
    if (moved_) context_.post([this] { notify(); });
}

/// Sets the timer to the earliest deadline in the indexes that have waiting queries. An object that expires leaves its
/// index without an entry, so only this timer makes these queries notice. The timer also repeats reads that have
/// failed, and lets a query notice that a full disk holds up its builder, or a join.
void indexes::wake() {
    auto first = never_ms;
    for (auto& t : all_)
        for (auto& x : t->all) {
            if (x->waiting.empty()) continue;
            bool const is_whole = x->is == field_index::whole;
            first = std::min(first, is_whole ? x->rows.first_end_ms() : x->next_end_ms);
            if (t->loads.stalled() || is_joining_in_file(context_.state) ||
                (!is_whole && (x->is_stalled || x->awaits_builder)))
                first = std::min<std::int64_t>({first, timer_at_ms_, context_.now_ms() + 1'000});
        }
    if (first == timer_at_ms_) return;
    timer_at_ms_ = first;
    if (first == never_ms) return timer_->cancel();
    // The timer runs for a minute at most, because the wall clock may be set meanwhile.
    auto const now = context_.now_ms();
    timer_->expires_after(std::chrono::milliseconds(std::clamp(first, now + 1, now + 60'000) - now), [this] {
        timer_at_ms_ = never_ms;
        moved_ = true;
        for (auto& t : all_) {
            for (auto& x : t->all) x->is_stalled = false;
            t->loads.resume();
            load_more(*t);
        }
        notify();
        wake();
    });
}

} // namespace dunlin
