// Cleanup: does the work of the notes that erases and renames leave (lib/space/features/cleanups.hpp).
//
// Each node erases the children that it has when it sees a note. A node that has the erase cannot make further ones. So
// when all nodes have the note, and this one has all their changes, one more round finds the last children. Then the
// names are freed, a hidden object is removed, and the note is erased. While a node is away, notes stay.
//
// Errors   A failure leaves the note, so its work is done again later.
// Threads  It runs on the executor of the space, and ends when that stops.
#include "../../../crdt/type/index_values.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../../decide/names.hpp"
#include "../../space/features/cleanups.hpp"
#include "references.hpp"
#include <boost/asio/co_spawn.hpp>

namespace dunlin::rules {

using namespace std::chrono_literals;

namespace {
constexpr std::size_t notes_at_once = 256;

struct note_content {
    std::string own_key, type;
    ended_target target;
    cleanups::names names;
    std::int64_t made_ms = 0;
};

awaitable<std::optional<note_content>> read_note(space in, std::string key) {
    auto const o = co_await held_object::open(in, public_name<cleanup_note>(), key);
    if (!o->live()) co_return std::nullopt;
    auto const& fields = *static_cast<cleanup_note const*>(o->value());
    note_content made{key, fields.type.value(), {fields.key.value(), {}}, {}, fields.made_ms};
    for (auto const life : fields.lives) made.target.lives.push_back(life);
    for (auto const* const names : {&fields.names, &fields.plain_names})
        for (auto const [field, hash] : *names) made.names[std::string(field)].push_back(hash.value());
    for (auto const& member : fields.away) made.target.away.emplace_back(member);
    made.target.is_by_caller = fields.is_by_caller.value();
    co_return made;
}

awaitable<key_page> notes_after(space in, std::string after) {
    service::keys_request const next{public_name<cleanup_note>(), {}, std::move(after), false, notes_at_once};
    co_return co_await service::ask(in, next);
}

/// The unsharded space in which children of this space's objects may be.
awaitable<space> space_of_children(space in) {
    auto const scopes = co_await scopes_of_target(in, std::string());
    co_return scopes.front().in();
}

awaitable<bool> has_objects(space in, std::vector<std::string> types) {
    auto const beside = co_await space_of_children(in);
    for (auto const& type : types) {
        service::keys_request const first{type, {}, {}};
        auto const page = co_await run_at(in, beside.executor(), service::ask(beside, first));
        if (!page.keys.empty()) co_return true;
    }
    co_return false;
}

/// True if the object was only a copy that `dunlin copy` or `shards adopt` has left behind, or has made ahead.
/// Nothing tells which of two places the program uses. So the children stay until their target is gone from both.
awaitable<bool> lives_elsewhere(space in, query_scope here, note_content note) {
    auto const& key = note.target.key;
    if (in.name() != here.storage().space_of(here, key)) co_return true;
    if (note.target.exists) co_return false;
    auto const twin = co_await space_of_twin(in, note.type, key);
    co_return !twin.empty();
}

/// Takes the lives out that go on. A large turn has several entries, and a crash may have lost the one with the erase.
void compare_with(space_body& in, object const& o, ended_target& target) {
    in.turns().try_seal();
    std::erase_if(target.lives, [&](std::uint64_t life) {
        auto const* const fields = o.made_by()->find_life(o.value(), life);
        return fields && o.made_by()->live(fields);
    });
    target.exists = o.shows();
}

/// Returns false if some must stay for now.
awaitable<bool> erase_followers(space in, held_object o, scoped_field children, ended_target target) {
    auto const left = co_await erase_children(in, children, target);
    if (left.has_lagged || left.lives.empty() || target.exists) co_return !left.has_lagged;
    // Such a life is newer than this node knows, or was lost, and the erased object was its restored copy.
    bool const is_level = co_await level_with_all(in, 3s);
    if (!is_level) co_return false;
    target.lives.assign(left.lives.begin(), left.lives.end());
    target.away.clear();
    compare_with(*in.body(), *o, target);
    co_await save_all(in);
    auto const rest = co_await erase_children(in, children, target);
    co_return !rest.has_lagged;
}

/// Returns false if children may be left: this program does not declare their type, or a node could not catch up.
awaitable<bool> cascade(space in, note_content note) {
    if (note.target.lives.empty()) co_return true;
    auto const children = co_await followers_of(in, note.type);
    bool are_left = false;
    if (!children.undeclared.empty()) are_left = co_await has_objects(in, children.undeclared);
    if (children.known.empty()) co_return !are_left;
    auto const here = co_await scope_of(in);
    auto const o = co_await held_object::open(in, note.type, note.target.key);
    note.target.space = name_of(here);
    compare_with(*in.body(), *o, note.target);
    bool may_have_moved = false; // a newer program then does the work
    if (in.name() == "main") may_have_moved = co_await is_sharded_by_others(in, note.type);
    if (may_have_moved) co_return false;
    bool const was_copy = co_await lives_elsewhere(in, here, note);
    if (was_copy) co_return true;
    auto const is_elsewhere = [&](scoped_field const& one) { return name_of(one.in) != in.name(); };
    if (std::ranges::any_of(children.known, is_elsewhere)) co_await save_all(in); // the erase must outlast its effects
    for (auto const& one : children.known) {
        bool const are_gone = co_await erase_followers(in, o, one, note.target);
        if (!are_gone) in.body()->features().cleanups.repeat_later();
        are_left = are_left || !are_gone;
    }
    co_return !are_left;
}

awaitable<void> cascade_all(space in, std::vector<std::string> keys) {
    for (auto const& key : keys) {
        auto const note = co_await read_note(in, key);
        if (note) co_await cascade(in, *note);
    }
}

/// Returns false if some of the notes must stay.
awaitable<bool> finish(space in, std::vector<note_content> notes) {
    auto& body = *in.body();
    auto const scope = co_await scope_of(in);
    std::vector<std::pair<ended_target const*, name_claim>> claims; // with the object that had the name
    for (auto const& note : notes)
        for (auto const& one : note.names)
            for (auto const& hash : one.second)
                claims.emplace_back(&note.target,
                                    name_claim(in, scope, note.type, one.first, hash, body.context().now() + 1min));
    name_claim::group names;
    for (auto& one : claims) names.push_back(&one.second);
    co_await name_claim::read(names);
    names.clear();
    for (auto& one : claims) {
        bool const is_free = co_await one.second.is_left_by(one.first->key, one.first->lives);
        if (is_free) names.push_back(&one.second);
    }
    if (!names.empty()) co_await save_all(in); // the proofs
    auto const beside = co_await space_of_children(in);
    auto const known_everywhere = body.known().applied();
    bool is_level = co_await level_with_all(in);
    if (is_level && beside.name() != in.name())
        is_level = co_await run_at(in, beside.executor(), level_with_all(beside));
    if (!is_level) co_return false;
    bool const are_free = co_await name_claim::release(names);
    if (!are_free) co_return false;
    std::vector<std::string> done;
    for (auto const& note : notes) {
        if (note.target.lives.empty() && note.names.empty()) {
            auto const erased = co_await held_object::open(in, note.type, note.target.key);
            body.turns().finish_erase(*erased, known_everywhere);
        }
        bool const is_complete = co_await cascade(in, note);
        if (is_complete) done.push_back(note.own_key);
    }
    if (beside.name() != in.name()) co_await run_at(in, beside.executor(), save_all(beside));
    for (auto const& key : done) {
        auto const o = co_await held_object::open(in, public_name<cleanup_note>(), key);
        body.turns().erase(*o);
        rare_path<"cleanup: a note is finished">();
    }
    co_return done.size() == notes.size();
}

/// A note must be old, so that a child in another space has had time to be written.
awaitable<bool> finish_old(space in) {
    auto& body = *in.body();
    if (!body.context().cluster.absent.empty()) co_return false;
    auto const now_ms = body.context().now_ms();
    bool const is_alone = body.features().cleanups.is_alone();
    auto const is_old = [&](note_content const& note) {
        bool const is_claim = note.target.lives.empty() && note.names.contains(""); // its call may still confirm it
        return (is_alone && !is_claim) || std::chrono::milliseconds(now_ms - note.made_ms) >= cleanups::old_after;
    };
    bool is_complete = true;
    for (std::string after;;) {
        auto const page = co_await notes_after(in, after);
        std::vector<note_content> old;
        for (auto const& key : page.keys) {
            auto note = co_await read_note(in, key);
            if (note && !is_old(*note)) is_complete = false;
            if (note && is_old(*note)) old.push_back(std::move(*note));
        }
        bool are_finished = true;
        if (!old.empty()) are_finished = co_await finish(in, old);
        is_complete = is_complete && are_finished;
        if (!page.has_more) co_return is_complete;
        after = page.keys.back();
    }
}

// ---- duplicates from before a rule

awaitable<index_page> most_frequent(scoped_field where) {
    auto plan = conditions().plan_counts(where.indexed());
    plan.range.limit = 11;
    query_body const asked(where.in, *where.type, std::move(plan));
    auto reading = wait_for<void(boost::system::error_code, index_page)>(boost::asio::use_awaitable, asked.reading());
    co_return co_await std::move(reading);
}

awaitable<void> report_duplicates(space in, struct_ops const& type, struct_ops::member const& m) {
    auto const& context = in.body()->context();
    auto const scope = co_await scope_of(in);
    if (scope.shards()) { // each shard would ask all others
        auto const once = deciding::claim_request(
            deciding::operation::claim, "dunlin.unique",
            sharding::encoded(name_of(scope), type.name(), m.name + m.rules->name_words()), in.name());
        auto const answer = co_await decide(in, once, context.now() + 1min);
        if (!answer.is_yes()) co_return;
    }
    scoped_field const where{scope, &type, &m, true};
    auto const page = co_await run_at(in, scope.executor(), most_frequent(where));
    std::string list;
    for (auto const& row : page.rows)
        if (auto const value = plain_value(where.kind(), row.value);
            count_in(row) > 1 && !hash_of_name(m, value).empty())
            list += (list.empty() ? "" : ", ") + name_text(type, m, value) + " (" + std::to_string(count_in(row)) +
                    " objects)";
    if (list.empty()) co_return;
    context.setup.alarm(
        {alarm_kind::setting, printable(type.name() + "." + m.name) + " is unique now, but has duplicates: " + list +
                                  ". Change or erase these objects; `dunlin verify` finds all of them"});
}

/// After a failure, the sweeper names them again.
awaitable<void> erase_expired(space in, std::string type, std::set<std::string> keys) {
    constexpr std::size_t at_once = 64;
    auto const erase = [](transacted::target const& one) {
        if (object_in(one.object).is_over()) one.object.erase();
    };
    while (!keys.empty()) try {
            transacted some{type, {}, erase};
            while (!keys.empty() && some.keys.size() < at_once) some.keys.push_back(keys.extract(keys.begin()).value());
            co_await transact(in, some);
        } catch (boost::system::system_error const& e) {
            if (e.code() != node_errc::turn_too_large) break;
        }
}

/// `gathers`: erases keep coming, so it lets more of them share the next decision.
awaitable<void> do_work(space in, cleanups::work work, bool gathers) {
    co_await cascade_all(in, work.notes);
    for (std::string after; work.has_more;) {
        auto const page = co_await notes_after(in, after);
        co_await cascade_all(in, page.keys);
        work.has_more = page.has_more;
        if (page.has_more) after = page.keys.back();
    }
    in.body()->features().cleanups.cascaded();
    for (auto const* const type : work.types)
        for (auto const& m : type->members())
            if (m.rules && m.rules->is_unique) co_await report_duplicates(in, *type, m);
    for (auto const& one : work.expired) co_await erase_expired(in, one.first, one.second);
    if (!work.finishes) co_return;
    if (gathers) co_await pause(in, 20ms);
    bool const is_complete = co_await finish_old(in);
    if (!is_complete) in.body()->features().cleanups.finish_later();
}

awaitable<void> clean_up(space in) {
    auto& body = *in.body();
    try {
        co_await await_roster(in);                  // a lone node finishes its notes at once
    } catch (boost::system::system_error const&) {} // the space has stopped, which the work notices
    for (int rounds = 0; auto work = body.features().cleanups.take(); rounds = std::min(rounds + 1, 3)) try {
            co_await do_work(in, std::move(*work), rounds == 3);
        } catch (std::exception const& e) {
            auto const* const coded = dynamic_cast<boost::system::system_error const*>(&e);
            if (body.context().ended() || (coded && coded->code() == node_errc::stopped)) co_return;
            body.features().cleanups.repeat_later();
            node_alarm late("children of erased objects, or their unique values, could not be cleaned up: " +
                                service::text_of(e),
                            severity::warning, "cleanup", 60s);
            late.kind = alarm_kind::job;
            body.context().setup.alarm(late);
        }
}
} // namespace

awaitable<std::string> oldest_unfinished(space in, std::int64_t before_ms) {
    if (!in.body()->types().registry.kinds().knows(public_name<cleanup_note>())) co_return std::string();
    in.body()->type_of(struct_of<cleanup_note>(), true);
    auto const page = co_await notes_after(in, std::string()); // the keys are in the order of their making
    for (auto const& key : page.keys) {
        auto const note = co_await read_note(in, key);
        if (note && note->made_ms < before_ms) co_return note->type;
    }
    co_return std::string();
}

/// The children that a note erases leave notes too, so it also waits for new ones.
awaitable<void> await_cleanup(space in) {
    for (int seconds = 0; seconds < 30; ++seconds) {
        auto const type = co_await oldest_unfinished(in, never_ms);
        if (type.empty()) co_return;
        in.body()->features().cleanups.hurry();
        co_await pause(in, 1s);
    }
}

void begin_cleanup(space const& in) {
    boost::asio::co_spawn(in.executor(), clean_up(in), [](std::exception_ptr const& defect) {
        if (defect) std::rethrow_exception(defect);
    });
}

} // namespace dunlin::rules
