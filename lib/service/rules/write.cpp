#include "write.hpp"
#include "../../../crdt/erase_wins.hpp"
#include "../../../crdt/type/description.hpp"
#include "../../../crdt/type/origins.hpp"
#include "../../../crdt/type/register_ops.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
#include "../../call/awaited.hpp"
#include "../../space/features/cleanups.hpp"
#include "first_run.hpp"
#include "key_sequence.hpp"
#include <deque>

namespace dunlin::rules {

namespace {
[[noreturn]] void throw_key_taken(object const& o) {
    throw key_taken(reworded(node_errc::taken, "another object has this key; choose a different one"),
                    printable(o.type()->name) + " '" + printable(o.key) + "'");
}

std::uint64_t new_life(space_body& in) { return in.context().setup.chance->next() | 1; }

std::uint64_t shared_life(object const& o) {
    auto const* const lives = o.made_by()->life_in(o.value());
    return lives ? lives->next_shared() : 0;
}

void record_origin(space_body& in, object& o, std::uint8_t rank) {
    if (!o.has_lives() && !o.live()) return; // it has no initial values
    for (auto const& m : o.made_by()->members())
        if (rank < origins::claimed && m.type->kind() == "B" && m.type->live(field_in(o.value(), m)))
            throw_bad_call("several nodes may create this key at once, so the first value of the bounded counter " +
                           printable(o.type()->name + "." + m.name) + " could count twice; use create()");
    in.types().schema.add_own_field(*o.type(), origin_line, "Rs");
    origins(*o.made_by(), o.value()).record(in.types().registry.kinds(), rank);
}

[[noreturn]] void throw_unclaimed(std::string const& type) {
    throw boost::system::system_error(
        reworded(node_errc::no_majority,
                 "create() with a chosen key needs a node that has caught up, and a majority of the voters; `dunlin "
                 "decisions` says who is missing, and `dunlin remove` removes a member that is gone for good. "
                 "get_or_create(), create_missing(), open() and create() without a key need no other node"),
        printable(type));
}

/// Without a single value or a life, an object would cease to exist when its sets and maps are empty.
void mark_as_created(space_body& in, object& o) {
    auto const has_value = [&](auto const& m) {
        return m.type->kind()[0] == 'R' && m.type->live(field_in(o.value(), m));
    };
    if (!o.has_lives() && std::ranges::none_of(o.made_by()->members(), has_value))
        in.turns().set_own_flag(o, created_line);
}

/// Throws `taken` if the key exists. Erases an expired object first, because a life needs a blank struct.
void make_room_for_life(space_body& in, object& o) {
    if (o.shows()) throw_key_taken(o);
    if (!o.has_lives() || o.made_by()->is_blank(o.value())) return;
    if (in.turns().in_atomic())
        throw_bad_call("an atomic cannot create " + printable(o.type()->name) + " '" + printable(o.key) +
                       "', because it has just been erased, or has expired; create it outside");
    in.turns().erase(o);
    in.seal();
    if (o.shows()) throw_key_taken(o); // a life was hidden
}

void begin(space_body& in, object& o, std::uint64_t life) {
    if (o.has_lives() && !life) in.types().schema.add_own_field(*o.type(), origin_line, "Rs");
    o.has_lives() ? in.turns().begin_life(o, life) : o.begin_anew();
}

/// One change on its way through the steps.
class writing {
public:
    std::exception_ptr failure;

    writing(space const& in, held_object o, change what)
        : in_(in), body_(*in.body()), o_(std::move(o)), what_(std::move(what)),
          deadline_(body_.context().now() + usual_decision_deadline) {}

    /// Step 1. The receipt is true if the change stays.
    awaitable<receipt> try_change(bool may_stay);
    /// These three are step 2.
    awaitable<void> prepare();
    name_claim::group claims();
    awaitable<void> await_names();
    /// Step 3, inside the atomic. Returns false if the object has changed meanwhile, or needs other names now.
    bool make(bool is_first);
    /// Step 4.
    awaitable<void> finish(std::string token, bool is_confirmed);

