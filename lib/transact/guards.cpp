// Guards: unique fields and cascades inside a transaction. They are ordinary reads and writes, so they need no
// holdings. An erase still leaves a note (lib/space/features/cleanups.hpp), for the children that it cannot reach.
#include "../../net/explain.hpp"
#include "../service/rules/references.hpp"
#include "../space/core/schema/schema.hpp"
#include "../space/features/cleanups.hpp"
#include "attempt.hpp"

namespace dunlin::transacting {

namespace {
/// Null if the program does not declare it there. Await it on the executor of `in`.
awaitable<struct_ops const*> struct_in(query_scope in, std::string type) {
    if (in.shards()) co_return service::declared_type(in, type);
    auto& known = in.in().body()->types().registry.named(type);
    co_return known.known || known.is_transactional ? known.ops : nullptr;
}
} // namespace

awaitable<void> attempt::erase_children(copy& parent, std::vector<std::uint64_t> lives) {
    constexpr std::size_t children_max = 1000; // the note sees to the others
    auto const& type = parent->type.name;
    auto const& key = parent->get().key;
    if (type.starts_with("dunlin")) co_return;
    auto const home = rules::space_beside(parent.in);
    auto const children = co_await rules::run_at(main_, home.executor(), rules::followers_of(home, type));
    auto const places = co_await rules::run_at(main_, home.executor(), rules::scopes_of_target(home, type));
    if (!children.undeclared_protector.empty())
        throw_bad_call("objects of " + printable(children.undeclared_protector) + " may protect this " +
                       printable(type) + "; erase it at a node that has declared both types");
    for (auto const& of : children.known) {
        bool const protects = of.member->rules->with_target == on_erase::protect;
        // While a type moves, this may be only a copy. A commit does not check the elements of a set.
        if (!of.type->is_transactional() || of.member->rules->is_set || (places.size() > 1 && !protects)) continue;
        auto const value = rules::reference_to(*of.member, key);
        auto const limit = protects ? 1 : children_max - erased_children_;
        auto const found = co_await keys_with(of, value, limit);
        if (protects && !found.empty())
            throw boost::system::system_error(node_errc::is_protected,
                                              printable(type) + " '" + printable(key) + "', by " +
                                                  printable(of.type->name() + "." + of.member->name));
        for (auto const& one : found) {
            if (erased_children_ == children_max) break;
            erased_children_ = std::min(
                children_max,
                erased_children_ + 1 + (one.size() + of.type->name().size()) / 64); // long keys fill the commit sooner
            auto* const child = co_await copy_of(of.in, of.type->name(), of.type, one);
            child->is_child = true;
            if (!rules::outlives_target(object_in(child->object), of.member->name, key)) child->object.erase();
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
    auto const take_mark = [](auto& one) { return std::exchange(one.second->has_erases, false); };
    if (std::exchange(is_cascading_, true)) co_return;
    try {
        while (std::ranges::count_if(spaces_, take_mark))
            for (auto& one : copies_)
                if (auto lives = one.second->take_ended_lives(); !lives.empty()) {
                    co_await erase_children(one.second, std::move(lives));
                }
    } catch (std::exception const&) {
        spoil(std::current_exception());
        throw;
    }
    is_cascading_ = false;
}

/// An ordinary parent may be erased meanwhile. The note of that erase lasts long enough to find the child.
awaitable<void> attempt::bind_to_parent(copy& child, rules::guard wanted) {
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
            if (parent->object.exists()) life = rules::holding{.key = key, .life = object_in(parent->object).life()};
        } else {
            life = co_await rules::find_life(main_, *it, type, key);
        }
    }
    if (wanted.needs_parent(*child->get().made_by) && !life && !child.is_import)
        throw_not_found(type, rules::shown_target(*wanted.member, key));
    if (life && rules::is_named(home) && place != home.name()) {
        if (field.rules->with_target == on_erase::protect)
            throw_bad_call("an object of the space '" + printable(home.name()) + "' cannot protect one of '" +
                           printable(place) + "'; create it in `main`, or in a sharded space");
        rules::warn_of_missing_cascade(main_, field);
    }
    rules::bind_to_life(child->kinds(), child->get(), field, place, life);
}

awaitable<void> attempt::check_guards(copy& one) {
    auto& o = one->get();
    if (!one->is_dirty() || !o.shows()) co_return;
    rules::fill_guarded_fields(o, one.is_import);
    for (auto const& wanted : rules::guards_of(o)) {
        auto const& m = *wanted.member;
        if (auto const it = one.checked.find(m.id); it != one.checked.end() && it->second == rules::guarded_state(o, m))
            continue;
        one.checked.erase(m.id);
        if (wanted.is_reference()) co_await bind_to_parent(one, wanted);
        if (wanted.takes_name()) {
            rules::scoped_field const where{one.in, o.made_by, &m, true};
            auto const holders = co_await keys_with(where, wanted.name, 2);
            if (holders.size() > 1) wanted.throw_taken(*o.made_by);
        }
        one.checked[m.id] = rules::guarded_state(o, m);
    }
}

awaitable<void> attempt::keep_rules() {
    advance();
    if (spoiled_by_) std::rethrow_exception(spoiled_by_);
    if (is_cascading_) throw_bad_call("a call of this transaction still runs; await it before the function returns");
    co_await cascade();
    for (auto& one : copies_)
        if (one.second->is_dirty()) co_await check_guards(one.second);
}

} // namespace dunlin::transacting
