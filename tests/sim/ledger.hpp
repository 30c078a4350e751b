// Ledger: random transactions, and a check that their history is strictly serializable.
//
// Each write appends the number of its run to a page. So the final pages give the order of all writes, and the length
// of
// what a run has read gives its place in that order. These orders and real time must form no cycle (Adya 1999).
#pragma once
#include "decision_fixture.hpp"

namespace decided {

struct ledger_page {
    dunlin::latest<std::vector<std::int64_t>> runs;
    dunlin::indexed<dunlin::counter> length;
    dunlin::set<std::int64_t> last; // its erase names the entry before
    dunlin::transactional rule;
};
DUNLIN_OBJECT(ledger_page, runs, length, last, rule)

class ledger {
    static constexpr std::size_t pages = 6;
    using numbers = std::vector<std::int64_t>;
    enum class outcome : std::uint8_t { unknown, returned, undone };
    struct run {
        std::size_t call;
        std::uint64_t began, ended = UINT64_MAX;
        outcome is = outcome::unknown;
        std::map<std::size_t, std::size_t> reads{}; // the length of each page
        std::set<std::size_t> writes{};
    };
    cluster& c_;
    dunlin::sim::generator& chance_;
    bool const has_shards_;
    std::deque<run> runs_;
    std::set<std::size_t> done_jobs_;
    std::map<dunlin::node const*, dunlin::sharded> shards_;
    std::vector<std::size_t> doubtful_calls_; // they have an id, so any node may repeat them
    std::uint64_t clock_ = 0;

    dunlin::transaction place_of(std::size_t page, dunlin::node& n, dunlin::transaction const& t) const {
        return has_shards_ && page % 2 ? t.in(shards_.at(&n)) : t;
    }

    awaitable<void> touch(dunlin::transaction in, std::size_t page, std::size_t number) {
        auto const key = std::to_string(page);
        auto one = co_await in.find<ledger_page>(key);
        auto list = one ? one->runs.value() : numbers();
        runs_[number].reads[page] = list.size();
        if (chance_.happens(0.4)) co_return;
        auto const as_it_is = [](ledger_page&) {};
        if (one && page == 0 && chance_.happens(0.2)) std::exchange(one, {}).erase();
        if (!one) one = co_await in.create<ledger_page>(key, as_it_is);
        list.push_back(std::int64_t(number));
        one->runs = list;
        one->length += one->length.value() ? 1 : std::ssize(list);
        if (page < 2) one->last.clear(), one->last.insert(list.back());
        runs_[number].writes.insert(page);
    }

    awaitable<std::int64_t> attempt(dunlin::node& n, dunlin::transaction t, std::size_t number) {
        if (chance_.happens(0.1)) {
            auto const query = t.all<ledger_page>().order_by(&ledger_page::length);
            auto const rows = co_await query.read();
            for (std::size_t page = 0; page < pages; page += 1 + has_shards_) runs_[number].reads[page] = 0;
            for (auto const& row : rows) runs_[number].reads[std::stoul(row.key)] = std::size_t(row.value);
        }
        for (auto page = chance_.below(pages); page < pages; page += 1 + chance_.below(pages)) {
            auto const in = place_of(page, n, t);
            co_await touch(in, page, number);
            if (chance_.happens(0.2)) co_await c_.time().sleep(std::chrono::milliseconds(chance_.below(200)));
        }
        if (!runs_[number].writes.empty()) t.push(n.queue("entries"), std::to_string(number));
        co_return number;
    }

    awaitable<void> note_job(std::size_t number) {
        done_jobs_.insert(number);
        co_return;
    }

    awaitable<numbers> read_page(dunlin::transaction in, std::string key) {
        auto const one = co_await in.find<ledger_page>(key);
        if (!one) co_return numbers();
        EXPECT_EQ(one->length.value(), std::ssize(one->runs.value()));
        EXPECT_LE(one->last.size(), 1U);
        co_return one->runs.value();
    }

    using graph = std::map<std::size_t, std::set<std::size_t>>; // each run, and those that come before it