    bool creates() const { return what_.creates; }
    bool is_of_program() const { return what_.first; }
    bool changes_others() const { return first() && first()->changes_others(); }
    bool needs_nothing() const { return wanted_.empty() && !needs_key_; }
    /// Gives a failure of the voters the words of a chosen key, if nothing else needs them.
    void explain(boost::system::error_code failed) const;
    std::uint64_t life() const { return o_->has_lives() ? life_ : 0; }

private:
    struct target {
        struct_ops::member const* member;
        query_scope in;
        std::optional<holding> life;
    };
    struct name {
        guard of;
        std::uint64_t version;
        std::vector<name_claim> claims{}; // one for each of hashes_of_name()
    };
    space const in_;
    space_body& body_;
    held_object const o_;
    change const what_;
    instant const deadline_;
    std::uint64_t life_ = 0, paired_version_ = 0;
    std::vector<guard> wanted_;
    std::vector<target> targets_;
    std::vector<name> names_;
    bool needs_key_ = false;
    std::optional<name_claim> key_; // see prepare()

    first_run const* first() const { return what_.first ? what_.first->get() : nullptr; }
    std::vector<guard> make_change();
    awaitable<void> find_target(guard wanted);
    awaitable<void> catch_up_on(query_scope scope, std::string key);
    awaitable<void> prepare_name(guard wanted);
    void choose_paired_version();
    bool is_as_before() const;
    void erase_own_life();
};

/// Returns the guarded fields that get another value. The others are not written, because that could outrank a rename.
std::vector<guard> writing::make_change() {
    auto& o = *o_;
    std::vector<guard> all;
    for (auto const& m : o.made_by()->members())
        if (m.is_guarded()) all.emplace_back(o, m);
    bool const repeats = first() && first()->is_recorded();
    if (repeats) first()->require_repeatable();
    if (what_.creates && !what_.is_import) body_.turns().let_erases_win(*o.type());
    if (what_.creates) begin(body_, o, life_);
    body_.turns().may_change_guarded = true;
    auto const end = [](bool* may) { *may = false; };
    std::unique_ptr<bool, decltype(end)> const permit(&body_.turns().may_change_guarded, end);
    repeats ? first()->repeat() : what_.make();
    if (what_.shares_life) record_origin(body_, o, origins::unclaimed);
    if (what_.creates) mark_as_created(body_, o);
    if (!o.live()) return {};
    if (what_.creates) fill_guarded_fields(o, what_.is_import);
    bool const writes_pairs = std::ranges::any_of(all, [&](guard const& one) {
        auto const* const field = field_in(o.value(), *one.member);
        bool const is_first = register_ops::is_written(field) && !register_ops::has_write(field);
        return one.member->rules->is_paired && (is_first || (one.value != value_in(o.value(), *one.member) &&
                                                             (register_ops::is_written(field) || !what_.is_import)));
    });
    std::erase_if(all, [&](guard& one) {
        auto* const field = field_in(o.value(), *one.member);
        auto const& ops = *static_cast<register_ops const*>(one.member->type);
        auto const before = std::exchange(one.value, ops.shown(field));
        bool const is_reset = static_cast<register_body*>(field)->is_dirty() && !register_ops::is_written(field);
        if (is_reset && !what_.is_import) ops.offer(field, one.value);
        if (writes_pairs && one.member->rules->is_paired) return !ops.offer(field, one.value);
        if (!register_ops::is_written(field)) return true;
        if (before != one.value || !register_ops::has_write(field)) return false;
        ops.rollback(field);
        return true;
    });
    for (auto& one : all) one = guard(o, *one.member);
    return all;
}

awaitable<void> writing::find_target(guard wanted) {
    auto const& type = wanted.member->rules->cascade_from;
    auto const key = wanted.parent_key();
    auto found = co_await find_parent(in_, type, key);
    if (wanted.needs_parent(*o_->made_by()) && !found.life && !what_.is_import)
        throw_not_found(type, shown_target(*wanted.member, key));
    if (found.life) require_reachable(in_, *wanted.member, name_of(found.in));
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
awaitable<void> writing::prepare_name(guard wanted) {
    auto const& m = *wanted.member;
    auto const version = what_.creates ? 0
                         : m.rules->is_paired
                             ? paired_version_
                             : next_version(body_.context(), register_ops::stamp(field_in(o_->value(), m)));
    auto& own = names_.emplace_back(name{wanted, version});
    if (!wanted.takes_name()) co_return;
    auto const beginning =
        life_ ? o_->made_by()->life_in(o_->value())->beginning() : origins(*o_->made_by(), o_->value()).any();
    holding const mine{.key = what_.key,
                       .life = life_,
                       .version = version,
                       .token = token_of(body_, what_.creates ? dot() : beginning)};
    auto const scope = co_await scope_of(in_);
    scoped_field const where{scope, o_->made_by(), &m, true};
    for (bool is_sure = !scope.shards() || what_.is_import;; is_sure = true) {
        auto keys = co_await run_at(in_, scope.executor(), keys_with(where, wanted.name, 2));
        std::erase(keys, what_.key);
        if (keys.empty()) break;
        if (is_sure) wanted.throw_taken(*o_->made_by());
        co_await catch_up_on(scope, keys.front());
    }
    for (auto const& hash : hashes_of_name(m, wanted.name))
        own.claims.emplace_back(in_, scope, what_.type, m.name, hash, deadline_).want(mine);
}

name_claim::group writing::claims() {
    name_claim::group all;
    if (key_) all.push_back(&*key_);
    for (auto& one : names_)
        for (auto& claim : one.claims) all.push_back(&claim);
    return all;
}

awaitable<void> writing::await_names() {
    bool has_key = true;
    if (key_) has_key = co_await key_->take(0);
    if (!has_key) throw_key_taken(*o_);
    for (auto& one : names_)
        for (auto& claim : one.claims) {
            bool const is_ours = co_await claim.take(one.version);
            if (!is_ours) one.of.throw_taken(*o_->made_by());
            if (!what_.creates) one.version = std::max(one.version, claim.version());
        }
}

/// It is above the stamps of the paired fields, and above the holdings that an earlier attempt has met.
void writing::choose_paired_version() {
    std::optional<std::uint64_t> seen;
    for (auto const& m : o_->made_by()->members())
        if (m.rules && m.rules->is_paired)
            seen = std::max(seen.value_or(0), register_ops::stamp(field_in(o_->value(), m)));
    if (!seen) return;
    for (auto const& one : names_) seen = std::max(*seen, one.version);
    paired_version_ = next_paired_version(body_.context(), *seen);
}

bool writing::is_as_before() const {
    auto const& o = *o_;
    if (what_.creates && !o.has_lives()) return !o.shows();
    if (what_.creates) return o.made_by()->is_blank(o.value()) && !o.made_by()->life_in(o.value())->is_barred(life_);
    return o.shows() && o.life() == life_ && std::ranges::all_of(names_, [&](name const& one) {
               return register_ops::stamp(field_in(o.value(), *one.of.member)) < one.version &&
                      (!one.of.member->rules->is_paired || one.version == paired_version_);
           });
}

void writing::explain(boost::system::error_code failed) const {
    if (needs_key_ && failed == node_errc::no_majority && std::ranges::none_of(wanted_, &guard::takes_name))
        throw_unclaimed(what_.type);
}

awaitable<receipt> writing::try_change(bool may_stay) {
    if (what_.claims_key && !body_.context().cluster.is_known) co_await await_roster(in_);
    // Otherwise the new object would have the children of the old one for a moment, and keep those without a binding.
    for (auto time = std::chrono::microseconds(200); what_.creates; time *= 2) {
        body_.turns().try_seal();
        make_room_for_life(body_, *o_);
        if (time > std::chrono::seconds(1) || !body_.features().cleanups.awaits_cascade(*o_)) break;
        co_await pause(in_, time);
    }
    one_moment const moment(&body_);
    bool const is_replaced = what_.life && !o_->made_by()->find_life(o_->value(), *what_.life);
    if (!what_.creates && (!o_->shows() || is_replaced)) throw_not_found(what_.type, what_.key);
    life_ = !what_.creates ? o_->life() : what_.shares_life ? shared_life(*o_) : new_life(body_);
    key_.reset();
    needs_key_ = what_.claims_key && !body_.features().cleanups.is_only_node();
    choose_paired_version();
    targets_.clear();
    names_.clear();
    auto made = in_.atomic([&] {
        wanted_ = make_change();
        bool const stays = may_stay && needs_nothing();
        if (!stays && what_.first) *what_.first = std::make_shared<first_run>(in_, *o_);
        return stays;
    });
    if (!made && what_.first) (*what_.first)->undone();
    co_return made;
}

/// A holding stands for the writes of one caller, so a creation that takes a name cannot share its life. But it has
/// the voters anyway, and takes its key like a name.
awaitable<void> writing::prepare() {
    bool const leaves_shared_life = what_.shares_life && std::ranges::any_of(wanted_, &guard::takes_name);
    if (leaves_shared_life) life_ = new_life(body_);
    // The claim of an object that all nodes had is gone, so this node must have that object.
    while (needs_key_ && !in_.synced()) {
        if (body_.context().now() >= deadline_) throw_unclaimed(what_.type);
        co_await pause(in_, std::chrono::milliseconds(5));
    }
    if (needs_key_ || leaves_shared_life) {
        auto const scope = co_await scope_of(in_);
        key_.emplace(in_, scope, what_.type, "", hash_of_key(what_.key), deadline_)
            .want({.key = what_.key, .life = o_->has_lives() ? life_ : holding::no_life});
    }
    names_.reserve(wanted_.size());
    for (auto const& one : wanted_)
        if (one.is_reference()) co_await find_target(one);
    for (auto const& one : wanted_)
        if (one.member->rules->is_unique || one.member->rules->is_paired) co_await prepare_name(one);
}

/// A change that may be refused, or whose function must run again, is left to the beginning of the next batch.
bool writing::make(bool is_first) {
    if (!is_as_before() || (!is_first && first() && !(first()->is_recorded() && first()->is_current()))) return false;
    auto& o = *o_;
    cleanups::names freed;
    for (auto const& one : names_)
        if (auto const& m = *one.of.member; !what_.creates && m.rules->is_unique)
            freed[m.name] = hashes_of_name(m, unique_name_in(*o.made_by(), o.value(), m));
    if (make_change() != wanted_) return false;
    for (auto const& one : names_) register_ops::raise_stamp(field_in(o.value(), *one.of.member), one.version);
    for (auto const& one : targets_)
        bind_to_life(body_.types().registry.kinds(), o, *one.member, name_of(one.in), one.life);
    if (!freed.empty()) body_.features().cleanups.note(o, {}, freed);
    if (needs_key_) body_.features().cleanups.note_claim(o);
    if (needs_key_ && !o.has_lives()) {
        body_.turns().set_own_flag(o, anew_line); // an erase of an earlier object of this key may be on its way
        record_origin(body_, o, std::uint8_t(origins::claimed + key_->revoked_holdings()));
    }
    return true;
}

void writing::erase_own_life() {
    if (o_->shows() && o_->life() == life_) body_.turns().erase(*o_);
}

awaitable<void> writing::finish(std::string token, bool is_confirmed) {
    bool has_key = true;
    if (key_ && !is_confirmed) has_key = co_await key_->confirm(token);
    if (!has_key && !o_->has_lives())
        throw boost::system::system_error(
            reworded(node_errc::timed_out, "this create() took so long that another call may have got its key; if "
                                           "none has, it has taken effect"),
            printable(what_.type) + " '" + printable(what_.key) + "'");
    if (!has_key) {
        erase_own_life();
        throw_key_taken(*o_);
    }
    for (auto& one : is_confirmed ? std::span<name>() : names_)
        for (auto& claim : one.claims) {
            bool const is_ours = co_await claim.confirm(token);
            if (!rare_path<"names: a holding was revoked">(!is_ours)) continue;
            if (what_.creates) erase_own_life();
            one.of.throw_taken(*o_->made_by());
        }
    // The caller may erase the old target next. No order of entries ties that erase to this move.
    auto const is_elsewhere = [&](target const& one) { return name_of(one.in) != in_.name(); };
    if (!what_.creates && std::ranges::any_of(targets_, is_elsewhere)) {
        co_await save_all(in_);
        if (body_.context().setup.is_shard) co_await spread_to_half(in_);
    }
    // The cleanup of a target in another space may have ended before it could see this object.
    for (auto const& one : targets_) {
        if (!one.life) continue;
        auto const& type = one.member->rules->cascade_from;
        auto const found = co_await standing_of(in_, one.in, type, *one.life, std::string(), std::string());
        if (found != standing::over) continue;
        if (rare_path<"references: set_none has raced with an erase">(one.member->rules->with_target ==
                                                                      on_erase::set_none)) {
            if (o_->shows() && o_->life() == life_ && refers_to(*o_, *one.member, one.life->key))
                outlives_target(*o_, one.member->name, one.life->key);
            continue;
        }
        erase_own_life();
        throw_not_found(type, shown_target(*one.member, one.life->key));
    }
}

/// Takes its changes through the steps together.
class write_batch : public std::enable_shared_from_this<write_batch> {
public:
    std::deque<writing> rows;

    explicit write_batch(space in) : in_(std::move(in)), body_(*in_.body()) {}
    /// Returns nothing if the first object has changed meanwhile.
    awaitable<std::vector<written>> attempt();

private:
    space const in_;
    space_body& body_;
    std::size_t count_ = 0; // so many rows are still part of it

    name_claim::group claims(std::size_t from, std::size_t end);
    template <class Step> awaitable<void> for_each_row(Step step);
    void end_at_failure();
    awaitable<void> take_names();
    receipt commit();
    awaitable<void> withdraw(name_claim::group all);
    awaitable<void> finish(receipt made);
};

name_claim::group write_batch::claims(std::size_t from, std::size_t end) {
    name_claim::group all;
    for (; from < end; ++from) std::ranges::copy(rows[from].claims(), std::back_inserter(all));
    return all;
}

/// The step may outlive a cancelled caller, so it keeps the batch.
awaitable<void> keep_failure(std::shared_ptr<writing> row, awaitable<void> step) {
    try {
        co_await std::move(step);
    } catch (...) { row->failure = failure_unless_cancelled(); }
}

template <class Step> awaitable<void> write_batch::for_each_row(Step step) {
    std::vector<awaitable<void>> all;
    for (std::size_t k = 0; k < count_; ++k)
        if (!rows[k].needs_nothing()) all.push_back(keep_failure({shared_from_this(), &rows[k]}, step(rows[k])));
    return run_together(in_.executor(), std::move(all));
}

void write_batch::end_at_failure() {
    if (rows.front().failure) std::rethrow_exception(rows.front().failure);
    for (std::size_t k = 1; k < count_; ++k)
        if (rows[k].failure) count_ = k;
}

awaitable<void> write_batch::take_names() {
    bool const is_early = rows.front().creates() && body_.features().cleanups.is_alone();
    auto const when = is_early ? deciding::timing::early : deciding::timing::usual;
    co_await name_claim::take_free(claims(0, count_), when);
    co_await rows.front().await_names();
    for (std::size_t k = 1; k < count_; ++k)
        if (!std::ranges::all_of(rows[k].claims(), &name_claim::has_own_holding)) count_ = k;
}

receipt write_batch::commit() {
    // A node that joins now must not get an object whose holding a crash can still undo.
    body_.turns().hold_entries(std::ranges::any_of(claims(0, count_), &name_claim::is_early));
    auto const end = [](space_turns* turns) { turns->hold_entries(false); };
    std::unique_ptr<space_turns, decltype(end)> const held_back(&body_.turns(), end);
    for (;;) {
        std::size_t k = 0;
        try {
            auto made = in_.atomic([&] {
                while (k < count_ && rows[k].make(k == 0)) ++k;
                return k == count_;
            });
            if (made || !k) return made;
        } catch (...) {
            if (k == count_) k /= 2; // the atomic is too large
            if (!k) throw;
        }
        count_ = k;
    }
}

awaitable<void> write_batch::withdraw(name_claim::group all) {
    try {
        if (all.size() > 1) co_await name_claim::try_to_withdraw(all);
        for (auto* const claim : all) co_await claim->withdraw();
    } catch (boost::system::system_error const&) { failure_unless_cancelled(); } // the next caller of a name voids it
}

/// It may run twice.
awaitable<void> write_batch::finish(receipt made) {
    auto const unused = claims(made ? count_ : 0, rows.size());
    co_await withdraw(unused);
    if (!made) co_return;
    auto const all = claims(0, count_);
    auto const token = made.token();
    unsigned const copies = made.durable() || body_.gossip().contact().has_members() ? 1 : 0;
    if (!all.empty()) co_await made.copies(copies, usual_decision_deadline, boost::asio::use_awaitable);
    bool const is_sure = body_.features().cleanups.is_alone() && std::ranges::all_of(all, &name_claim::is_early);
    if (rare_path<"alone: a name is confirmed later">(is_sure && !all.empty()))
        for (auto const* const claim : all) claim->confirm_later(token);
    else
        co_await name_claim::try_to_confirm(all, token);
    auto const step = [&](writing& row) { return row.finish(token, is_sure); };
    co_await for_each_row(step);
}

awaitable<std::vector<written>> write_batch::attempt() {
    body_.turns().require_no_atomic();
    body_.turns().try_seal();
    std::vector<written> results;
    receipt made;
    for (count_ = 0; count_ < rows.size() && !made; ++count_) try {
            if (count_ && rows[count_ - 1].changes_others()) break; // the next function may read these
            // Recording the run of a function costs more than an entry of its own.
            made = co_await rows[count_].try_change(!count_ && (rows.size() == 1 || rows.front().is_of_program()));
        } catch (...) {
            if (failure_unless_cancelled(); !count_) throw;
            break;
        }
    if (made) co_return std::vector(1, written{made, rows.front().life(), nullptr});
    co_await for_each_row(std::mem_fn(&writing::prepare));
    end_at_failure();
    std::exception_ptr failure;
    try {
        co_await take_names();
        made = commit();
    } catch (std::exception const&) { failure = std::current_exception(); }
    try {
        co_await finish(made);
    } catch (boost::system::system_error const& e) {
        // A cancelled coroutine cannot wait any more. This one ends at its deadline, or with the space.
        if (e.code() == boost::asio::error::operation_aborted)
            boost::asio::co_spawn(in_.executor(), finish(made),
                                  [kept = shared_from_this()](std::exception_ptr const&) {});
        if (!made || e.code() != node_errc::stopped) throw;
        throw boost::system::system_error(reworded(
            node_errc::stopped, "the node was stopped while it saved this change, which may have taken effect"));
    }
    try {
        if (failure) std::rethrow_exception(failure);
    } catch (boost::system::system_error const& e) {
        rows.front().explain(e.code());
        throw;
    }
    for (std::size_t k = 0; made && k < count_; ++k) results.push_back({made, rows[k].life(), rows[k].failure});
    co_return results;
}

/// For a new object in an atomic. Throws not_found unless its targets are in the same space.
void bind_in_space(space const& in, object& o) {
    auto& body = *in.body();
    auto& registry = body.types().registry;
    auto const place = body.context().setup.is_shard ? in.name().substr(0, in.name().rfind('#')) : in.name();
    fill_guarded_fields(o, false);
    for (auto const& one : guards_of(o)) {
        if (!one.needs_parent(*o.made_by())) continue;
        auto const &type = one.member->rules->cascade_from, key = one.parent_key();
        auto const parent =
            can_be_key(key) ? pinned(in.body(), &body.objects().open_now(registry.named(type), key)) : pinned();
        if (parent.is_empty() || !parent.exists())
            throw boost::system::system_error(
                reworded(node_errc::not_found, "there is no such object in the space or shard of this atomic; if it is "
                                               "in another one, create its child outside"),
                printable(type) + " '" + printable(shown_target(*one.member, key)) + "'");
        bind_to_life(registry.kinds(), o, *one.member, place, holding{.key = key, .life = object_in(parent).life()});
    }
}
} // namespace

awaitable<std::vector<written>> write_together(space in, std::span<change const> all) {
    constexpr int attempts = 8;
    auto const batch = std::make_shared<write_batch>(in);
    try {
        for (auto const& what : all) {
            auto const o = co_await held_object::open(in, what.type, what.key);
            if (what.creates && !what.is_import && o->has_lives() && !o->shows())
                co_await require_no_heritage(in, what.type, what.key);
            batch->rows.emplace_back(in, o, what);
        }
    } catch (...) {
        if (failure_unless_cancelled(); batch->rows.empty()) throw;
    }
    for (int k = 0; k < attempts; ++k) {
        auto results = co_await batch->attempt();
        if (!results.empty()) co_return results;
        while (batch->rows.size() > 1) batch->rows.pop_back();
    }
    throw_bad_call("the unique fields and references of " + printable(all.front().type) +
                   " got other values each time; compute them before the call, and not in its function");
}

bool makes_uuids(struct_ops const& type) { return !type.keys() || type.keys()->value.name != "digits"; }

/// A random number needs no coordination. With 53 bits, JavaScript reads it exactly.
std::string new_key_for(struct_ops const& type, space_context const& in) {
    constexpr std::uint64_t least = least_random_key, end = std::uint64_t(1) << 53;
    for (;;) { // in a shard, until the key is one of its own
        auto key = makes_uuids(type) ? new_key(in) : std::to_string(least + in.setup.chance->below(end - least));
        if (!in.setup.has_key || in.setup.has_key(key)) return key;
    }
}

bool is_guarded(struct_ops const& type, std::string_view field) {
    return std::ranges::any_of(type.members(),
                               [&](auto const& m) { return m.is_guarded() && m.name.starts_with(field); });
}

void keep_if_empty(space_body& in, object& o) {
    if (!o.shows() && !o.is_over()) in.turns().set_own_flag(o, created_line);
}

pinned create_now(space const& in, struct_ops const& type, std::string const& key, filler const& fill,
                  write_options how) {
    auto& body = *in.body();
    if (std::ranges::any_of(type.members(), [](auto const& m) { return m.rules && m.rules->is_unique; }))
        throw_bad_call(printable(type.name()) + " has a unique field, so creating it must wait for other nodes; do "
                                                "that outside of an atomic, or in a transaction");
    if (key.empty() && has_key_sequence(type))
        throw_bad_call(printable(type.name()) + " takes its keys from a sequence, so creating it must wait for other "
                                                "nodes; do that outside of an atomic, or in a transaction");
    if (!key.empty() && !how.shares_life && !how.needs_no_claim)
        throw_bad_call(
            "create() of " + printable(type.name()) + " '" + printable(key) +
            "' must claim this key from the other nodes, and cannot wait for them here. Create it before the "
            "atomic, leave out the key, or use get_or_create(), which in C++ is get_or_create_now()");
    bool const has_targets = std::ranges::any_of(type.members(), &struct_ops::member::is_guarded);
    auto& known = body.type_of(type);
    auto object = key.empty() && makes_uuids(type)
                      ? pinned(in.body(), &body.objects().create(known, new_key_for(type, body.context())))
                      : insider::open_now(in, type, key.empty() ? new_key_for(type, body.context()) : key);
    auto& o = *body.find(known, object.key());
    bool const is_in_atomic = body.turns().in_atomic();
    if (!is_in_atomic) body.seal();
    if (how.shares_life && o.shows()) return std::move(object).tied();
    make_room_for_life(body, o);
    body.turns().let_erases_win(known);
    auto const make = [&] {
        begin(body, o, !o.has_lives() ? 0 : how.shares_life ? shared_life(o) : new_life(body));
        auto const end = [before = std::exchange(body.turns().new_with_targets, &o)](space_turns* turns) {
            turns->new_with_targets = before;
        };
        std::unique_ptr<space_turns, decltype(end)> const permit(&body.turns(), end);
        fill(object);
        if (has_targets) bind_in_space(in, o);
        check_new_object(type, o.key, o.value(), known.schema);
        if (how.shares_life) record_origin(body, o, is_in_atomic ? origins::in_atomic : origins::unclaimed);
        mark_as_created(body, o);
    };
    is_in_atomic && !has_targets ? make() : void(in.atomic(make));
    return std::move(object).tied();
}

} // namespace dunlin::rules
