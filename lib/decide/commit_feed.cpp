#include "commit_feed.hpp"
#include "../../crdt/causal/stamp.hpp"
#include "../../net/explain.hpp"
#include "../call/awaited.hpp"
#include "../call/run_on.hpp"

namespace dunlin::deciding {

using namespace std::chrono_literals;

namespace {
using shared_space = std::shared_ptr<space_body>;
using shared_batch = std::shared_ptr<commit_batch const>;
enum class intake : std::uint8_t { done, busy, stuck };

template <class T> awaitable<T> on_executor_of(shared_space const& s, any_io_executor const& own, awaitable<T> work) {
    return s->executor() == own ? std::move(work) : run_on(s->executor(), std::move(work));
}

bool takes_commits(space_body& s) { return s.context().state.is(start_stage::done) && !s.context().ended(); }

/// An entry that does not connect is passed over: gossip brings the earlier ones, or its writer has been replaced.
intake absorb_entries(space_body& s, std::span<common_entry const> all) {
    thread_check::scope const inside(s.context().threads());
    entry_body body;
    bool has_last = true;
    // A leave or a drop asks peers whether they have all entries, and each further entry would void their answers.
    bool const is_leaving = s.context().state.is(run_stage::leaving) && !s.context().setup.is_being_restored;
    if (!takes_commits(s) || is_leaving || s.full()) return intake::busy;
    for (auto const& one : all) {
        entry const e{one.writer, one.number, one.stamp, one.body};
        has_last = s.known().covers(e.writer, e.number);
        if (has_last || !body.read(e.body)) continue;
        if (s.full()) return intake::busy;
        has_last = s.known().check(e, body, s.known().of(e.writer).prior()) == verdict::connects && s.absorb(e, body);
    }
    return has_last ? intake::done : intake::stuck;
}

awaitable<intake> absorb_batches(shared_space s, std::vector<shared_batch> all) {
    auto taken = absorb_entries(*s, {});
    for (auto it = all.begin(); it != all.end() && taken != intake::busy; ++it)
        taken = absorb_entries(*s, (*it)->entries_of(s->name()));
    co_return taken;
}

awaitable<intake> absorb_page(shared_space s, backlog_page page) { co_return absorb_entries(*s, page.entries); }

awaitable<bool> has_entry(shared_space s, entry_place e) { co_return s->known().covers(e.writer, e.number); }

awaitable<bool> is_safe_in(shared_space s, safety rule, entry_place e) {
    thread_check::scope const inside(s->context().threads());
    if (!takes_commits(*s)) co_return false;
    if (rule.holds(*s, e.writer, e.number)) co_return true;
    if (s->context().has_links) s->gossip().run([](auto& machine, auto& out) { machine.offer_all(out); });
    co_return false;
}

/// Its common writers of which no other has known all entries. Those that have made none for a week count as one.
awaitable<std::size_t> count_orders(shared_space s) {
    auto const& known = s->known();
    std::vector<std::uint32_t> common;
    for (std::uint32_t slot = 0; slot < known.size(); ++slot)
        if (known[slot].number && is_common(known.table().id(slot))) common.push_back(slot);
    auto const is_loose_end = [&, since = hybrid_clock::of(s->context().setup.clock->wall_now() - 7 * 24h)](auto slot) {
        auto const follows = [&](auto other) { return known[other].dependencies[slot] >= known[slot].number; };
        return known[slot].stamp > since && std::ranges::none_of(common, follows);
    };
    co_return std::max<std::size_t>(!common.empty(), std::size_t(std::ranges::count_if(common, is_loose_end)));
}
} // namespace

commit_feed::commit_feed(std::shared_ptr<decisions_body> decisions, host node)
    : decisions_(std::move(decisions)), node_(std::move(node)), timer_(decisions_->context().make_timer()) {}

void commit_feed::drop() {
    node_ = {[](std::string const*) { return std::vector<shared_space>(); },
             [](std::string const&) { return kept_copies(); }};
    timer_->cancel();
    for (auto const& one : std::exchange(waiters_, {})) one.done(node_errc::stopped);
}

commit_log& commit_feed::log() const {
    if (auto const why = decisions_->refusal()) throw boost::system::system_error(why);
    return *decisions_->commits();
}

safety commit_feed::safety_of(std::string const& space) const {
    return {decisions_->voters(), node_.keep(space), decisions_->context().has_links};
}

// ---- waits

awaitable<bool> commit_feed::until(std::function<bool()> is_met, instant deadline) {
    auto const self = shared_from_this();
    auto const condition = std::make_shared<std::function<bool()>>(std::move(is_met));
    auto const wait = [&](auto done) {
        waiters_.push_back({condition, deadline, posted_to(decisions_->context().setup.executor, done)});
        plan(deadline);
    };
    for (;;) {
        if (auto const why = decisions_->refusal()) throw boost::system::system_error(why);
        if ((*condition)()) co_return true;
        if (now() >= deadline) co_return false;
        co_await awaited(wait);
    }
}

void commit_feed::plan(instant at) {
    at = std::min<instant>(at, now() + 250ms); // no event tells of a refusal
    if (at >= timer_at_) return;
    timer_at_ = at;
    timer_->expires_after(at - now(), [this] {
        timer_at_ = instant::max();
        look();
    });
}

void commit_feed::notify() {
    if (waiters_.empty() || std::exchange(is_posted_, true)) return;
    boost::asio::post(decisions_->context().setup.executor, while_alive(weak_from_this(), [this] { look(); }));
}

void commit_feed::look() {
    is_posted_ = false;
    if (waiters_.empty()) return;
    thread_check::scope const inside(decisions_->context().threads());
    auto const time = decisions_->refusal() ? instant::max() : now();
    std::erase_if(waiters_, [&](waiter const& one) {
        auto const is_met = one.is_met.lock();
        if (is_met && time < one.deadline && !(*is_met)()) return false;
        one.done({});
        return true;
    });
    if (!waiters_.empty()) plan(std::ranges::min_element(waiters_, {}, &waiter::deadline)->deadline);
}

awaitable<bool> commit_feed::reach(std::uint64_t position, instant deadline) {
    return until([this, position] { return decisions_->commits() && window().last() >= position; }, deadline);
}

awaitable<result> commit_feed::ask(request what, instant deadline) {
    auto const send = [&](auto done) {
        decisions_->ask(std::move(what), deadline, posted_to(decisions_->context().setup.executor, done));
    };
    auto answer = co_await awaited<result>(send);
    if (answer.outcome == outcome::invalid)
        throw boost::system::system_error(reworded(
            node_errc::bad_call, "the leader of the voters has refused a request of this transaction as too large or "
                                 "malformed; use fewer spaces in one transaction"));
    co_await reach(answer.number, now() + 2s);
    co_return answer;
}

bool commit_feed::is_open() const {
    return !decisions_->refusal() && decisions_->commits() && decisions_->commits()->is_open() &&
           decisions_->hears_decider() && window().bytes() < commit_window::bytes_max;
}

/// A question comes first, so that a transaction without a majority fails before its outcome can be in doubt.
awaitable<void> commit_feed::open(instant deadline) {
    request const nothing_new{operation::note_saved};
    co_await ask(nothing_new, deadline);
    auto const has_room = [this] {
        return decisions_->commits()->is_open() && window().bytes() < commit_window::bytes_max;
    };
    bool const is_ready = co_await until(has_room, deadline);
    if (is_ready) co_return;
    throw boost::system::system_error(
        reworded(node_errc::overloaded,
                 decisions_->commits()->is_open()
                     ? "32 MiB of commits wait for the disks of their holders; try again later, and see `dunlin health`"
                     : "this node has not caught up with the recent commits; try again later"));
}

std::optional<common_stream> commit_feed::known_stream_at(std::string const& space, std::uint64_t position) const {
    bool const has_position = !decisions_->refusal() && decisions_->commits() && window().last() >= position;
    return has_position ? log().stream_of(space) : std::nullopt;
}

awaitable<common_stream> commit_feed::stream_at(std::string space, std::uint64_t position) {
    std::optional<common_stream> found;
    auto const is_known = [&] { return (found = known_stream_at(space, position)).has_value(); };
    if (!is_known()) co_await until(is_known, now() + 5s);
    if (found) co_return *found;
    throw boost::system::system_error(
        reworded(node_errc::timed_out, "a holder of '" + printable(space) + "' lacks the recent commits; try again"));
}

// ---- feeding

void commit_feed::log_changed(commit_batch const* added) {
    if (decisions_->refusal()) return;
    if (added && on_batch) on_batch(*added);
    for (std::size_t k = 0; added && k < added->entries.size(); k += added->entries_of(added->entries[k].space).size())
        if (auto const& name = added->entries[k].space; !feed_at_once(name, *added)) hungry_.insert(name);
    notify();
    if ((has_work() || now() >= next_order_check_) && !std::exchange(is_serving_, true))
        boost::asio::co_spawn(
            decisions_->context().setup.executor, serve(shared_from_this()),
            while_alive(weak_from_this(), [this](std::exception_ptr const&) { is_serving_ = false; }));
}

/// Nobody else can get the entries before the proposal is on disk, because a new peer must be saved in the roster
/// first. So they share its sync.
void commit_feed::proposed_alone(commit_batch const& batch) {
    auto const& main = decisions_->context();
    auto const is_self = [&](node_id const& n) { return n == main.setup.node; };
    if (main.has_links && !(main.cluster.is_known && std::ranges::all_of(main.cluster.members, is_self) &&
                            std::ranges::all_of(main.cluster.others, is_self)))
        return;
    for (std::size_t k = 0; k < batch.entries.size(); k += batch.entries_of(batch.entries[k].space).size())
        for (auto const& s : node_.find(&batch.entries[k].space))
            if (s->executor() == main.setup.executor) absorb_entries(*s, batch.entries_of(s->name()));
}

/// Returns false if feed() must do it.
bool commit_feed::feed_at_once(std::string const& name, commit_batch const& batch) {
    auto const open = node_.find(&name);
    if (open.empty()) return true;
    if (!spaces_.contains(name)) node_.keep(name);
    auto& own = spaces_[name];
    // A first entry waits for the whole window, because a later batch may end its writer.
    if (open[0]->executor() != decisions_->context().setup.executor || batch.entries_of(name).front().number == 1 ||
        absorb_entries(*open[0], batch.entries_of(name)) != intake::done)
        return false;
    own.fed = window().last();
    return true;
}

awaitable<void> commit_feed::serve(std::shared_ptr<commit_feed> self) {
    co_await boost::asio::post(self->decisions_->context().setup.executor, boost::asio::use_awaitable);
    auto const has_news = [&] { return !self->hungry_.empty(); };
    std::set<std::string> busy;
    for (instant next_review{}; !self->decisions_->refusal();) {
        self->hungry_.merge(std::exchange(busy, {}));
        for (auto const due = std::exchange(self->hungry_, {}); auto const& name : due) {
            bool const has_taken = co_await self->feed(name);
            if (!has_taken) busy.insert(name);
        }
        if (self->now() >= next_review) {
            next_review = self->now() + 1s;
            co_await self->review();
        }
        if (self->now() >= self->next_order_check_) co_await self->check_order();
        if (!self->has_work()) break;
        auto const next = busy.empty() ? next_review : self->now() + 10ms;
        co_await self->until(has_news, next);
    }
}

/// Returns false if it must go on later, so that other spaces get their turn.
awaitable<bool> commit_feed::feed_backlog(shared_space to) {
    constexpr int pages_at_once = 16;
    auto const& name = to->name();
    auto const& own = decisions_->context().setup.executor;
    for (int pages = 0; pages < pages_at_once && log().backlogs().contains(name); ++pages) {
        auto const kept = log().backlogs().at(name);
        auto const number = std::max(spaces_[name].page, kept.first);
        bool const has_all = co_await on_executor_of(to, own, has_entry(to, kept.last));
        if (has_all) co_return true;
        std::optional<backlog_page> page;
        auto const is_loaded = [&] { return (page = log().page_of(name, number)).has_value(); };
        if (number < kept.end) co_await until(is_loaded, now() + 100ms);
        if (number < kept.end && !page) co_return false;
        log().unpin(page_key(name, number));
        bool const may_be_replaced = page && (page->entries.empty() || page->entries.back().writer != kept.last.writer);
        auto taken = intake::stuck;
        if (page) taken = co_await on_executor_of(to, own, absorb_page(to, std::move(*page)));
        if (taken == intake::busy) co_return false;
        spaces_[name].page = taken == intake::done || may_be_replaced ? number + 1 : 0;
        if (!spaces_[name].page) co_return true; // it lacks what only a peer has
    }
    co_return !log().backlogs().contains(name);
}

awaitable<bool> commit_feed::feed(std::string name) {
    auto const open = node_.find(&name);
    if (open.empty()) co_return true;
    if (!log().is_current()) co_return false;
    auto const kept = log().backlogs().find(name);
    bool has_backlog = kept == log().backlogs().end() || kept->second.last.position < window().end_of(name);
    if (!has_backlog) has_backlog = co_await feed_backlog(open[0]);
    if (!has_backlog || !log().is_current()) co_return false;
    auto const ended = window().end_of(name);
    std::vector<shared_batch> due;
    auto const last = window().last();
    if (auto const own = window().spaces().find(name); own != window().spaces().end())
        for (auto it = own->second.lower_bound(std::max(spaces_[name].fed + 1, ended)); it != own->second.end(); ++it)
            due.push_back(window().batches().at(*it).content);
    auto const taken =
        co_await on_executor_of(open[0], decisions_->context().setup.executor, absorb_batches(open[0], std::move(due)));
    if (taken != intake::busy) spaces_[name].fed = last; // review() begins anew for a space that is stuck
    co_return taken != intake::busy;
}

awaitable<bool> commit_feed::feed_again(std::string space) {
    spaces_[space].fed = 0;
    return feed(std::move(space));
}

std::optional<entry_place> commit_feed::last_entry_of(std::string const& space) const {
    if (auto const it = window().spaces().find(space); it != window().spaces().end()) {
        auto const position = *it->second.rbegin();
        auto const& e = window().batches().at(position).content->entries_of(space).back();
        return entry_place{position, e.writer, e.number};
    }
    auto const it = log().backlogs().find(space);
    return it == log().backlogs().end() ? std::nullopt : std::optional(it->second.last);
}

/// A space may have been opened, or replaced by the state of a peer, since it was fed.
awaitable<void> commit_feed::review() {
    std::set<std::string> names;
    for (auto const& one : window().spaces()) names.insert(one.first);
    for (auto const& one : log().backlogs()) names.insert(one.first);
    std::erase_if(spaces_, [&](auto const& one) { return !names.contains(one.first); });
    if (std::exchange(era_, log().head().era) != era_) spaces_.clear(); // a position may stand for another batch
    encoder report;
    for (auto const& name : names) {
        auto const open = node_.find(&name);
        auto const newest = last_entry_of(name);
        if (open.empty() || !newest) continue;
        auto const watched = spaces_[name].watched.position ? spaces_[name].watched : *newest;
        auto asking = is_safe_in(open[0], safety_of(name), watched);
        bool const is_safe = co_await on_executor_of(open[0], decisions_->context().setup.executor, std::move(asking));
        auto& own = spaces_[name];
        if (is_safe) own.safe = watched.position;
        // The entries of a writer that was replaced may never be saved, so it does not wait for one for ever.
        bool const moves_on = is_safe || decisions_->context().setup.chance->below(8) == 0;
        own.watched = moves_on ? *newest : watched;
        auto const kept = log().backlogs().find(name);
        if (own.safe && (kept == log().backlogs().end() || own.safe > kept->second.freed))
            report.bytes(name), report.u(own.safe);
        if (!is_safe) own.fed = 0, hungry_.insert(name);
    }
    if ((window().batches().empty() && !report.size()) || std::exchange(is_reporting_, true)) co_return;
    decisions_->ask_until_answered({.operation = operation::note_saved, .value = report.take()},
                                   while_alive(weak_from_this(), [this](result const&) { is_reporting_ = false; }));
}

awaitable<void> commit_feed::check_order() {
    next_order_check_ = now() + 15s;
    for (auto const all = node_.find(nullptr); auto const& s : all) {
        auto const orders = co_await on_executor_of(s, decisions_->context().setup.executor, count_orders(s));
        if (orders) node_.keep(s->name()); // a space from a file of 0.5 has commits, but no kept copies yet
        if (orders < 2 || decisions_->refusal() || !alarmed_.insert(s->name()).second) continue;
        decisions_->context().setup.alarm(
            {alarm_kind::membership,
             "transactions in the space '" + printable(s->name()) +
                 "' have been committed in two independent orders, because voters were forced, the cluster was created "
                 "twice, or commits were lost. Their changes were merged, so check that your data is still consistent",
             severity::error});
    }
}

// ---- backups and purges

awaitable<std::shared_ptr<void>> commit_feed::pause() {
    constexpr std::uint64_t any_backup = 1, longest_us = 8'000'000;
    commit const all{
        0, decisions_->context().setup.chance->next(), any_backup, 0, {read_name{reservations::all_names}}};
    request const reserving{.operation = operation::reserve, .value = all.bytes(), .amount = longest_us};
    auto const release = [decisions = decisions_, bytes = reserving.value](void*) {
        decisions->ask_until_answered({.operation = operation::commit, .value = bytes}, [](result const&) {});
    };
    std::shared_ptr<void> held(this, release);
    try {
        co_await ask(reserving, now() + 3s);
        for (auto const open = node_.find(nullptr); auto const& s : open)
            for (auto const end = now() + 2s; last_entry_of(s->name());) {
                if (now() >= end) co_return nullptr;
                bool const has_taken = co_await feed_again(s->name());
                if (has_taken) break;
                co_await sleep(10ms);
            }
    } catch (boost::system::system_error const&) { held.reset(); } // a backup is needed most when the voters are gone
    co_return held;
}

awaitable<bool> commit_feed::drain() {
    request const nothing_new{operation::note_saved};
    auto const present = co_await ask(nothing_new, now() + 10s);
    auto const is_dropped = [&] {
        auto const& all = window().batches();
        auto const is_later = [&](auto const& kept) { return kept.second.freed >= present.number; };
        return window().last() >= present.number && (all.empty() || all.begin()->first > present.number) &&
               std::ranges::all_of(log().backlogs(), is_later);
    };
    co_return co_await until(is_dropped, now() + 20s);
}

awaitable<void> commit_feed::end_writer(std::string space, std::function<bool()> is_old) {
    request const nothing_new{operation::note_saved};
    auto const present = co_await ask(nothing_new, now() + 10s);
    auto const stream = co_await stream_at(space, present.number);
    encoder old;
    write_writer(old, stream.writer);
    request const ending{.operation = operation::renew_writer, .value = old.take() + space, .amount = 1};
    if (stream.number && is_old()) co_await ask(ending, now() + 10s);
}

} // namespace dunlin::deciding
