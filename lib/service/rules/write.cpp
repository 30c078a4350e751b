// Write: the steps of create() and update().
//
//   1. Make the change in an atomic. If it sets no guarded field, that is all. Otherwise undo it.
//   2. Find the targets of its references, and take its names. It waits for them in the order of the fields.
//   3. Make the change again (first_run.hpp). If it needs other names now, withdraw these and begin anew.
//   4. Save it, and confirm the names. If a target has ended meanwhile, erase the object.
#include "../../../crdt/erase_wins.hpp"
#include "../../../crdt/flag.hpp"
#include "../../../crdt/type/description.hpp"
#include "../../../crdt/type/index_values.hpp"
#include "../../../crdt/type/register_ops.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../../space/features/cleanups.hpp"
#include "first_run.hpp"
#include "references.hpp"

namespace dunlin::rules {

namespace {
[[noreturn]] void throw_key_taken(object const& o) {
    throw boost::system::system_error(node_errc::taken, printable(o.type->name) + " '" + printable(o.key) + "'");
}

std::uint64_t new_life(space_body& in) { return in.context().setup.chance->next() | 1; }

void set_created(space_body& in, object& o) {
    in.types().schema.add_own_field(*o.type, "dunlin.created", "F");
    static_cast<flag*>(o.made_by->own_field(o.value(), in.types().registry.kinds(), "dunlin.created", "F"))->enable();
}

/// Without a single value or a life, an object would cease to exist when its sets and maps are empty.
void mark_as_created(space_body& in, object& o) {
    auto const has_value = [&](auto const& m) {
        return m.type->kind()[0] == 'R' && m.type->live(field_in(o.value(), m));
    };
    if (!o.has_lives() && std::ranges::none_of(o.made_by->members(), has_value)) set_created(in, o);
}

/// A life needs a blank struct, so what has expired is erased in an entry of its own.
void make_room_for_life(space_body& in, object& o) {
    if (o.shows()) throw_key_taken(o);
    if (!o.has_lives() || o.made_by->is_blank(o.value())) return;
    if (in.turns().in_atomic())
        throw_bad_call("an atomic cannot create " + printable(o.type->name) + " '" + printable(o.key) +
                       "', because it has just been erased, or has expired; create it outside");
    in.turns().erase(o);
    in.seal();
    if (o.shows()) throw_key_taken(o); // a life was hidden
}

void begin(space_body& in, object& o, std::uint64_t life) {
    o.has_lives() ? in.turns().begin_life(o, life) : o.begin_anew();
}

awaitable<bool> has_any(scoped_field where, std::vector<std::string> sortable) {
    conditions among;
    among.add_one_of(where.indexed(), std::move(sortable));
    query_body asked(where.in, *where.type, among.plan());
    asked.range().limit = 1;
    asked.range().wants_total = false;
    auto const page = co_await read_exactly(std::move(asked));
    co_return !page.rows.empty();
}

struct guarded_value {
    struct_ops::member const* member;
    std::string value, name{}; // see unique_name_in()
    bool operator==(guarded_value const&) const = default;
};
using guarded_values = std::vector<guarded_value>;

class writing : public std::enable_shared_from_this<writing> {
public:
    writing(space in, held_object o, change what)
        : in_(std::move(in)), body_(*in_.body()), o_(std::move(o)), what_(std::move(what)),
          deadline_(body_.context().now() + usual_decision_deadline) {}

    /// Returns a receipt that is false if the object has changed meanwhile.
    awaitable<receipt> attempt();
    std::uint64_t life() const { return o_->has_lives() ? life_ : 0; }

private:
    struct target {
        struct_ops::member const* member;
        query_scope in;
        std::optional<holding> life;
    };
    struct name {
        guarded_value of;
        std::uint64_t version;
        std::vector<name_claim> claims{}; // one for each of hashes_of_name()
    };
    space const in_;
    space_body& body_;
    held_object const o_;
    change const what_;
    instant const deadline_;
    std::uint64_t life_ = 0, paired_version_ = 0;
    std::vector<target> targets_;
    std::vector<name> names_;
    std::optional<first_run> first_;

