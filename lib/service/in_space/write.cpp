// In space: makes a write request in one space or shard.
#include "../rules/write.hpp"
#include "../../../crdt/type/description.hpp"
#include "../../../net/explain.hpp"
#include "../../call/awaited.hpp"
#include "../../space/core/object/snapshots.hpp"
#include "../../space/core/schema/schema.hpp"
#include "../../space/features/space_waits.hpp"
#include "../../space/turns/atomic_now.hpp"
#include "kept_reply.hpp"
#include "space_place.hpp"
#include <deque>

namespace dunlin::service {

namespace {
class space_writer {
public:
    space_writer(space in, write_request r) : in_(std::move(in)), body_(*in_.body()), r_(std::move(r)) {
        parse_change(r_);
    }

    awaitable<write_result> write();
    static awaitable<write_results> write_together(space in, std::span<write_request> rows);

private:
    /// Undoes the atomic, because the request is answered without a change.
    struct overtaken : std::exception {};

    space const in_;
    space_body& body_;
    write_request r_;
    any_ref object_;
    std::optional<reply_keeper> kept_;
    write_result result_;
    std::uint64_t before_ = 0; // our last entry before the change

    object& found() const { return *body_.find(*body_.find_type(r_.type), r_.key); }
    std::uint64_t last_entry() const { return body_.known()[body_.self()].number; }
    bool is_repeat() const { return kept_ && kept_->has_answer(); }
    bool is_other_life() const {
        return r_.condition.life && !found().made_by()->find_life(found().value(), *r_.condition.life);
    }

