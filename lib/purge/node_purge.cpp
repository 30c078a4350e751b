#include "node_purge.hpp"
#include "../../net/explain.hpp"
#include "../any_objects.hpp"
#include "../decide/commit_feed.hpp"
#include "../rules.hpp"
#include "../space/own_objects.hpp"
#include <boost/json/object.hpp>
#include <sstream>

namespace dunlin {

namespace {
/// The `remains` of the member that cancels.
constexpr char const* cancellation_note = "it has cancelled the purge, so erased data may remain on all members\n";
constexpr char const* purge_room_cause = "a purge lacks room";

/// The name of a space may be personal data.
std::string tag_of_space(std::string const& name) { return to_hex(view_of(hash128(name))); }

/// All other entries of the space come before one of these.
std::string latest_entries_of(space_body& s) {
    s.turns().try_seal();
    encoder out;
    for (auto const slot : s.known().latest()) {
        write_writer(out, s.table().id(slot));
        out.u(s.known()[slot].number);
    }
    return out.take();
}

bool has_entries(space_body const& s, bytes_view entries) {
    for (decoder in(entries); !in.done();) {
        auto const writer = read_writer(in);
        if (auto const number = in.u(); in.ok() && !s.known().covers(writer, number)) return false;
    }
    return true;
}

std::string remains_text(std::vector<std::string> const& remains) {
    constexpr std::size_t sentences_max = 100;
    std::set<std::string> const different(remains.begin(), remains.end());
    std::string text;
    for (std::size_t n = 0; auto const& one : different)
        if (++n <= sentences_max) text += one + "\n";
    if (different.size() > sentences_max) text += "and " + std::to_string(different.size() - sentences_max) + " more\n";
    return text;
}

/// A repeated request then gets the status without the body, as after a very large answer. The struct of a reply
/// belongs to the gateway, so this uses the names of its fields.
void blank_reply(space_body& in, any_ref const& reply) {
    if (!reply.exists()) return;
    // The type is closed to programs, so any_ref neither shows the body nor changes it.
    auto& o = *in.find(*in.find_type(reply.type()), reply.key());
    boost::json::value kept;
    o.fields().to_json(o.value(), kept);
    auto const* const body = kept.as_object().if_contains("body");
    auto const* const status = kept.as_object().if_contains("status");
    if (!body || body->is_null() || *body == "") return;
    auto const* const kinds = &in.types().registry.kinds();
    apply(o.fields(), o.value(), {{"body"}, "set", ""}, kinds);
    if (status && *status == 200) apply(o.fields(), o.value(), {{"status"}, "set", 204}, kinds);
}

/// Runs on the executor of the space, and ends when the space stops.
awaitable<void> blank_replies(any_objects in) {
    std::string const type = "dunlin.reply";
    if (!in.space().body()->find_type(type) && !in.space().body()->types().registry.kinds().knows(type)) co_return;
    for (listed_keys page; !page.second.end;) {
        page = co_await in.list(type, page.second, 256, boost::asio::use_awaitable);
        for (auto const& key : page.first) {
            any_ref const reply = co_await in.open(type, key, boost::asio::use_awaitable);
            blank_reply(*in.space().body(), reply);
        }
    }
}

/// Kept replies have values of erased objects, and the notes of erases have their keys.
awaitable<void> remove_traces(space in) {
    co_await rules::await_cleanup(in);
    co_await blank_replies(any_objects(in));
    if (in.name() == "main") co_await rules::forget_results(in);
}

/// A shard or a named space may have come from another member since remove_traces().
awaitable<std::string> type_with_traces(space in, std::int64_t before_ms) {
    auto const type = co_await rules::oldest_unfinished(in, before_ms);
    if (type.empty() || in.name() == "main") co_return type;
    co_await rules::await_cleanup(in);
    co_return co_await rules::oldest_unfinished(in, before_ms);
}

[[noreturn]] void fail_purge(std::string const& why) {
    throw boost::system::system_error(reworded(node_errc::purge_failed, why));
}
} // namespace

// ---- for the caller

awaitable<purge_report> node_purge::run(bool begins, std::chrono::nanoseconds patience) {
    constexpr std::chrono::seconds roster_patience{10};
    if (node_.context.state.has_ended()) throw boost::system::system_error(node_errc::stopped);
    for (auto const since = node_.context.now();;) {
        auto const all = co_await read();
        auto const waited = node_.context.now() - since;
        if (!all) {
            if (waited >= roster_patience) fail_purge("this node does not know its cluster; ask another");
        } else if (std::exchange(begins, false)) {
            if (!node_.context.has_file()) fail_purge("this node has no data file; ask a member");
            auto const begin = [step = round_of(*all).step_of(purge_round::stages)](purge_entry& e) {
                e.step.raise(step);
            };
            auto const failed = co_await write(begin);
            if (failed) throw boost::system::system_error(failed);
            has_begun_one_ = true;
            wake();
        } else {
            auto const state = report(round_of(*all), *all, node_.members.view());
            if (state.waits_for.empty() && std::exchange(has_begun_one_, false) && !state.is_cancelled) on_ended();
            if (state.waits_for.empty() || waited >= patience) co_return state;
        }
        co_await node_.context.tasks.sleep(std::chrono::milliseconds(100));
    }
}

awaitable<bool> node_purge::cancel() {
    if (!node_.context.has_file()) fail_purge("this node has no data file; ask a member");
    auto const state = co_await run(false, std::chrono::nanoseconds(0));
    if (state.waits_for.empty()) co_return false;
    auto const end = [step = purge_round::stages * (state.round + 1) + purge_round::purged](purge_entry& e) {
        e.remains = cancellation_note;
        e.problem = "";
        e.step.raise(step);
    };
    auto const failed = co_await write(end, true);
    if (failed) throw boost::system::system_error(failed);
    constexpr std::chrono::seconds patience{3}; // the disk may be full
    co_await node_.file.written(patience);
    co_return true;
}

purge_report node_purge::report(purge_round const& round, records const& all, cluster_view const& members) const {
    purge_report made;
    made.round = round.number();
    made.is_cancelled = std::ranges::any_of(all, [&](auto const& one) {
        return one.second.step == round.step_of(purge_round::purged) && one.second.remains == cancellation_note;
    });
    bool is_open = false;
    for (auto const& [n, stage] : round.members()) {
        auto const it = all.find(n);
        auto problem = it == all.end() ? "" : printable(it->second.problem);
        if (n == node_.file.id() && node_.file.store() && node_.file.store()->state() == store_state::disk_full)
            problem = "its disk is full"; // it may be unable to record that
        std::istringstream lines(stage == purge_round::purged ? it->second.remains : "");
        for (std::string line; std::getline(lines, line);) made.remains.push_back(name_of(n) + ": " + line);
        is_open = is_open || stage != purge_round::purged;
        if (stage != purge_round::purged && members.absent.contains(n))
            made.waits_for.push_back(name_of(n) + " is not linked; start it, or remove it if it never returns");
        else if (round.is_turn_of(n))
            made.waits_for.push_back(name_of(n) +
                                     (problem.empty() ? " is still purging" : " tries again, because " + problem));
    }
    require(is_open != made.waits_for.empty(), "a purge waits, but for nobody");
    return made;
}

// ---- the steps of this member

void node_purge::wake() {
    if (node_.context.state.has_ended() || !node_.file.store()) return;
    if (!node_.spaces.at("dunlin")->types().registry.kinds().knows(public_name<purge_entry>())) return;
    is_woken_ = true;
    if (!std::exchange(is_working_, true)) node_.context.tasks.spawn(work());
}

/// Takes steps as long as it is this member's turn.
awaitable<void> node_purge::work() {
    while (std::exchange(is_woken_, false)) {
        auto const all = co_await read();
        if (all && !round_of(*all).is_turn_of(node_.file.id())) continue;
        is_woken_ = true;
        purge_obstacle obstacle{{}, std::chrono::milliseconds(200)};
        if (all) {
            auto const round = round_of(*all);
            try {
                co_await take_step(round.step_of(purge_round::stage(round.members().at(node_.file.id()) + 1)), *all);
                continue;
            } catch (purge_obstacle const& found) { obstacle = found; }
            if (obstacle.lacks_room)
                node_.context.alarm({"The purge waits for this node, because " + obstacle.why +
                                         ". Make room, or run `dunlin purge --cancel`.",
                                     severity::warning, purge_room_cause});
            auto const tell = [why = obstacle.why](purge_entry& e) {
                if (e.problem.value() != why) e.problem = why;
            };
            co_await write(tell);
        }
        auto const number = all ? round_of(*all).number() : 0;
        co_await pause(obstacle.pause, number);
    }
    node_.context.alarm(end_of_alarm(alarm_kind::file, purge_room_cause));
    is_working_ = false;
}

/// Ends early if the round is cancelled or replaced.
awaitable<void> node_purge::pause(std::chrono::nanoseconds time, std::uint64_t round) {
    auto const slice = std::min<std::chrono::nanoseconds>(time, std::chrono::seconds(1));
    for (; time.count() > 0; time -= slice) {
        co_await node_.context.tasks.sleep(slice);
        auto const all = co_await read();
        if (all && round_of(*all).number() != round) break;
    }
}

awaitable<void> node_purge::require_round(std::uint64_t round) {
    auto const all = co_await read();
    if (all && round_of(*all).number() != round) throw purge_obstacle{{}, std::chrono::milliseconds(0)};
}

awaitable<std::vector<std::string>> node_purge::unfinished_erases() {
    auto const find = [node = node_.context.body, before = blanked_at_ms_](std::shared_ptr<space_body> const& s,
                                                                           auto const& done) {
        boost::asio::co_spawn(
            s->executor(), type_with_traces(space(s, node), before),
            [done](std::exception_ptr const& e, std::string type) { done(e ? std::nullopt : std::optional(type)); });
    };
    auto const found = co_await node_.spaces.ask<std::optional<std::string>>(find);
    std::vector<std::string> remains;
    for (auto const& [name, type] : found) {
        if (!type) throw purge_obstacle{"it could not read its records of erased objects", std::chrono::seconds(1)};
        if (!type->empty())
            remains.push_back("the keys of erased objects of the type '" + printable(*type) +
                              "' remain until their children are erased and their unique values are freed; run a "
                              "program that declares the types of the children, or erase all objects of these types, "
                              "and purge again");
    }
    co_return remains;
}

awaitable<void> node_purge::take_step(std::uint64_t step, records all) {
    auto const stage = step % purge_round::stages;
    require_saving(node_);
    if (node_.context.now() < node_.file.copied_until)
        throw purge_obstacle{"a new worker is copying its file", std::chrono::milliseconds(500)};
    if (stage != purge_round::reported) {
        std::erase_if(all, [&](auto const& one) { return !node_.members.view().members.contains(one.first); });
        auto const has_all = [all](space_body& s) {
            return std::ranges::all_of(all, [&, tag = tag_of_space(s.name())](auto const& one) {
                auto const it = one.second.latest_entries.find(tag);
                return it == one.second.latest_entries.end() || has_entries(s, it->second);
            });
        };
        bool const is_level = co_await node_.spaces.all_are(has_all);
        if (!is_level) throw purge_obstacle{"it lacks changes that other members have", std::chrono::milliseconds(200)};
    }
    if (stage == purge_round::blanked) {
        blanked_at_ms_ = node_.context.seams.clock.wall_now().count();
        auto const blank = [node = node_.context.body](std::shared_ptr<space_body> const& s, auto const& done) {
            boost::asio::co_spawn(s->executor(), remove_traces(space(s, node)), done);
        };
        auto const errors = co_await node_.spaces.ask<std::exception_ptr>(blank);
        for (auto const& [name, e] : errors)
            if (e)
                throw purge_obstacle{"it could not clear the stored responses of the gateway", std::chrono::seconds(1)};
        if (auto const commits = node_.context.commits()) {
            auto const drained = co_await node_.context.tasks.await(commits, &deciding::commit_feed::drain);
            if (!drained) throw purge_obstacle{"the voters still store recent transactions", std::chrono::seconds(1)};
        }
    }
    std::function<void(purge_entry&)> fill_in;
    if (stage == purge_round::purged) {
        auto const check_wanted = [this, step] { return require_round(step / purge_round::stages); };
        auto remains = co_await unfinished_erases();
        auto const in_file = co_await purge_file(node_, usual_collection_retries, check_wanted);
        remains.insert(remains.end(), in_file.begin(), in_file.end());
        fill_in = [text = remains_text(remains)](purge_entry& e) { e.remains = text; };
    } else {
        auto const latest = co_await node_.spaces.each(latest_entries_of);
        // Otherwise a crash could lose these entries, and the others would wait for ever.
        auto const unsaved = co_await node_.file.written();
        if (unsaved) throw purge_obstacle{"its file has failed", std::chrono::seconds(1)};
        fill_in = [latest](purge_entry& e) {
            e.latest_entries.clear();
            for (auto const& [name, entries] : latest) e.latest_entries[tag_of_space(name)] = entries;
        };
    }
    auto const finish = [step, fill_in](purge_entry& e) {
        if (e.step.value() > step) return; // this node has cancelled the round, or has begun another
        fill_in(e);
        if (!e.problem.value().empty()) e.problem = "";
        e.step.raise(step);
    };
    auto const failed = co_await write(finish);
    if (failed) throw purge_obstacle{failed.message(), std::chrono::seconds(1)};
}

// ---- the records

purge_round node_purge::round_of(records const& all) const {
    std::map<node_id, std::uint64_t> steps;
    for (auto const& [n, r] : all) steps[n] = r.step;
    auto asked = node_.members.view().members;
    if (node_.context.has_file()) asked.insert(node_.file.id()); // a new member may not be in the roster yet
    return {steps, asked};
}

/// Nothing while the roster is not known.
awaitable<std::optional<node_purge::records>> node_purge::read() {
    auto const copy = [](purge_entry const& e) {
        record r{e.step.value(), {}, e.problem.value(), e.remains.value()};
        for (auto const& [space, entries] : e.latest_entries) r.latest_entries.emplace(space, entries.value());
        return r;
    };
    auto const found = co_await read_by_node<purge_entry>(node_.context.tasks, node_.spaces.at("dunlin"), copy);
    if (found.error || !node_.members.view().is_known) co_return std::nullopt;
    co_return found.all;
}

/// Changes this node's record.
awaitable<boost::system::error_code> node_purge::write(std::function<void(purge_entry&)> change, bool is_favoured) {
    return node_.context.tasks.call<boost::system::error_code>([this, change, is_favoured](auto done) {
        auto const roster = node_.spaces.at("dunlin");
        auto const change_and_seal = [change, roster](ref<purge_entry> const& own) {
            change(*own);
            roster->turns().try_seal();
        };
        change_object<purge_entry>(roster, hex_of(node_.file.id()), change_and_seal, done, is_favoured);
    });
}

} // namespace dunlin
