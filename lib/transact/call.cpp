#include "call.hpp"
#include "../../net/explain.hpp"
#include "../../net/system/rare_path.hpp"
#include "../call/awaited.hpp"
#include "../call/change_token.hpp"
#include "../call/run_on.hpp"
#include "../call/transaction_mark.hpp"
#include "../decide/names.hpp"
#include "../decide/node_decisions.hpp"
#include "../decide/reservations.hpp"
#include "../node/node_body.hpp"
#include "kept_result.hpp"

namespace dunlin::transacting {

using namespace std::chrono_literals;
using boost::system::system_error;
using cause = attempt::loss::cause;

namespace {
space main_space_for(query_scope const& in) {
    auto const node = rules::living_node(rules::space_beside(in));
    return {node->spaces.at("main"), node};
}

awaitable<void> ignoring(awaitable<std::string> work) { co_await std::move(work); }

/// Other decisions are always safe to repeat, and their errors say so.
std::string reason_in(boost::system::error_code const& ec) {
    auto const text = ec.message().substr(0, ec.message().find(". The call may still"));
    return text.starts_with("dunlin.") ? text.substr(text.find(' ') + 1) : text;
}

/// The outage that ends a repeat may also have hidden the outcome of the first call.
[[noreturn]] void rethrow_without_effect(system_error const& e, bool has_id) {
    if (e.code() != node_errc::no_majority && e.code() != node_errc::timed_out) throw;
    if (has_id)
        throw system_error(reworded(node_errc::unknown_outcome,
                                    reason_in(e.code()) + ". An earlier call with this id may have taken effect; "
                                                          "repeat the transaction until it has a result"));
    auto const bare = e.code() == node_errc::no_majority ? node_errc::no_majority
                                                         : node_errc::timed_out; // a code keeps its first text
    throw system_error(reworded(bare, reason_in(e.code()) + ". The transaction has changed nothing"));
}

[[noreturn]] void throw_unknown_outcome(std::string const& why) {
    throw system_error(
        reworded(node_errc::unknown_outcome,
                 why + ". The transaction may have taken effect; only one with an id is safe to repeat"));
}
} // namespace

call::call(query_scope const& any, std::optional<std::string> const& id, std::chrono::nanoseconds deadline, options how)
    : main_(main_space_for(any)), shared_(flights::of(*rules::living_node(main_))),
      key_(id ? deciding::hashed_key("", "", *id) : ""), number_(shared_->random()),
      deadline_(feed().decisions().deadline_after(deadline)), how_(how) {
    if (id) deciding::require_name("the id of a transaction", *id);
    if (id && how.is_read_only)
        throw_bad_call("a read-only transaction is safe to repeat, and keeps no result; leave out its id");
}

void call::name(deciding::commit& c) const {
    c.id = shared_->random();
    c.call = number_;
    c.owner = goes_alone() ? number_ : shared_->owner;
}

// ---- before an attempt

/// A call that has changed nothing need not delay the writers. It becomes a report if it is slow, or has lost before.
bool call::becomes_report(cause lost_by) {
    constexpr unsigned lost_pins_max = 3;
    constexpr auto slow = 50ms;
    has_changed_ = has_changed_ || attempt_->has_changed();
    if (!may_report() || lost_by == cause::line) return may_report() && is_report_;
    if (lost_by != cause::further_place && is_report_) return ++lost_pins_ <= lost_pins_max || feed().now() < deadline_;
    return is_report_ || lost_by == cause::many_reads || feed().now() - began_ > slow ||
           (lost_by == cause::commit && ++lost_runs_ > 1);
}

/// Each loss takes a stronger remedy: a line on this node, a reservation for this node, and one for this call alone.
awaitable<attempt::terms> call::recover() {
    constexpr unsigned own_losses_max = 8;
    auto lost = attempt_->lost().value();
    auto const type = attempt_->type_of(lost.name);
    bool const has_tried_report = lost.by == cause::change;
    if (!type.empty()) feed().decisions().count_conflict(type);
    if (!is_report_ || !usual_.lost) usual_ = {attempt_, feed().now() - began_};
    is_report_ = becomes_report(lost.by);
    if (is_report_) co_return attempt::terms{.deadline = deadline_};
    if (has_tried_report) lost = usual_.lost->lost().value(); // that loss has had no remedy yet
    if (feed().now() >= deadline_ && !has_tried_report)
        throw system_error(reworded(
            node_errc::conflict,
            "other transactions have changed " + (type.empty() ? "its data" : "objects of '" + printable(type) + "'") +
                " each time until the deadline, so this one has changed nothing; make it shorter, or try again"));
    needs_numbers_ = needs_numbers_ || lost.by == cause::unknown_number;
    if (lost.by == cause::commit || (lost.by != cause::line && ++own_losses_ > own_losses_max)) {
        auto const time = std::min<instant>((usual_.time + 20ms) * (2 << std::min(losses_++, 6U)), 3s);
        deciding::commit names{.reads = usual_.lost->seen().reads};
        name(names);
        std::set<std::uint64_t> classes; // to reserve one stops all its writers, so the first loss does not
        for (auto const& one : usual_.lost->seen().queries)
            if (losses_ > 1 && classes.insert(one.name).second) names.reads.push_back({one.name});
        if (losses_ > 1 && usual_.lost->seen().until_ms != INT64_MAX)
            names.reads.push_back({deciding::reservations::time_name});
        deciding::request const reserving{
            .operation = deciding::operation::reserve, .value = names.bytes(), .amount = deciding::clock_number(time)};
        co_await feed().ask(reserving, std::max<instant>(deadline_, feed().now() + 2s));
    }
    attempt::terms next{needs_numbers_ ? attempt::manner::waits : attempt::manner::follows, deadline_};
    if (rare_path<"commit: a call goes alone">(goes_alone()))
        next.with_flights = attempt::manner::ignores;
    else if (lost.by == cause::own_flight || (lost.by == cause::line && lost.name))
        next.turn = co_await shared_->take_turn(lost.name, deadline_);
    co_return next;
}

awaitable<void> call::open_feed() {
    if (!rules::serves_at_once(main_)) co_await service::ready(main_);
    if (!feed().is_open()) co_await feed().open(std::max<instant>(deadline_, feed().now() + 2s));
}

awaitable<std::uint64_t> call::present_position() {
    deciding::request const nothing_new{deciding::operation::note_saved};
    try {
        co_await open_feed();
        auto const answer = co_await feed().ask(nothing_new, deadline_);
        co_return answer.number;
    } catch (system_error const& e) { rethrow_without_effect(e, !key_.empty()); }
}

awaitable<std::optional<std::string>> call::begin() {
    auto const& kept_type = struct_of<kept_result>();
    do try {
            attempt::terms next{.deadline = deadline_};
            if (attempt_) next = co_await recover();
            auto const last = std::exchange(attempt_, nullptr);
            if (!rules::serves_at_once(main_) || !feed().is_open()) co_await open_feed();
            next.is_read_only = how_.is_read_only;
            next.shares_thread = how_.shares_thread;
            next.may_become_report = may_report();
            is_report_ = next.may_become_report && (is_report_ || how_.is_read_only);
            if (is_report_)
                next.report =
                    std::make_shared<report>(shared_, main_, last ? last->places() : std::vector<query_scope>());
            admit_type(*main_.body(), kept_type.name());
            began_ = feed().now();
            attempt_ = std::make_shared<attempt>(shared_, main_, std::move(next));
            query_scope const in(main_);
            if (!key_.empty()) kept_ = co_await attempt_->copy_of(in, kept_type.name(), &kept_type, key_);
        } catch (system_error const& e) {
            if (e.code() != node_errc::conflict || !attempt_ || feed().now() >= deadline_)
                rethrow_without_effect(e, !key_.empty());
            attempt_->close();
        }
    while (attempt_->lost());
    if (!kept_ || !kept_->object.exists()) co_return std::nullopt;
    attempt_->close();
    main_.body()->turns().note_commit();
    ref<kept_result> const kept{pinned(kept_->object)};
    if (kept->is_purged.value())
        throw system_error(reworded(
            node_errc::taken, "the transaction with this id has taken effect, but a purge has erased its result"));
    co_return kept->bytes.value();
}

// ---- after an attempt

awaitable<bool> call::end(std::optional<std::string> result) {
    std::exception_ptr failure;
    try {
        if (result && kept_) {
            attempt_->create(*kept_);
            ref<kept_result> const kept{pinned(kept_->object)};
            kept->bytes = *result;
            kept->ends(24h);
        }
        if (result) co_await attempt_->keep_rules();
    } catch (std::exception const&) { failure = std::current_exception(); }
    try {
        co_await submit(result && !failure);
    } catch (system_error const& e) {
        attempt_->close();
        if (e.code() != node_errc::conflict || !attempt_->lost()) rethrow_without_effect(e, !key_.empty());
        co_return false;
    }
    if (failure) std::rethrow_exception(failure);
    co_return true;
}

awaitable<void> call::submit(bool with_changes) {
    attempt_->advance();
    if (with_changes && attempt_->has_changed()) co_await attempt_->await_causes();
    attempt_->advance();
    auto made = attempt_->seen();
    name(made);
    for (auto const& one : made.reads)
        if (auto const other = goes_alone() ? nullptr : shared_->writing(one.name); other && other->id != one.after)
            attempt_->lose({cause::own_flight, one.name});
    auto const sent = std::make_shared<flight>(flight{made.id});
    auto const written = with_changes ? attempt_->write_to(made, *sent) : std::vector<attempt::copy const*>();
    attempt_->close();
    if (made.reads.empty() && made.queries.empty() && made.entries.empty()) co_return;
    require_room(made);
    deciding::request what{.operation = deciding::operation::commit, .value = made.bytes()};
    if (what.value.size() > deciding::commit_bytes_max) { // rows and outlines only save conflicts
        made.rows.clear();
        for (auto const& one : std::exchange(made.queries, {})) made.reads.push_back({one.name});
        what.value = made.bytes();
    }
    if (what.value.size() > deciding::commit_bytes_max)
        throw system_error(reworded(node_errc::turn_too_large, "the changes of this transaction have " +
                                                                   std::to_string(what.value.size() >> 10) +
                                                                   " KiB, and the limit is 384 KiB; divide the work"));
    shared_->add(sent);
    std::uint64_t position = 0;
    try {
        position = co_await decide(std::move(what), *sent);
    } catch (system_error const& e) {
        shared_->end(*sent, attempt_->lost() ? flight::stage::refused : flight::stage::unknown);
        bool const is_cancelled = e.code() == boost::asio::error::operation_aborted;
        if (attempt_->lost() || made.entries.empty() || is_cancelled) throw;
        if (sent->at != flight::stage::committed) throw_unknown_outcome(reason_in(e.code()));
    }
    shared_->end(*sent, flight::stage::committed);
    if (made.entries.empty()) co_return;
    attempt_->note_committed_types();
    feed().decisions().count_commit();
    co_await show(written, position);
}

void call::require_room(deciding::commit const& made) const {
    for (auto const& e : made.entries) {
        if (feed().log().backlog_of(e.space) < main_.body()->context().setup.thresholds.backlog_bytes) continue;
        auto const missing = rules::living_node(main_)->decisions.missing_holders(e.space);
        throw system_error(reworded(node_errc::overloaded,
                                    "64 MiB of commits wait for the disks of the holders of the space '" +
                                        printable(e.space) + "'; " +
                                        (missing.empty() ? "see `dunlin health`" : "start or remove " + missing)));
    }
}

/// Returns a position that has the commit. It lets the attempt lose only if no copy of the request can ever commit.
awaitable<std::uint64_t> call::decide(deciding::request what, flight& sent) {
    using deciding::standing_of_reads;
    auto const followed_at = [&](flight::stage at) {
        return std::ranges::count(attempt_->followed(), at, &flight::at) > 0;
    };
    auto const are_decided = [&] { return followed_at(flight::stage::refused) || !followed_at(flight::stage::sent); };
    constexpr auto beat = 3ms; // the commits of a busy node leave together, so that they share messages and syncs
    if (shared_->undecided() > 2 || !attempt_->followed().empty()) co_await feed().sleep(beat - feed().now() % beat);
    for (auto const until = std::max<instant>(deadline_, feed().now() + 5s);;) {
        auto const answer = co_await feed().ask(what, until);
        if (answer.is_yes() || sent.at == flight::stage::committed) co_return answer.number;
        decoder in(answer.value);
        auto const found = standing_of_reads(in.u8());
        attempt::loss const lost{cause::commit, in.u64()};
        if (found == standing_of_reads::conflict) attempt_->lose(lost);
        if (rare_path<"commit: it is too old">(found == standing_of_reads::too_old)) {
            auto const& window = feed().window();
            if (window.last() >= answer.number && window.has_seen_all_after(attempt_->seen().position))
                attempt_->lose(lost);
            throw system_error(
                reworded(node_errc::timed_out, "this node did not learn whether the commit was accepted"));
        }
        co_await feed().until(are_decided, until);
        if (followed_at(flight::stage::refused)) attempt_->lose(lost);
        if (followed_at(flight::stage::unknown) && feed().now() < until) co_await feed().sleep(50ms);
        if (feed().now() >= until)
            throw system_error(reworded(node_errc::timed_out, "no decision came before the deadline"));
    }
}

/// The file of a lone voter may be read without its decisions, as by an export. So it waits for that disk too.
awaitable<void> call::show(std::vector<attempt::copy const*> written, std::uint64_t position) {
    try {
        bool const is_alone = feed().decisions().has_one_voter();
        std::erase_if(written, [&](attempt::copy const* one) {
            auto const& in = one->in;
            if (is_alone || in.shards() || in.executor() != main_.executor() ||
                !is_at_position(in.in(), feed(), position))
                return false;
            in.in().body()->turns().note_commit();
            return true;
        });
        if (written.empty()) co_return;
        for (auto const* const each : written) {
            auto const& one = *each;
            if (!one.in.shards()) continue;
            auto const& shard = one->from().name;
            auto const last = co_await feed().stream_at(shard, position);
            attempt_->shard_changes.push_back(
                {rules::name_of(one.in), one.object.key(), change_token{last.writer, last.number}.text(shard)});
        }
        auto const arguments = sharding::encoded(position, is_alone);
        std::vector<awaitable<void>> all;
        all.reserve(written.size());
        for (auto const* const one : written)
            all.push_back(ignoring(rules::run_step(main_, one->in, show_step, one->object.key(), arguments)));
        co_await run_together(main_.executor(), std::move(all));
    } catch (system_error const&) {} // the commit holds all the same
}

awaitable<std::optional<std::string>> run(query_scope in, body f, std::optional<std::string> id,
                                          std::chrono::nanoseconds deadline, bool is_read_only) {
    for (call one(in, id, deadline, {is_read_only});;) {
        auto kept = co_await one.begin();
        if (kept) co_return kept;
        std::optional<std::string> result;
        std::exception_ptr failure;
        try {
            auto running = f(transaction(one.scope()));
            result = co_await std::move(running);
        } catch (...) { failure = std::current_exception(); }
        bool const has_ended = co_await one.end(std::move(result));
        if (has_ended && failure) std::rethrow_exception(failure);
        if (has_ended) co_return std::nullopt;
    }
}

namespace {
using maybe_result = std::optional<std::string>;

awaitable<maybe_result> with_mark(transaction_mark& mark, body const& f, transaction t) {
    auto const unmark = [](transaction_mark* of) { of->running.reset(); };
    std::unique_ptr<transaction_mark, decltype(unmark)> const marked(&mark, unmark);
    mark.running = t.scope().transaction();
    auto running = f(std::move(t));
    co_return co_await std::move(running);
}

/// The discarded run is a call of its own, so it uses up none of the deadline, and counts as no conflict.
awaitable<maybe_result> run_after_discarded(query_scope in, body f, maybe_result id, std::chrono::nanoseconds deadline,
                                            bool is_read_only) {
    call discarded(in, id, deadline, {is_read_only});
    auto kept = co_await discarded.begin();
    if (kept) co_return kept;
    try {
        auto first = f(transaction(discarded.scope()));
        co_await std::move(first);
    } catch (...) { failure_unless_cancelled(); }
    discarded.present()->close();
    auto running = run(std::move(in), std::move(f), std::move(id), deadline, is_read_only);
    co_return co_await std::move(running);
}
} // namespace

awaitable<maybe_result> run_repeatable(query_scope in, body f, maybe_result id, std::chrono::nanoseconds deadline,
                                       bool is_read_only) {
    bool const discards = rules::living_node(rules::space_beside(in))->context.discards_first_runs();
    return (discards ? run_after_discarded : run)(std::move(in), std::move(f), std::move(id), deadline, is_read_only);
}

/// All attempts run on the marked executor, because a change of executor between a run and its commit would let other
/// transactions of this node get in between.
awaitable<maybe_result> run_for_program(space in, body f, maybe_result id, std::chrono::nanoseconds deadline,
                                        bool is_read_only) {
    any_io_executor const caller = co_await boost::asio::this_coro::executor;
    if (auto const* const outer = transaction_mark::of(caller); outer && outer->running->is_at_node_of(in)) {
        auto const whole = std::static_pointer_cast<attempt>(outer->running);
        attempt::part inner(whole, id.has_value(), is_read_only);
        // A coroutine may make several calls at once, so their functions must stay under the lock.
        auto const restore = [before = std::exchange(whole->call_function, nullptr)](attempt* of) {
            of->call_function = before;
        };
        std::unique_ptr<attempt, decltype(restore)> const until_its_end(whole.get(), restore);
        auto running = f(transaction(in.scope().within(outer->running)));
        auto const result = co_await std::move(running);
        inner.end(result.has_value());
        co_return std::nullopt;
    }
    boost::intrusive_ptr const mark(new transaction_mark(caller, in.executor()));
    body marking = [mark, f = std::move(f)](transaction t) { return with_mark(*mark, f, std::move(t)); };
    auto running =
        run_on(mark->executor(), run_repeatable(in, std::move(marking), std::move(id), deadline, is_read_only));
    co_return co_await std::move(running);
}

} // namespace dunlin::transacting