    void take_callers_type();
    awaitable<void> open_declared();
    bool needs_rules() const;
    bool needs_atomic() const;
    verdict check_condition() const;
    bool may_change();
    void change();
    rules::change for_rules();
    void take(rules::written const& done);
    awaitable<void> change_by_rules();
    bool attempt(rights_wait const* waiting);
    awaitable<void> change_with_rights();
    void take_snapshot();
    awaitable<void> confirm();
    awaitable<write_result> transact();
};

/// True if this line of a schema says that the field is unique, or refers to an object that must exist.
bool is_guard_of(schema_line const& l, std::string const& field) {
    auto const unique = unique_line(field);
    return l.name == unique || l.name.starts_with(unique + " ") ||
           (l.name.starts_with("dunlin.cascade ") && l.name.ends_with(" " + field));
}

/// Refuses a request that sets a field for which the caller has this rule, unless the holder's type has it too.
void require_guard(struct_ops const& type, schema_line const& rule, operation_list const& change) {
    for (auto const& m : type.members()) {
        auto const sets_it = [&](operation const& one) {
            return !one.path.empty() && one.path.front().starts_with(m.name + ":");
        };
        auto const is_same = [&](auto const& own) { return own.first == rule.name; };
        if (is_guard_of(rule, m.name) && std::ranges::any_of(change.all, sets_it) &&
            std::ranges::none_of(type.own_fields(), is_same))
            throw_bad_call(printable(type.name() + "." + m.name) +
                           " is unique or has a rule for its target, but the holder of this shard runs a program "
                           "without that rule; set the field when all holders run the same program");
    }
}

/// For an ordinary type. Each node would compare the tags with its own copy.
void require_exclusive_tags(space const& in, write_request const& r) {
    auto const has_tags = [](write_condition::tags const& all) { return all && !std::ranges::count(*all, "*"); };
    if ((has_tags(r.condition.if_match) || has_tags(r.condition.if_none_match)) && rules::may_have_peers(in))
        throw_bad_call("two nodes could each accept a change of '" + printable(r.type) +
                       "' with the same ETag; declare the type transactional, or leave out the condition");
}

/// During a rollout, the caller may have fields and rules that this program lacks.
void space_writer::take_callers_type() {
    auto* const type = body_.find_type(r_.type);
    if (!type || !type->known)
        throw boost::system::system_error(node_errc::unknown_type,
                                          "'" + printable(r_.type) + "' at a holder; declare it on every node");
    r_.declared = type->ops;
    if (auto const* const change = r_.as<operation_list>())
        for (auto const& text : *r_.lines)
            if (schema_line l; read_line(text, l) && l.type == r_.type && is_own_field(l.name))
                require_guard(*type->ops, l, *change);
    auto& registry = body_.types().registry;
    for (auto const& text : *r_.lines)
        if (schema_line l; read_line(text, l) && !registry.kinds().find(l.type, field_id(l.name, l.kind)))
            registry.add_line(text);
}

awaitable<void> space_writer::open_declared() {
    auto& type = body_.type_of(*r_.declared);
    if (r_.key.empty() && r_.action == write_action::create) {
        co_await ready(in_);
        if (auto const why = body_.context().ended()) throw boost::system::system_error(why);
        r_.key = rules::new_key_for(*r_.declared, body_.context());
        r_.has_new_key = true;
        // Nobody has had this key, so the file need not be asked.
        if (rules::makes_uuids(*r_.declared))
            result_.object = pinned(in_.body(), &body_.objects().create(type, r_.key));
    }
    if (r_.action == write_action::update || r_.action == write_action::call) {
        result_.object = co_await rules::get(in_, *r_.declared, r_.key);
        if (!r_.condition.life) r_.condition.life = result_.object.life();
    } else if (result_.object.is_empty()) {
        result_.object = co_await rules::insider::open(in_, *r_.declared, r_.key);
    }
    object_ = any_objects(in_).local(r_.type, r_.key);
}

bool space_writer::needs_rules() const {
    if (r_.action != write_action::change) return r_.action != write_action::erase;
    auto const& type = *found().type();
    auto const* const list = r_.as<operation_list>();
    return list && (r_.creates() || sets_guarded_field(type, list->all));
}

bool space_writer::needs_atomic() const {
    auto const& type = *found().type();
    auto const* const list = r_.as<operation_list>();
    return r_.as<own_edit>() || kept_ || (list && list->all.size() > 1) ||
           (!result_.existed && checks_new_objects(*type.ops, type.schema));
}

verdict space_writer::check_condition() const {
    if (auto const is = service::check_condition(r_.condition, found()); is != verdict::made) return is;
    return kept_ && kept_->is_full() ? verdict::too_many_kept : verdict::made;
}

/// Answers the request if it returns false. No wait may come between it and the change.
bool space_writer::may_change() {
    one_moment const moment(&body_);
    body_.turns().require_no_atomic();
    if (r_.condition.version) {
        found().prepare();
        body_.turns().try_seal();
    }
    before_ = last_entry();
    result_.existed = object_.exists() && !is_other_life();
    if (is_repeat()) return kept_->repeat(result_), false;
    result_.is = check_condition();
    return result_.is == verdict::made;
}

void space_writer::change() {
    apply_change(r_, result_.object, [this](operation const& one) { object_.change(one); });
    if (auto const* const edit = r_.as<own_edit>()) result_.json = edit->make(object_);
    if (r_.action == write_action::erase && !is_other_life()) object_.erase();

    auto const& o = found();
    bool const is_new = r_.action == write_action::create || (!result_.existed && o.shows());
    if (is_new && !r_.lines) check_new_object(*o.made_by(), o.key, o.value(), o.type()->schema);
    if (r_.shows_json && !(kept_ && r_.repeat.shows_current)) result_.json = object_.json();
    if (kept_) kept_->keep(result_);
}

/// The rules wait for unique values and for parents, and then make the change again.
rules::change space_writer::for_rules() {
    auto const make = [this] {
        if (is_repeat() || (!r_.creates() && check_condition() != verdict::made)) throw overtaken();
        change();
    };
    return {r_.type,
            r_.key,
            make,
            r_.creates(),
            false,
            r_.condition.life,
            r_.is_of_program ? &r_.first_run : nullptr,
            r_.shares_life(),
            r_.claims_key()};
}

void space_writer::take(rules::written const& done) {
    result_.made = done.made;
    result_.failure = done.failure;
    if (r_.declared) result_.object = std::move(result_.object).tied(done.life);
}

awaitable<void> space_writer::change_by_rules() {
    std::vector const what(1, for_rules());
    while (may_change()) try {
            auto const done = co_await rules::write_together(in_, what);
            take(done.front());
            if (result_.failure) std::rethrow_exception(result_.failure);
            if (kept_) kept_->count(result_);
            co_return;
        } catch (overtaken const&) { result_.json.reset(); } catch (rules::key_taken const&) {
            if (r_.action != write_action::change) throw;
            result_ = {.is = verdict::has_match, .existed = true}; // the condition has failed at another node
            co_return;
        }
}

awaitable<write_results> space_writer::write_together(space in, std::span<write_request> rows) {
    std::deque<space_writer> writers;
    std::vector<rules::change> changes;
    try {
        for (auto const& r : rows) {
            auto& one = writers.emplace_back(in, r);
            co_await one.open_declared();
            one.result_.existed = !r.creates();
            changes.push_back(one.for_rules());
        }
    } catch (...) {
        if (failure_unless_cancelled(); changes.empty()) throw;
    }
    write_results results;
    try {
        auto const done = co_await rules::write_together(in, changes);
        for (auto one = writers.begin(); auto const& made : done) {
            one->take(made);
            results.push_back(std::move(one++->result_));
        }
    } catch (overtaken const&) { results.push_back({verdict::has_match}); }
    for (auto k = results.size(); k < changes.size(); ++k) {
        if (!writers[k].r_.first_run) continue;
        rows[k].first_run = writers[k].r_.first_run;
        rows[k].key = writers[k].r_.key;
        rows[k].has_new_key = writers[k].r_.has_new_key;
    }
    co_return results;
}

/// Returns false if the request should wait for rights.
bool space_writer::attempt(rights_wait const* waiting) {
    one_moment const moment(&body_);
    if (!may_change()) return true;
    if ((r_.may_share_entry || r_.declared) && !needs_atomic()) { // a program may erase more than an atomic can
        change();
        if (r_.may_share_entry)
            result_.is = verdict::in_turn;
        else
            result_.made = in_.seal();
        return true;
    }
    try {
        result_.made = in_.atomic([&] { change(); });
    } catch (boost::system::system_error const& e) {
        if (e.code() != crdt_errc::too_few_rights) throw;
        auto const next = waiting ? waiting->after_attempt() : rights_wait::advice::give_up;
        if (next == rights_wait::advice::wait) return false;
        auto const why = next == rights_wait::advice::too_late
                             ? "the counter is high enough, but its rights did not arrive before the deadline"
                             : subject_of(e);
        if (!kept_) throw boost::system::system_error(e.code(), why);
        result_.made = in_.atomic([&] { kept_->keep_refused_spend(why, result_); });
    }
    if (kept_) kept_->count(result_);
    return true;
}

awaitable<void> space_writer::change_with_rights() {
    rights_wait const waiting(in_.body(), r_.wait_limit());
    while (!attempt(&waiting)) co_await waiting.next();
}

void space_writer::take_snapshot() {
    one_moment const moment(&body_);
    auto& o = found();
    result_.exists = o.shows() && !is_other_life();
    if (!result_.exists) return;
    o.prepare();
    body_.turns().try_seal();
    result_.snapshot = snapshot_bytes(o);
    result_.now_ms = o.now_ms();
}

awaitable<void> space_writer::confirm() {
    std::chrono::nanoseconds limit = std::chrono::nanoseconds::max();
    if (r_.copies || r_.deadline) limit = r_.wait_limit();
    co_await confirm_change(result_.made, r_.copies, limit);
    if (r_.confirm != confirmation::readable) co_return;
    co_await rules::save_all(in_);
    result_.is_spread = co_await rules::spread(in_);
}

/// The commit is on the disks of a majority of the voters, so only `copies` needs a further wait.
awaitable<write_result> space_writer::transact() {
    auto& context = body_.context();
    if (r_.declared)
        throw_bad_call("the type '" + printable(r_.type) + "' has become transactional; declare it so in this program");
    if (r_.as<own_edit>())
        throw_bad_call(
            "a text of a transactional type cannot be edited by its version; send operations, with If-Match");
    if (r_.type.starts_with("dunlin")) throw boost::system::system_error(node_errc::read_only);
    if (r_.may_begin && !r_.may_begin()) co_return write_result{verdict::too_late};
    bool const is_kept = !r_.repeat.key.empty();
    if (is_kept && context.kept_replies.sum(context.setup.clock->wall_now()) > r_.repeat.kept_max)
        co_return write_result{verdict::too_many_kept};
    if (found().made_by()->is_transactional()) r_.declared = found().made_by();
    r_.confirm = confirmation::saved;
    query_scope const scope(in_);
    result_ = co_await write_by_transaction(scope, r_);
    if (result_.is != verdict::made) co_return std::move(result_);
    if (is_kept) context.kept_replies.add(200 + result_.json.value_or("").size(), context.setup.clock->wall_now());
    result_.made = in_.seal();
    result_.token = result_.made.token();
    if (r_.copies) co_await confirm();
    co_return std::move(result_);
}

awaitable<write_result> space_writer::write() {
    if (auto const why = r_.copies ? body_.waits().refusal_of_copies(r_.copies) : boost::system::error_code())
        co_return write_result{.is = verdict::too_many_copies, .value = why.message()};
    if (!r_.tokens.empty()) co_await in_space::the_place().reach(in_, r_.tokens, r_.wait_limit());
    if (r_.lines) take_callers_type();
    if (r_.declared)
        co_await open_declared();
    else
        object_ = co_await any_objects(in_).open(r_.type, r_.key, boost::asio::use_awaitable);
    if (body_.types().registry.is_transactional(r_.type)) co_return co_await transact();
    require_exclusive_tags(in_, r_);
    if (!r_.repeat.key.empty()) kept_ = co_await reply_keeper::open(in_, r_.repeat, r_.wait_limit());
    if (auto const* const edit = r_.as<own_edit>(); edit && !is_repeat()) co_await edit->prepare(object_);
    if (r_.may_begin && !r_.may_begin()) co_return write_result{verdict::too_late};
    if (r_.action != write_action::erase && is_other_life()) throw_not_found(r_.type, r_.key);

    auto const* const method = r_.as<method_request>();
    if (method) {
        result_.value = co_await method->run(result_.object);
        result_.made = in_.seal(); // a method that has failed may have made changes too
    } else if (needs_rules()) {
        co_await change_by_rules();
    } else if (r_.waits_for_rights) {
        co_await change_with_rights();
    } else {
        attempt(nullptr);
    }
    if (r_.confirm == confirmation::readable && !r_.lines) co_return std::move(result_);

    result_.exists = object_.exists();
    if (kept_ && r_.repeat.shows_current) result_.json = r_.shows_json ? std::optional(object_.json()) : std::nullopt;
    if (r_.lines && !method) take_snapshot();
    if (result_.is != verdict::made) co_return std::move(result_);
    result_.token = result_.made.token();
    result_.has_entry = last_entry() > before_;
    if (r_.confirm != confirmation::none) co_await confirm();
    if (method) take_snapshot(); // only now, so that the last answer to concurrent calls shows all their changes
    co_return std::move(result_);
}

write_result create_at_once(space const& in, write_request const& r, bool is_only_node = false) {
    auto const& type = *r.declared;
    if (r.shares_life())
        if (auto found = rules::insider::open_now(in, type, r.key); found.exists())
            return {.is = verdict::has_match, .object = std::move(found).tied()};
    // The program may catch an error, and go on with its atomic. Any valid key stands for a random one.
    std::string const key = !r.key.empty()             ? r.key
                            : rules::makes_uuids(type) ? "00000000-0000-0000-0000-000000000000"
                                                       : "0";
    if (auto const* const values = r.as<draft>()) values->check(&key);
    auto const fill = [&](pinned const& to) { apply_change(r, to, nullptr); };
    return {.object = rules::create_now(in, type, r.key, fill,
                                        {r.is_of_program, {}, r.shares_life(), r.has_new_key || is_only_node})};
}

/// A type without lives has no rule that could wait. It ends after a failure, or before a key that needs more.
write_results create_without_rules(space const& in, std::span<write_request const> rows) {
    write_results all;
    all.reserve(rows.size());
    bool const is_only_node = in.body()->features().cleanups.is_only_node();
    try {
        for (auto const& r : rows) {
            if (r.key.empty() ? !rules::makes_uuids(*r.declared) : !rules::can_be_key(r.key)) break;
            if (r.claims_key() && !is_only_node) break;
            all.push_back(create_at_once(in, r, is_only_node));
        }
    } catch (...) { all.push_back({.failure = std::current_exception()}); }
    return all;
}

bool sets_plain_values(write_request const& r) {
    auto const* const values = r.as<draft>();
    return r.action == write_action::update && values &&
           std::ranges::none_of(values->fields, [](auto const& one) { return one.first->form->is_guarded; });
}

/// Such values need no trial, so the rows are one atomic. If one fails, nothing is changed, and the result is empty.
write_results update_without_rules(space const& in, std::span<write_request const> rows) {
    write_results all;
    try {
        auto const made = in.atomic([&] {
            all = in_space::write_in_atomic(in, rows);
            return !all.back().failure;
        });
        if (!made) return {};
        for (auto& one : all) one.made = made;
    } catch (boost::system::system_error const&) { return {}; } // such as an atomic that is too large
    return all;
}
} // namespace

awaitable<write_result> in_space::write(space in, write_request r) {
    space_writer one(std::move(in), std::move(r));
    co_return co_await one.write();
}

/// Erases wait for nothing, so they simply share the running turn.
awaitable<write_results> in_space::write_some(space in, std::span<write_request> rows) {
    std::vector<std::string> keys;
    for (auto const& r : rows)
        if (rules::can_be_key(r.key)) keys.push_back(r.key);
    auto const in_memory = co_await rules::insider::open_all(in, *rows.front().declared, std::move(keys));
    auto const& type = *rows.front().declared;
    if (rows.front().action == write_action::create && !type.has_lives() && rules::serves_at_once(in))
        if (auto done = create_without_rules(in, rows); !done.empty()) co_return done;
    if (std::ranges::all_of(rows, sets_plain_values) && rules::serves_at_once(in) &&
        !in.body()->types().registry.is_transactional(type.name()))
        if (auto done = update_without_rules(in, rows); !done.empty()) co_return done;
    if (rows.front().action != write_action::erase) co_return co_await space_writer::write_together(in, rows);
    for (auto& r : rows) r.may_share_entry = true;
    co_return co_await write_in_turn(in, rows);
}

std::optional<write_result> in_space::write_at_once(space const& in, write_request const& r) {
    auto const& type = *r.declared;
    bool const creates = r.action == write_action::create;
    auto const* const values = r.as<draft>();
    bool const needs_rules = r.action == write_action::update && (!sets_plain_values(r) || in.body()->overloaded());
    bool const is_local =
        !creates && !needs_rules && !in.body()->types().registry.is_transactional(r.type) && !type.is_transactional();
    auto object = is_local ? rules::get_at_once(in, type, r.key) : pinned();
    bool const is_unheard_of = creates && r.key.empty() && !type.has_lives() && rules::makes_uuids(type) &&
                               rules::serves_at_once(in) && !in.body()->overloaded();
    if (!atomic_now && !is_unheard_of && object.is_empty()) return std::nullopt;

    if (creates) return create_at_once(in, r);
    if (values) values->check(nullptr);
    if (object.is_empty()) object = rules::insider::open_now(in, type, r.key);
    write_result done{.object = std::move(object).tied(r.condition.life)};
    done.existed = done.object.exists();
    if (!done.existed && r.action != write_action::erase) throw_not_found(r.type, r.key);
    auto const change = [&] { apply_change(r, done.object, nullptr); };
    if (r.action == write_action::erase)
        done.object.erase();
    else
        atomic_now ? change() : void(in.atomic(change));
    return done;
}

write_results in_space::write_in_atomic(space const& in, std::span<write_request const> rows) {
    write_results all;
    try {
        for (auto const& r : rows) {
            bool const is_gone = r.action == write_action::update &&
                                 !rules::insider::open_now(in, *r.declared, r.key).tied(r.condition.life).exists();
            all.push_back(is_gone ? write_result{verdict::no_match} : write_at_once(in, r).value());
        }
    } catch (...) { all.push_back({.failure = std::current_exception()}); }
    return all;
}

bool sets_guarded_field(object_type const& type, std::vector<operation> const& all) {
    return type.has_lives && std::ranges::any_of(all, [&](operation const& one) {
               return !one.path.empty() && rules::is_guarded(*type.ops, one.path.front());
           });
}

/// Errors such as `stopped` also refuse a change, so a client would repeat it at another node.
boost::system::error_code after_change(boost::system::error_code ec) {
    if (!ec || ec == node_errc::timed_out || ec == node_errc::unsaved || ec == boost::asio::error::operation_aborted)
        return ec;
    return reworded(node_errc::unknown_outcome,
                    "the change was made, but the node or the space has ended before it was confirmed; repeat it only "
                    "if it had an Idempotency-Key, or if making it twice does no harm");
}

awaitable<void> confirm_change(receipt made, std::size_t copies, std::chrono::nanoseconds deadline) {
    try {
        co_await made.copies(copies, deadline, boost::asio::use_awaitable);
    } catch (boost::system::system_error const& e) {
        if (e.code() == boost::asio::error::operation_aborted) throw;
        throw unconfirmed(after_change(e.code()), made.token());
    }
}

} // namespace dunlin::service
