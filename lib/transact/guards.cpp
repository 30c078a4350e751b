// Guards: unique fields and cascades inside a transaction. They are ordinary reads and writes, so they need no
// holdings. An erase still leaves a note (lib/space/features/cleanups.hpp), for the children that it cannot reach.
#include "../../net/explain.hpp"
#include "../service/rules/references.hpp"
#include "../space/core/schema/schema.hpp"
#include "../space/features/cleanups.hpp"
#include "attempt.hpp"

namespace dunlin::transacting {

awaitable<struct_ops const*> struct_in(query_scope in, std::string type) {
    if (in.shards()) co_return service::declared_type(in, type);
    auto& known = in.in().body()->types().registry.named(type);
    co_return known.known || known.is_transactional ? known.ops : nullptr;
}

awaitable<void> attempt::erase_children(copy& parent, std::vector<std::uint64_t> lives) {
    auto const& type = parent->type.name;
    auto const& key = parent->get().key;
    constexpr std::size_t children_max = 1000; // the note sees to the others
    if (type.starts_with("dunlin")) co_return;
    if (!parent.is_unprotected) co_await require_unprotected(parent);
    parent.is_unprotected = false;
    auto const home = rules::space_beside(parent.in);
    auto const children = co_await rules::run_at(main_, home.executor(), rules::followers_of(home, type));
    auto const places = co_await rules::run_at(main_, home.executor(), rules::scopes_of_target(home, type));
    for (auto const& of : children.known) {
        auto const& rule = *of.member->rules;
        // While a type moves, this may be only a copy. A commit does not check the elements of a set.
        if (!of.type->is_transactional() || rule.is_set || places.size() > 1 || rule.with_target == on_erase::protect)
            continue;
        auto const limit = std::min(children_max - erased_children_, reads_max - std::min(counted_reads_, reads_max));
        std::vector<std::string> found;
        if (limit) found = co_await keys_with(of, rules::reference_to(*of.member, key), limit);
        leaves_children_ = leaves_children_ || found.size() == limit;
        for (auto const& one : found) {
            leaves_children_ = leaves_children_ || erased_children_ == children_max;
            if (erased_children_ == children_max) break;
            erased_children_ = std::min(
                children_max,
                erased_children_ + 1 + (one.size() + of.type->name().size()) / 64); // long keys fill the commit sooner
            auto* const child = co_await copy_of(of.in, of.type->name(), of.type, one);
            child->is_child = true;
            if (rules::outlives_target(object_in(child->object), of.member->name, key)) continue;
            child->is_unprotected = child->object.exists() || child->is_unprotected;
            child->object.erase();
        }
    }
    advance();
    if (parent.is_child && children.known.empty() && children.undeclared.empty() &&
        !has_cascade_in(parent->kinds(), type))
        co_return;
    auto const& from = space_of(parent.in, key);
    auto const& note_type = struct_of<cleanup_note>();
    for (auto const& line : schema_lines(note_type)) from->schema->add_line(line);
    auto const made = private_copy::make(from, note_type, new_key(main_.body()->context()), {}, now_ms_);
    copies_.emplace(shared_->random(), copy{made, parent.in});
    ref<cleanup_note> const note{pinned(made)};
    note->type = type;
    note->key = key;
    note->made_ms = now_ms_;
    for (auto const life : lives) note->lives.insert(life);
    for (auto const& member : main_.body()->features().cleanups.away()) note->away.insert(member);
}

awaitable<void> attempt::cascade() {
    if (std::exchange(is_cascading_, true)) co_return;
    try {
        for (; !erased_.empty(); erased_.pop_front()) {
            auto& one = copies_.at(erased_.front());
            auto lives = one->take_ended_lives();
            if (!lives.empty()) co_await erase_children(one, std::move(lives));
        }
    } catch (std::exception const&) {
        spoil(std::current_exception());
        throw;
    }
    is_cascading_ = false;
}

/// An ordinary parent may be erased meanwhile. The note of that erase lasts long enough to find the child.
awaitable<attempt::binding> attempt::find_parent(copy& child, rules::guard wanted) {
    auto const& field = *wanted.member;
    auto const key = wanted.parent_key();
    auto const& type = field.rules->cascade_from;
    auto const home = rules::space_beside(child.in);
    auto const places = co_await rules::run_at(main_, home.executor(), rules::scopes_of_target(home, type));
    std::optional<rules::holding> life;
    std::string place;
    for (auto it = places.begin(); it != places.end() && !life && rules::can_be_key(key); ++it) {
        place = rules::name_of(*it);
        auto const* const ops = co_await rules::run_at(main_, it->executor(), struct_in(*it, type));
        bool const is_transactional = ops && (ops->is_transactional() || ops->members().empty());
        if (field.rules->with_target == on_erase::protect && ops && (!is_transactional || ops->may_end()))
            throw_bad_struct("the field " + field.name + " protects its target, so " + type +
                             " must be transactional, and must not expire");
        if (is_transactional) {
            auto const* const declared = ops->is_transactional() ? ops : nullptr;
            auto const* const parent = co_await copy_of(*it, type, declared, key);
            bool is_gone = !parent->object.exists();
            if (!is_gone && field.rules->with_target == on_erase::protect && !child.is_import)
                is_gone = co_await is_left_for_later(parent->in, parent->object, 16);
            if (!is_gone) life = rules::holding{.key = key, .life = object_in(parent->object).life()};
        } else if (auto const* const own = own_ordinary(*it, type, key)) {
            if (own->object.exists()) life = rules::holding{.key = key, .life = object_in(own->object).life()};
        } else {
            life = co_await rules::find_life(main_, *it, type, key);
        }
    }
    if (wanted.needs_parent(*child->get().made_by()) && !life && !child.is_import)
        throw_not_found(type, rules::shown_target(*wanted.member, key));
    if (life) rules::require_reachable(home, field, place);
    co_return binding{&field, std::move(place), std::move(life)};
}

bool attempt::is_checked(copy const& one, struct_ops::member const& m) {
    auto const it = one.checked.find(m.id);
    return it != one.checked.end() && it->second == rules::guarded_state(one->get(), m);
}

bool attempt::needs_guards(copy const& one) {
    auto& o = one->get();
    if (!one->is_dirty() || !o.shows()) return false;
    rules::fill_guarded_fields(o, one.is_import);
    return std::ranges::any_of(o.made_by()->members(),
                               [&](auto const& m) { return m.is_guarded() && !is_checked(one, m); });
}

/// The cascade comes only with the erase of the parent, a minute after its deadline.
awaitable<bool> attempt::erase_if_parent_has_expired(query_scope in, struct_ops const& type, std::string key,
                                                     unsigned levels_left) {
    auto const home = rules::space_beside(in);
    for (auto const& m : type.members()) {
        if (!m.is_guarded() || m.rules->cascade_from.empty() || m.rules->with_target != on_erase::cascade) continue;
        auto const& target = m.rules->cascade_from;
        auto const places = co_await rules::run_at(main_, home.executor(), rules::scopes_of_target(home, target));
        auto const* const ops = co_await rules::run_at(main_, places[0].executor(), struct_in(places[0], target));
        if (places.size() > 1 || !ops || !ops->is_transactional()) continue;
        auto* const child = co_await copy_of(in, type.name(), &type, key);
        auto const parent_key = rules::target_key(m, rules::value_in((*child)->get().value(), m));
        if (!rules::can_be_key(parent_key)) continue;
        auto const* const parent = co_await copy_of(places[0], target, ops, parent_key);
        bool is_gone = !parent->object.exists() && ops->may_end();
        if (parent->object.exists() && levels_left)
            is_gone = co_await erase_if_parent_has_expired(places[0], *ops, parent_key, levels_left - 1);
        if (!is_gone) continue;
        co_await require_unprotected(*child);
        child->is_unprotected = true;
        child->object.erase();
        co_return true;
    }
    co_return false;
}

/// It changes nothing of the object before all checks have passed.
awaitable<void> attempt::check_guards(copy& one) {
    auto& o = one->get();
    std::vector<binding> bindings;
    std::map<std::uint32_t, std::string> states;
    for (auto const& m : o.made_by()->members())
        if (m.is_guarded()) states[m.id] = rules::guarded_state(o, m);
    for (auto const& wanted : rules::guards_of(o)) {
        auto const& m = *wanted.member;
        if (is_checked(one, m)) continue;
        if (wanted.is_reference()) {
            auto found = co_await find_parent(one, wanted);
            bindings.push_back(std::move(found));
        }
        if (wanted.takes_name()) {
            rules::scoped_field const where{one.in, o.made_by(), &m, true};
            auto const holders = co_await keys_with(where, wanted.name, 2);
            if (holders.size() < 2) continue;
            auto const& rival = holders[holders[0] == o.key];
            bool const is_freed = co_await erase_if_parent_has_expired(one.in, *o.made_by(), rival, 16);
            if (!is_freed) wanted.throw_taken(*o.made_by());
        }
    }
    for (auto const& [field, place, life] : bindings) rules::bind_to_life(one->kinds(), o, *field, place, life);
    one.checked = std::move(states);
}

awaitable<void> attempt::keep_rules() {
    advance();
    if (spoiled_by_) std::rethrow_exception(spoiled_by_);
    if (is_cascading_) throw_bad_call("a call of this transaction still runs; await it before the function returns");
    if (!erased_.empty()) co_await cascade();
    for (auto& one : copies_)
        if (needs_guards(one.second)) co_await check_guards(one.second);
    if (!erased_.empty()) co_await cascade();
}

} // namespace dunlin::transacting
