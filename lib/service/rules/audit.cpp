#include "audit.hpp"
#include "../../../crdt/bytes/digits.hpp"
#include "../../../crdt/erase_wins.hpp"
#include "../../../crdt/json/json_text.hpp"
#include "../../../crdt/type/index_values.hpp"
#include "../../call/awaited.hpp"
#include "../../call/change_token.hpp"
#include "../../decide/space_values.hpp"
#include "../../decisions.hpp"
#include "../../space/features/cleanups.hpp"
#include "references.hpp"
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace dunlin::rules {

namespace {
/// Braces would turn a pair of strings into a member of an object.
template <class... T> boost::json::array names_json(T const&... names) {
    boost::json::array all;
    (all.emplace_back(json_name(names)), ...);
    return all;
}

struct types_of_scope {
    std::vector<struct_ops const*> declared;
    std::set<std::string> undeclared; // those with rules
};

awaitable<types_of_scope> types_in(query_scope in) {
    types_of_scope found{in.storage().declared(in), {}};
    if (in.shards()) co_return found; // only its holders have a schema
    auto const& registry = in.in().body()->types().registry;
    registry.kinds().each([&](std::string const& type, std::string const& field, auto&) {
        if (field.starts_with(unique_line("")) || field.starts_with("dunlin.cascade ")) found.undeclared.insert(type);
    });
    for (auto const* const type : found.declared) found.undeclared.erase(type->name());
    co_return found;
}

// ---- duplicates and orphans

/// Computed names have an index of their own, which comes second. Its cursors begin with this.
constexpr char const* names_mark = "!";

std::optional<index_row> row_in_cursor(std::string const& cursor) {
    if (cursor.empty()) return std::nullopt;
    auto [key, value] = sharding::decoded<std::string, std::string>(from_base64(cursor).value_or(""));
    return index_row{std::move(key), std::move(value)};
}

awaitable<index_page> rows_by_value(scoped_field where, std::optional<index_row> after) {
    auto plan = conditions().plan_order(where.indexed(), false);
    plan.range.after = std::move(after);
    plan.range.limit = 1000;
    plan.range.wants_total = false;
    query_body const asked(where.in, *where.type, std::move(plan));
    co_return co_await read_exactly(asked);
}

struct field_findings {
    boost::json::array duplicates, orphans;
    boost::json::value next;
};

awaitable<field_findings> look_at_field(space in, scoped_field where, std::optional<index_row> last) {
    auto const& m = *where.member;
    auto const page = co_await rows_by_value(where, last);
    field_findings found;
    std::map<std::string, bool> exists; // by the key of a target
    for (auto const& row : page.rows) {
        auto const value = plain_value(where.kind(), row.value);
        if (m.rules->is_unique && where.is_name == m.rules->has_computed_name() && last && last->value == row.value &&
            !hash_of_name(m, value).empty())
            found.duplicates.emplace_back(names_json(row.key, last->key));
        last = row;
        auto const key = where.is_name || m.rules->cascade_from.empty() ? std::string() : target_key(m, value);
        if (key.empty()) continue;
        if (!exists.contains(key)) {
            auto const target = co_await find_parent(in, m.rules->cascade_from, key, true);
            exists[key] = target.life.has_value();
        }
        if (!exists[key]) found.orphans.emplace_back(names_json(row.key, key));
    }
    if (m.rules->has_computed_name() && !where.is_name) found.next = names_mark;
    if (page.has_more() && last)
        found.next = (where.is_name ? names_mark : "") + to_base64(sharding::encoded(last->key, last->value));
    co_return found;
}

/// Children go a moment after their target. So a finding counts only if a second look has it too.
awaitable<std::string> look_twice(space in, scoped_field where, std::optional<index_row> after) {
    auto first = co_await look_at_field(in, where, after);
    if (!first.duplicates.empty() || !first.orphans.empty()) {
        co_await pause(in, std::chrono::seconds(2));
        auto const second = co_await look_at_field(in, where, after);
        for (auto const list : {&field_findings::duplicates, &field_findings::orphans}) {
            auto const is_gone = [&](auto const& one) { return !std::ranges::count(second.*list, one); };
            (first.*list)
                .erase(std::remove_if((first.*list).begin(), (first.*list).end(), is_gone), (first.*list).end());
        }
    }
    co_return json_text(
        boost::json::object{{"duplicates", first.duplicates}, {"orphans", first.orphans}, {"next", first.next}});
}

// ---- values without an object

/// The record of a value does not say the type of its object.
awaitable<bool> has_life_in_any_type(space here, holding one) {
    std::vector<std::string> types;
    here.body()->types().registry.kinds().each([&](std::string const& type, std::string const& field, auto&) {
        if (field == erase_wins::name()) types.push_back(type);
    });
    for (auto const& type : types) {
        auto const o = co_await held_object::open(here, type, one.key);
        auto const* const fields = o->made_by()->find_life(o->value(), one.life);
        if (fields && o->made_by()->live(fields)) co_return true;
    }
    co_return false;
}

/// A holding with a token -> its standing. It is unfinished while a node that may have the object is away.
awaitable<std::string> tell_holder(space here, std::string arguments) {
    auto const all = read_holdings(std::get<0>(sharding::decoded<std::string>(arguments)));
    if (all.size() != 1) sharding::throw_other_types();
    if (all[0].life == holding::no_life) co_return sharding::encoded(std::uint8_t(standing::held)); // a note frees it
    bool is_held = co_await has_life_in_any_type(here, all[0]);
    bool is_sure = is_held || has_entry(*here.body(), all[0].token);
    if (!is_sure) is_sure = co_await is_lost(here, all[0].token);
    if (!is_held) is_held = co_await has_life_in_any_type(here, all[0]); // it may have arrived meanwhile
    if (!is_held && is_sure) {
        co_await save_all(here);
        is_sure = co_await level_with_all(here, std::chrono::seconds(2));
    }
    co_return sharding::encoded(std::uint8_t(is_held   ? standing::held
                                             : is_sure ? standing::over
                                                       : standing::unfinished));
}

struct value_audit {
    space decisions;
    std::vector<query_scope> scopes;
    bool frees;
    boost::json::array unused{};
    std::size_t freed = 0, unchecked = 0;

    /// A token has a short check of the name of its space. Null unless it fits exactly one.
    query_scope const* scope_of(holding const& one) const {
        auto const fits = [&](query_scope const& in) {
            return change_token::read(one.token, in.storage().space_of(in, one.key)).has_value();
        };
        return std::ranges::count_if(scopes, fits) == 1 ? &*std::ranges::find_if(scopes, fits) : nullptr;
    }

    awaitable<standing> standing_of(holding one) const {
        auto const* const in = scope_of(one);
        if (!in) co_return standing::unfinished;
        auto const arguments = sharding::encoded(holdings_bytes({one}));
        try {
            auto const answer = co_await run_step(decisions, *in, holder_step, one.key, arguments);
            co_return standing(std::get<0>(sharding::decoded<std::uint8_t>(answer)));
        } catch (boost::system::system_error const& e) {
            if (e.code() != node_errc::no_holder) throw;
        }
        co_return standing::unfinished;
    }

    static awaitable<void> check(std::shared_ptr<value_audit> self, std::string key) {
        auto const o = co_await held_object::open(self->decisions, public_name<deciding::record_entry>(), key);
        std::string const record(
            deciding::parts_of(static_cast<deciding::record_entry*>(o->value())->bytes.value()).value);
        auto const all = read_holdings(record);
        for (auto const& one : all) {
            auto const found = co_await self->standing_of(one);
            self->unchecked += found == standing::unfinished;
            if (found != standing::over) co_return;
        }
        if (all.empty()) co_return;
        self->unused.emplace_back(names_json(name_of(*self->scope_of(all.back())), all.back().key));
        if (!self->frees) co_return;
        deciding::request const release{deciding::operation::replace, key, {}, {}, hash64(record)};
        auto const deadline = self->decisions.body()->context().now() + usual_decision_deadline;
        auto const answer = co_await decide(self->decisions, release, deadline);
        self->freed += answer.is_yes();
    }
};
} // namespace

step const holder_step{"dunlin.holder", tell_holder};

awaitable<std::string> guarded_fields(space main, std::vector<query_scope> scopes) {
    boost::json::array fields, undeclared;
    for (auto const& in : scopes) {
        auto const types = co_await run_at(main, in.executor(), types_in(in));
        for (auto const* const type : types.declared)
            for (auto const& m : type->members())
                if (m.is_guarded()) fields.emplace_back(names_json(name_of(in), type->name(), m.name));
        for (auto const& type : types.undeclared) undeclared.emplace_back(names_json(name_of(in), type));
    }
    co_return json_text(boost::json::object{{"fields", fields}, {"undeclared", undeclared}});
}

awaitable<std::string> audit_field(space main, scoped_field where, std::string cursor) {
    where.is_name = cursor.starts_with(names_mark);
    return run_at(main, where.in.executor(),
                  look_twice(space_beside(where.in), where, row_in_cursor(cursor.substr(where.is_name))));
}

awaitable<std::string> audit_values(space decisions, std::vector<query_scope> scopes, bool frees, std::string cursor) {
    decisions.body()->type_of(struct_of<deciding::record_entry>(), true);
    service::keys_request const next{public_name<deciding::record_entry>(), "unique/", std::move(cursor), false, 128};
    auto const page = co_await service::ask(decisions, next);
    auto const audit = std::make_shared<value_audit>(value_audit{decisions, std::move(scopes), frees});
    std::vector<awaitable<void>> checks;
    checks.reserve(page.keys.size());
    for (auto const& key : page.keys) checks.push_back(value_audit::check(audit, key));
    co_await run_together(decisions.executor(), std::move(checks));
    boost::json::object found{
        {"unused", audit->unused}, {"freed", audit->freed}, {"unchecked", audit->unchecked}, {"next", nullptr}};
    if (page.has_more) found["next"] = page.keys.back();
    co_return json_text(found);
}

} // namespace dunlin::rules
