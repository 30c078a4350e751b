// How the indexes answer queries, at once or when their rows have changed. indexes.cpp keeps the rows up to date.
#include "../../error.hpp"
#include "indexed_type.hpp"
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>

namespace dunlin {

bool indexes::is_exact(field_index const& x) const {
    if (context_.state.is(run_stage::shut_out)) return false;
    return x.is == field_index::whole && x.of.loads.empty() && !context_.state.is_rebuilding();
}

index_page indexes::page_now(field_index& x, index_range const& range) {
    auto p = x.rows.page(range);
    p.exact = !x.lacks;
    p.version = x.version;
    return p;
}

/// The first step of each query: ends the running turn, begins to build the index if it is missing, and drops expired
/// rows. Waits for no load.
void indexes::look(field_index& x) {
    thread_check::scope inside(context_.threads());
    turns_.try_seal();
    if (x.is == field_index::none && x.wanted && !context_.is_stopped()) begin(x);
    look_at_ends(x);
    notify_soon();
}

std::optional<index_page> indexes::page(field_index& x, index_range const& range) {
    look(x);
    return is_exact(x) ? std::optional(page_now(x, range)) : std::nullopt;
}

std::optional<std::size_t> indexes::rank(field_index& x, bytes_view key, index_range const& range) {
    look(x);
    return is_exact(x) && !x.lacks ? x.rows.rank(key, range) : std::nullopt;
}

void indexes::read(field_index& x, index_range const& range, std::uint64_t version, page_handler handler) {
    thread_check::scope inside(context_.threads());
    turns_.try_seal();
    auto q =
        std::make_shared<index_question>(index_question{range, version, x.of.loads.last_number(), std::move(handler)});
    q->looks_anyway = version != x.version;
    q->window = x.rows.window(range);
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
    x.wanted = true;
    if (auto why = context_.ended()) return refuse(x, why, true);
    if (x.is == field_index::none) begin(x);
    x.of.loads.resume();
    load_more(x.of);
    answer(x);
}

/// True if the rows in the range of the question may have changed: a row moved within the range, or the range now
/// selects other positions. The positions change when rows are added or removed in the range or before it.
bool indexes::has_news(field_index& x, index_question& q) {
    if (!q.version) return true;
    if (q.version == x.version) return false;
    auto now = x.rows.window(q.range);
    bool is = q.looks_anyway || now != q.window || (x.moved_from <= now.second && x.moved_to >= now.first);
    q.version = x.version;
    q.window = now;
    return is;
}

void indexes::answer(field_index& x) {
    if (x.is != field_index::whole || context_.state.is_rebuilding() || x.waiting.empty()) return;
    look_at_ends(x);
    if (x.is != field_index::whole) return;
    auto& loads = x.of.loads;
    if (!loads.empty()) {
        for (auto& q : x.waiting) hold_ = hold_ || (!loads.stalled() && loads.is_done_through(q->until));
        return;
    }
    std::erase_if(x.waiting, [&](std::shared_ptr<index_question> const& q) {
        if (!has_news(x, *q)) return false;
        boost::asio::post(context_.setup.executor, [q, p = page_now(x, q->range)]() mutable {
            if (q->given_up) return std::move(q->handler)(boost::asio::error::operation_aborted, index_page());
            std::move(q->handler)(boost::system::error_code(), std::move(p));
        });
        return true;
    });
    x.moved_from = field_index::all;
    x.moved_to = 0;
    wake();
}

void indexes::refuse(field_index& x, boost::system::error_code ec, bool who_watches) {
    std::erase_if(x.waiting, [&](std::shared_ptr<index_question> const& q) {
        if (q->version && !who_watches) return false;
        boost::asio::post(context_.setup.executor,
                          [q, ec = owned_error(ec)] { std::move(q->handler)(ec, index_page()); });
        return true;
    });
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
        for (auto& x : t->all) x->is == field_index::none && !x->waiting.empty() ? begin(*x) : answer(*x);
}

/// Posts notify(), because the caller may be in the middle of a change.
void indexes::notify_soon() {
    if (moved_) context_.post([this] { notify(); });
}

/// Sets the timer to the earliest deadline in the indexes that have waiting queries. An object that expires leaves its
/// index without an entry, so only this timer makes these queries notice. The timer also repeats reads that have
/// failed.
void indexes::wake() {
    auto first = never_ms;
    for (auto& t : all_)
        for (auto& x : t->all) {
            if (x->waiting.empty()) continue;
            first = std::min(first, x->rows.first_end_ms());
            if (x->is == field_index::none || t->loads.stalled())
                first = std::min<std::int64_t>({first, timer_at_ms_, context_.now_ms() + 1'000});
        }
    if (first == timer_at_ms_) return;
    timer_at_ms_ = first;
    if (first == never_ms) return timer_->cancel();
    // The timer runs for a minute at most, because the wall clock may be set meanwhile.
    auto in = std::clamp<std::int64_t>(first - context_.now_ms(), 1, 60'000);
    timer_->expires_after(std::chrono::milliseconds(in), [this] {
        timer_at_ms_ = never_ms;
        moved_ = true;
        for (auto& t : all_) {
            t->loads.resume();
            load_more(*t);
        }
        notify();
        wake();
    });
}

} // namespace dunlin