    guarded_values make_change();
    awaitable<void> find_target(guarded_value wanted);
    awaitable<void> catch_up_on(query_scope scope, std::string key);
    awaitable<void> prepare_name(guarded_value wanted);
    awaitable<void> take_names();
    name_claim::group claims();
    void choose_paired_version();
    bool is_as_before() const;
    receipt commit(guarded_values const& wanted);
    awaitable<void> withdraw_names();
    awaitable<void> confirm_names(receipt made);
    awaitable<void> check_targets();
    awaitable<void> finish(receipt made);
    void finish_without_caller(receipt made);
    void erase_own_life();
    [[noreturn]] void throw_taken(guarded_value const& wanted) const;
};

void writing::throw_taken(guarded_value const& wanted) const {
    throw boost::system::system_error(node_errc::taken, printable(what_.type + "." + wanted.member->name) + " " +
                                                            name_text(*o_->made_by, *wanted.member, wanted.name));
}

/// Returns the guarded fields that get another value. The others are not written, because that could outrank a rename.
guarded_values writing::make_change() {
    auto& o = *o_;
    guarded_values all;
    for (auto const& m : o.made_by->members())
        if (m.is_guarded()) all.push_back({&m, value_in(o.value(), m)});
    bool const repeats = first_ && first_->can_repeat();
    if (what_.creates) begin(body_, o, life_);
    body_.turns().may_change_guarded = true;
    auto const end = [](bool* may) { *may = false; };
    std::unique_ptr<bool, decltype(end)> const permit(&body_.turns().may_change_guarded, end);
    repeats ? first_->repeat() : what_.make();
    if (first_ && !repeats) first_->require_kept_values();
    if (what_.creates) mark_as_created(body_, o);
    if (!o.live()) return {};
    bool const writes_pairs = std::ranges::any_of(all, [&](guarded_value const& one) {
        auto const* const field = field_in(o.value(), *one.member);
        bool const is_first = register_ops::is_written(field) && !register_ops::has_write(field);
        return one.member->rules->is_paired && (is_first || (one.value != value_in(o.value(), *one.member) &&
                                                             (register_ops::is_written(field) || !what_.is_import)));
    });
    std::erase_if(all, [&](guarded_value& one) {
        auto* const field = field_in(o.value(), *one.member);
        auto const& ops = *static_cast<register_ops const*>(one.member->type);
        auto const before = std::exchange(one.value, ops.shown(field));
        bool const is_reset = static_cast<register_body*>(field)->is_dirty() && !register_ops::is_written(field);
        bool const is_missing = what_.creates && !ops.live(field) && ops.kind() != "Ra";
        if (is_missing && !ops.default_value() && !what_.is_import)
            throw_bad_call(printable(what_.type + "." + one.member->name) +
                           " needs a value; set it, or make the field optional");
        if ((is_reset && !what_.is_import) || (is_missing && ops.default_value())) ops.offer(field, one.value);
        if (writes_pairs && one.member->rules->is_paired) return !ops.offer(field, one.value);
        if (!register_ops::is_written(field)) return true;
        if (before != one.value || !register_ops::has_write(field)) return false;
        ops.rollback(field);
        return true;
    });
    for (auto& one : all)
        if (one.member->rules->is_unique) one.name = unique_name_in(*o.made_by, o.value(), *one.member);
    return all;
}

awaitable<void> writing::find_target(guarded_value wanted) {
    auto const& type = wanted.member->rules->cascade_from;
    auto const key = target_key(*wanted.member, wanted.value);
    auto found = co_await find_parent(in_, type, key);
    if (!key.empty() && !found.life && !what_.is_import) throw_not_found(type, key);
    if (found.life && found.in.shards() && is_named(in_)) warn_of_missing_cascade(in_, *wanted.member);
    targets_.push_back({wanted.member, std::move(found.in), std::move(found.life)});
}

/// The caller may just have freed the value at another holder of that object's shard.
awaitable<void> writing::catch_up_on(query_scope scope, std::string key) {
    holding const other{.key = std::move(key)};
    try {
        co_await standing_of(in_, scope, what_.type, other, std::string(), std::string(), true);
    } catch (boost::system::system_error const& e) {
        if (e.code() == boost::asio::error::operation_aborted) throw; // otherwise the value counts as taken
    }
}

/// The index knows the objects from before the rule, which have no holdings.
awaitable<void> writing::prepare_name(guarded_value wanted) {
    auto const& m = *wanted.member;
    auto const version = what_.creates ? 0
                         : m.rules->is_paired
                             ? paired_version_
                             : next_version(body_.context(), register_ops::stamp(field_in(o_->value(), m)));
    auto& own = names_.emplace_back(name{wanted, version});
    if (!m.rules->is_unique) co_return;
    auto const hashes = hashes_of_name(m, wanted.name);
    if (hashes.empty()) co_return;
    auto const* const life = o_->made_by->life_in(o_->value());
    holding const mine{.key = what_.key,
                       .life = life_,
                       .version = version,
                       .token = token_of(body_, what_.creates ? dot() : life->beginning())};
    auto const scope = co_await scope_of(in_);
    scoped_field const where{scope, o_->made_by, &m, true};
    for (bool is_sure = !scope.shards() || what_.is_import;; is_sure = true) {
        auto keys = co_await run_at(in_, scope.executor(), keys_with(where, wanted.name, 2));
        std::erase(keys, what_.key);
        if (keys.empty()) break;
        if (is_sure) throw_taken(wanted);
        co_await catch_up_on(scope, keys.front());
    }
    for (auto const& hash : hashes) own.claims.emplace_back(in_, scope, what_.type, m.name, hash, deadline_).want(mine);
}

name_claim::group writing::claims() {
    name_claim::group all;
    for (auto& one : names_)
        for (auto& claim : one.claims) all.push_back(&claim);
    return all;
}

awaitable<void> writing::take_names() {
    auto const when =
        what_.creates && body_.features().cleanups.is_alone() ? deciding::timing::early : deciding::timing::usual;
    co_await name_claim::take_free(claims(), when);
    for (auto& one : names_)
        for (auto& claim : one.claims) {
            bool const is_ours = co_await claim.take(one.version);
            if (!is_ours) throw_taken(one.of);
            if (!what_.creates) one.version = std::max(one.version, claim.version());
        }
}

/// It is above the stamps of the paired fields, and above the holdings that an earlier attempt has met.
void writing::choose_paired_version() {
    std::optional<std::uint64_t> seen;
    for (auto const& m : o_->made_by->members())
        if (m.rules && m.rules->is_paired)
            seen = std::max(seen.value_or(0), register_ops::stamp(field_in(o_->value(), m)));
    if (!seen) return;
    for (auto const& one : names_) seen = std::max(*seen, one.version);
    paired_version_ = next_paired_version(body_.context(), *seen);
}

bool writing::is_as_before() const {
    auto const& o = *o_;
    if (what_.creates) return o.made_by->is_blank(o.value()) && !o.made_by->life_in(o.value())->is_barred(life_);
    return o.shows() && o.life() == life_ && std::ranges::all_of(names_, [&](name const& one) {
               return register_ops::stamp(field_in(o.value(), *one.of.member)) < one.version &&
                      (!one.of.member->rules->is_paired || one.version == paired_version_);
           });
}

receipt writing::commit(guarded_values const& wanted) {
    // A node that joins now must not get an object whose holding a crash can still undo.
    body_.turns().hold_entries(std::ranges::any_of(claims(), &name_claim::is_early));
    auto const end = [](space_turns* turns) { turns->hold_entries(false); };
    std::unique_ptr<space_turns, decltype(end)> const held_back(&body_.turns(), end);
    return in_.atomic([&] {
        if (!is_as_before()) return false;
        auto& o = *o_;
        cleanups::names freed;
        for (auto const& one : names_)
            if (auto const& m = *one.of.member; !what_.creates && m.rules->is_unique)
                freed[m.name] = hashes_of_name(m, unique_name_in(*o.made_by, o.value(), m));
        if (make_change() != wanted) return false;
        for (auto const& one : names_) register_ops::raise_stamp(field_in(o.value(), *one.of.member), one.version);
        for (auto const& one : targets_)
            bind_to_life(body_.types().registry.kinds(), o, *one.member, name_of(one.in), one.life);
        if (!freed.empty()) body_.features().cleanups.note(o, {}, freed);
        return true;
    });
}

awaitable<void> writing::withdraw_names() {
    for (auto& one : names_) try {
            for (auto& claim : one.claims) co_await claim.withdraw();
        } catch (boost::system::system_error const& e) {
            if (e.code() == boost::asio::error::operation_aborted) throw;
            co_return; // the next caller that wants a name voids it
        }
}

void writing::erase_own_life() {
    if (o_->shows() && o_->life() == life_) body_.turns().erase(*o_);
}

awaitable<void> writing::confirm_names(receipt made) {
    auto const all = claims();
    if (all.empty()) co_return;
    auto const token = made.token();
    unsigned const copies = !made.durable() && body_.gossip().contact().has_members() ? 1 : 0;
    co_await made.copies(copies, usual_decision_deadline, boost::asio::use_awaitable);
    bool const is_sure = body_.features().cleanups.is_alone() && std::ranges::all_of(all, &name_claim::is_early);
    if (rare_path<"alone: a name is confirmed later">(is_sure)) {
        for (auto const* const claim : all) claim->confirm_later(token);
        co_return;
    }
    co_await name_claim::try_to_confirm(all, token);
    for (auto& one : names_)
        for (auto& claim : one.claims) {
            bool const is_ours = co_await claim.confirm(token);
            if (!rare_path<"names: a holding was revoked">(!is_ours)) continue;
            if (what_.creates) erase_own_life();
            throw_taken(one.of);
        }
}

/// The cleanup of a target in another space may have ended before it could see this object.
awaitable<void> writing::check_targets() {
    for (auto const& one : targets_) {
        if (!one.life) continue;
        auto const& type = one.member->rules->cascade_from;
        auto const found = co_await standing_of(in_, one.in, type, *one.life, std::string(), std::string());
        if (found != standing::over) continue;
        erase_own_life();
        throw_not_found(type, one.life->key);
    }
}

/// It may run twice.
awaitable<void> writing::finish(receipt made) {
    if (!made) co_return co_await withdraw_names();
    co_await confirm_names(made);
    // The caller may erase the old target next. No order of entries ties that erase to this move.
    auto const is_elsewhere = [&](target const& one) { return name_of(one.in) != in_.name(); };
    if (!what_.creates && std::ranges::any_of(targets_, is_elsewhere)) {
        co_await save_all(in_);
        if (body_.context().setup.is_shard) co_await spread_to_half(in_);
    }
    co_await check_targets();
}

/// A cancelled coroutine cannot wait any more. This one ends at its deadline, or with the space.
void writing::finish_without_caller(receipt made) {
    boost::asio::co_spawn(in_.executor(), finish(std::move(made)),
                          [kept = shared_from_this()](std::exception_ptr const&) {});
}

awaitable<receipt> writing::attempt() {
    body_.turns().require_no_atomic();
    body_.turns().try_seal();
    // Otherwise the new object would have the children of the old one for a moment, and keep those without a binding.
    for (auto time = std::chrono::microseconds(200); what_.creates; time *= 2) {
        make_room_for_life(body_, *o_);
        if (time > std::chrono::seconds(1) || !body_.features().cleanups.awaits_cascade(*o_)) break;
        co_await pause(in_, time);
        body_.turns().try_seal();
    }
    bool const is_replaced = what_.how.life && !o_->made_by->find_life(o_->value(), *what_.how.life);
    if (!what_.creates && (!o_->shows() || is_replaced)) throw_not_found(what_.type, what_.key);
    life_ = what_.creates ? new_life(body_) : o_->life();
    choose_paired_version();
    targets_.clear();
    names_.clear();
    guarded_values wanted;
    auto made = in_.atomic([&] {
        wanted = make_change();
        if (!wanted.empty() && what_.how.is_of_program) first_.emplace(in_, *o_);
        return wanted.empty();
    });
    if (made) co_return made;
    if (first_) first_->undone();
    body_.turns().require_lives_known();
    names_.reserve(wanted.size());
    std::exception_ptr failure;
    try {
        for (auto const& one : wanted)
            if (!one.member->rules->cascade_from.empty()) co_await find_target(one);
        for (auto const& one : wanted)
            if (one.member->rules->is_unique || one.member->rules->is_paired) co_await prepare_name(one);
        if (!names_.empty()) co_await take_names();
        made = commit(wanted);
    } catch (std::exception const&) { failure = std::current_exception(); }
    try {
        co_await finish(made);
    } catch (boost::system::system_error const& e) {
        if (e.code() == boost::asio::error::operation_aborted) finish_without_caller(made);
        throw;
    }
    if (failure) std::rethrow_exception(failure);
    co_return made;
}

} // namespace

awaitable<std::pair<receipt, std::uint64_t>> write_life(space in, change what) {
    constexpr int attempts = 8;
    auto const o = co_await held_object::open(in, what.type, what.key);
    if (what.creates && !what.is_import && o->has_lives() && !o->shows())
        co_await require_no_heritage(in, what.type, what.key);
    auto const one = std::make_shared<writing>(in, o, what);
    for (int k = 0; k < attempts; ++k) {
        auto made = co_await one->attempt();
        if (made) co_return std::pair(std::move(made), one->life());
    }
    throw_bad_call("the unique fields and references of " + printable(what.type) +
                   " got other values each time; compute them before the call, and not in its function");
}

/// Without lives, two nodes that create the same key both keep their additions.
void warn_of_first_counts(space_body& in, object const& o) {
    if (o.has_lives() || o.type->has_warned_of_counts) return;
    for (auto const& m : o.made_by->members()) {
        if ((m.type->kind() != "C" && m.type->kind() != "B") || !m.type->live(field_in(o.value(), m))) continue;
        o.type->has_warned_of_counts = true;
        node_alarm warning("create() gives the counter " + printable(o.type->name + "." + m.name) +
                               " a first value. If two nodes create the same key at once, their values add up; give "
                               "the struct erase_wins, let create() choose the key, or claim the key first",
                           severity::warning, "first counts of " + o.type->name);
        warning.kind = alarm_kind::setting;
        return in.context().setup.alarm(warning);
    }
}

bool makes_uuids(struct_ops const& type) { return !type.keys() || type.keys()->value.name != "digits"; }

/// A random number needs no coordination. With 53 bits, JavaScript reads it exactly.
std::string new_key_for(struct_ops const& type, space_context const& in) {
    constexpr std::uint64_t least = 1'000'000'000'000'000, end = std::uint64_t(1) << 53;
    return makes_uuids(type) ? new_key(in) : std::to_string(least + in.setup.chance->below(end - least));
}

bool is_guarded(struct_ops const& type, std::string_view field) {
    return std::ranges::any_of(type.members(),
                               [&](auto const& m) { return m.is_guarded() && m.name.starts_with(field); });
}

void add_names(std::size_t row, struct_ops const& type, void const* fields, std::vector<wanted_name>& to) {
    for (auto const& m : type.members())
        if (m.rules && m.rules->is_unique && (m.type->live(field_in(fields, m)) || m.type->has_default()))
            if (auto value = unique_name_in(type, fields, m); !hash_of_name(m, value).empty())
                to.push_back({row, m.name, std::move(value)});
}

awaitable<std::optional<wanted_name>> first_taken(space in, struct_ops const& type, std::vector<wanted_name> all) {
    if (all.empty()) co_return std::nullopt;
    auto const scope = co_await scope_of(in);
    for (auto const& m : type.members()) { // usually none is taken, and one query for each field shows that
        auto const is_of_field = [&](wanted_name const& one) { return one.field == m.name; };
        std::vector<std::string> values;
        for (auto const& one : all)
            if (is_of_field(one)) values.push_back(sortable_value(kind_of_unique_name(m), one.value));
        if (values.empty()) continue;
        scoped_field const where{scope, &type, &m, true};
        bool const is_any_taken = co_await run_at(in, scope.executor(), has_any(where, std::move(values)));
        if (!is_any_taken) std::erase_if(all, is_of_field);
    }
    for (auto const& one : all) {
        scoped_field const where{scope, &type,
                                 &*std::ranges::find(type.members(), one.field, &struct_ops::member::name), true};
        auto const keys = co_await run_at(in, scope.executor(), keys_with(where, one.value, 1));
        if (!keys.empty()) co_return one;
    }
    co_return std::nullopt;
}

awaitable<receipt> write(space in, change what) {
    auto const done = co_await write_life(std::move(in), std::move(what));
    co_return done.first;
}

void keep_if_empty(space_body& in, object& o) {
    if (!o.shows() && !o.is_over()) set_created(in, o);
}

pinned create_now(space const& in, struct_ops const& type, std::string const& key, filler const& fill,
                  write_options how) {
    auto& body = *in.body();
    if (std::ranges::any_of(type.members(), [](auto const& m) { return m.rules && m.rules->is_unique; }))
        throw_bad_call(printable(type.name()) + " has a unique field, so creating it must wait for other nodes; do "
                                                "that outside of an atomic, or in a transaction");
    bool const has_targets = std::ranges::any_of(type.members(), &struct_ops::member::is_guarded);
    auto& known = body.type_of(type);
    auto object = key.empty() && makes_uuids(type)
                      ? pinned(in.body(), &body.objects().create(known, new_key(body.context())))
                      : insider::open_now(in, type, key.empty() ? new_key_for(type, body.context()) : key);
    auto& o = *body.find(known, object.key());
    if (!body.turns().in_atomic()) body.seal();
    make_room_for_life(body, o);
    auto const make = [&] {
        begin(body, o, new_life(body));
        auto const end = [before = std::exchange(body.turns().new_with_targets, &o)](space_turns* turns) {
            turns->new_with_targets = before;
        };
        std::unique_ptr<space_turns, decltype(end)> const permit(&body.turns(), end);
        fill(object);
        if (has_targets) bind_in_space(in, o);
        check_new_object(type, o.key, o.value(), known.schema);
        mark_as_created(body, o);
    };
    body.turns().in_atomic() && !has_targets ? make() : void(in.atomic(make));
    if (how.is_of_program && !key.empty()) warn_of_first_counts(body, o);
    return std::move(object).tied();
}

} // namespace dunlin::rules
