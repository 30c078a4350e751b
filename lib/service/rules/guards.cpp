#include "guards.hpp"
#include "../../../crdt/type/description.hpp"
#include "../../../crdt/type/index_values.hpp"
#include "../../../crdt/type/register_ops.hpp"
#include "../../../net/explain.hpp"

namespace dunlin::rules {

guard::guard(object const& o, struct_ops::member const& m) : member(&m), value(value_in(o.value(), m)) {
    if (m.rules->is_unique) name = unique_name_in(*o.made_by(), o.value(), m);
}

void guard::throw_taken(struct_ops const& type) const {
    throw boost::system::system_error(node_errc::taken, printable(type.name() + "." + member->name) + " " +
                                                            name_text(type, *member, name));
}

std::string shown_target(struct_ops::member const& m, std::string const& key) {
    return m.description && m.description->is_secret ? secret_text : key;
}

std::vector<guard> guards_of(object const& o) {
    std::vector<guard> all;
    for (auto const& m : o.made_by()->members())
        if (m.is_guarded() && (m.type->live(field_in(o.value(), m)) || m.type->has_default())) all.emplace_back(o, m);
    return all;
}

void fill_guarded_fields(object& o, bool may_be_empty) {
    for (auto const& m : o.made_by()->members()) {
        if (!m.is_guarded() || m.type->live(field_in(o.value(), m))) continue;
        if (m.type->has_default())
            static_cast<register_ops const*>(m.type)->offer(field_in(o.value(), m), value_in(o.value(), m));
        else if (m.type->kind() != "Ra" && !may_be_empty)
            throw_bad_call(printable(o.type()->name + "." + m.name) +
                           " needs a value; set it, or make the field optional");
    }
}

static awaitable<bool> has_any(scoped_field where, std::vector<std::string> sortable) {
    conditions among;
    among.add_one_of(where.indexed(), std::move(sortable));
    query_body asked(where.in, *where.type, among.plan());
    asked.range().limit = 1;
    asked.range().wants_total = false;
    auto const page = co_await read_exactly(std::move(asked));
    co_return !page.rows.empty();
}

awaitable<std::optional<guard_of_row>> first_refused(space in, query_scope scope, struct_ops const& type,
                                                     std::vector<guard_of_row> all, bool needs_parents) {
    using field = struct_ops::member const*;
    std::map<field, std::vector<std::string>> values;
    for (auto const& [row, one] : all)
        if (one.takes_name()) values[one.member].push_back(sortable_value(kind_of_unique_name(*one.member), one.name));
    std::set<field> with_taken_values; // usually there is none, and one query for each field shows that
    for (auto& of_field : values) {
        scoped_field const where{scope, &type, of_field.first, true};
        bool const is_any_taken = co_await run_at(in, scope.executor(), has_any(where, std::move(of_field.second)));
        if (is_any_taken) with_taken_values.insert(of_field.first);
    }
    std::set<std::pair<field, std::string>> names, parents;
    for (auto const& of_row : all) {
        auto const& one = of_row.wanted;
        if (one.takes_name() && !names.emplace(one.member, one.name).second) co_return of_row;
        if (one.takes_name() && with_taken_values.contains(one.member)) {
            scoped_field const where{scope, &type, one.member, true};
            auto const keys = co_await run_at(in, scope.executor(), keys_with(where, one.name, 1));
            if (!keys.empty()) co_return of_row;
        }
        if (!needs_parents || !one.needs_parent(type) || !parents.emplace(one.member, one.value).second) continue;
        auto const found = co_await find_parent(in, one.member->rules->cascade_from, one.parent_key());
        if (!found.life) co_return of_row;
    }
    co_return std::nullopt;
}

} // namespace dunlin::rules