    /// A run can be next if all its forerunners are placed, and no other one had ended when it began.
    void expect_no_cycle(graph left) const {
        for (auto size = left.size() + 1; !left.empty();) {
            ASSERT_LT(left.size(), std::exchange(size, left.size())) << "no order explains run " << left.begin()->first;
            auto first_end = UINT64_MAX;
            for (auto const& one : left) first_end = std::min(first_end, runs_[one.first].ended);
            std::erase_if(left, [&](auto const& one) {
                auto const is_left = [&](std::size_t other) { return other != one.first && left.contains(other); };
                return runs_[one.first].began < first_end && std::ranges::none_of(one.second, is_left);
            });
        }
    }

public:
    ledger(cluster& c, dunlin::sim::generator& chance, bool has_shards)
        : c_(c), chance_(chance), has_shards_(has_shards) {}

    void prepare(dunlin::node& n) {
        n.queue("entries").work([this](dunlin::queued_job const& job) { return note_job(std::stoul(job.payload)); },
                                dunlin::job_options().attempts(0));
        if (has_shards_)
            shards_.insert_or_assign(&n, n.sharded("pages", dunlin::shard_options().shards(3).copies(3)))
                .first->second.declare<ledger_page>();
    }

    awaitable<void> transact(dunlin::node& n, nanoseconds deadline) {
        if (chance_.happens(0.7)) co_await c_.time().sleep(1s - c_.time().now() % 1s); // so that they meet
        auto const began = ++clock_;
        bool const is_repeat = !doubtful_calls_.empty() && chance_.happens(0.2),
                   has_id = is_repeat || chance_.happens(0.3);
        auto const call = is_repeat ? doubtful_calls_.back() : began;
        if (has_id) is_repeat ? doubtful_calls_.pop_back() : doubtful_calls_.push_back(call);
        run* last = nullptr;
        auto const function = [&](dunlin::transaction t) {
            if (last) last->is = outcome::undone;
            last = &runs_.emplace_back(run{call, began});
            return attempt(n, std::move(t), runs_.size() - 1);
        };
        try {
            auto running =
                has_id ? n.transact_once(std::to_string(call), function, deadline) : n.transact(function, deadline);
            auto const number = co_await std::move(running);
            auto& made = runs_.at(std::size_t(number));
            EXPECT_TRUE(made.call == call && made.is != outcome::undone);
            if (last) last->is = outcome::undone;
            made.is = outcome::returned;
            made.ended = std::min(made.ended, ++clock_);
        } catch (boost::system::system_error const& e) {
            EXPECT_NE(e.code(), node_errc::bad_call) << e.what();
            if (last && e.code() != node_errc::unknown_outcome && e.code() != boost::asio::error::operation_aborted)
                last->is = outcome::undone;
        }
    }

    /// Returns the number of commits.
    std::size_t check() {
        std::vector<numbers> order;
        graph before;
        for (std::size_t page = 0; page < pages; ++page) {
            auto const read = [&](dunlin::transaction const& t) {
                return read_page(place_of(page, c_.node(0), t), std::to_string(page));
            };
            for (auto const number :
                 order.emplace_back(c_.run(0, [&](dunlin::node& n) { return n.transact(read, 1min); })))
                before[std::size_t(number)];
        }
        std::set<std::size_t> committed, calls;
        for (std::size_t number = 0; number < runs_.size(); ++number) {
            auto const& one = runs_[number];
            if (one.is != outcome::returned && !before.contains(number)) continue;
            EXPECT_NE(one.is, outcome::undone) << "run " << number << " has taken effect";
            EXPECT_TRUE(calls.insert(one.call).second) << "a call counts twice";
            if (!one.writes.empty()) committed.insert(number);
            for (auto& own = before[number]; auto const& [page, length] : one.reads) {
                auto const& all = order[page];
                bool const is_kept = one.writes.contains(page)
                                         ? length < all.size() && std::size_t(all[length]) == number
                                         : length <= all.size();
                EXPECT_TRUE(is_kept) << "page " << page << " has lost what run " << number << " has read or written";
                if (is_kept && length) own.insert(std::size_t(all[length - 1]));
                if (length < all.size()) before[std::size_t(all[length])].insert(number);
            }
        }
        expect_no_cycle(std::move(before));
        for (int k = 0; k < 200 && done_jobs_ != committed; ++k) c_.advance(10s);
        EXPECT_EQ(done_jobs_, committed);
        return committed.size();
    }
};

} // namespace decided
