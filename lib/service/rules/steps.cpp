#include "steps.hpp"
#include "../../../crdt/type/description.hpp"
#include "../../../crdt/type/index_values.hpp"
#include "../../../crdt/type/register_ops.hpp"
#include "../../../net/explain.hpp"
#include "../../call/change_token.hpp"
#include <boost/json/value.hpp>

namespace dunlin::rules {

awaitable<std::string> run_step(space in, query_scope there, step const& what, std::string key, std::string arguments) {
    return run_at(in, there.executor(), there.storage().run(there, what, key, std::move(arguments)));
}

void offer_steps(sharding::offers& to) {
    for (auto const* const one : {&standing_step, &voiding_step, &life_step, &orphan_erase_step, &holder_step})
        to.functions.emplace(one->name, one->run);
}

struct_ops::member const& member_of(object const& o, std::string const& field) {
    for (auto const& m : o.made_by()->members())
        if (m.name == field && m.rules && (m.is_guarded() || m.rules->is_set)) return m;
    throw boost::system::system_error(node_errc::unknown_type, "the rule of " +
                                                                   printable(o.type()->name + "." + field) +
                                                                   " at a holder; declare it on every node");
}

std::string value_in(void const* fields, struct_ops::member const& m) {
    return static_cast<register_ops const*>(m.type)->shown(field_in(fields, m));
}

bool scoped_field::has_value(object const& o, bytes_view value) const {
    return member->type->live(field_in(o.value(), *member)) &&
           sortable_value(kind(), is_name ? unique_name_in(*o.made_by(), o.value(), *member)
                                          : value_in(o.value(), *member)) == sortable_value(kind(), std::string(value));
}

std::string value_text(struct_ops::member const& m, bytes_view value) {
    if (m.description && m.description->is_secret) return secret_text;
    boost::json::value json;
    value_to_json(m.type->kind()[1], value, json);
    return json.is_string() ? "'" + printable(json.get_string()) + "'" : short_json(json);
}

std::string name_text(struct_ops const& type, struct_ops::member const& m, bytes_view name) {
    if (!m.rules->has_computed_name()) return value_text(m, name);
    std::string text;
    for (std::size_t k = 0; auto const& part : split_tuple(name)) {
        auto const& of = k++ ? type.at_offset(indexed_field_named(type, m.rules->partners.at(k - 2)).offset) : m;
        if (&of != &m) text += " with " + printable(of.name) + " ";
        char const inner = of.description ? of.description->value.without_optional().kind : optional_kind(*of.type);
        text += value_text(of, of.type->kind() == "Ra" ? plain_value('a', std::string{'\1', inner} + part) : part);
    }
    return text;
}

std::string guarded_state(object const& o, struct_ops::member const& m) {
    return value_in(o.value(), m) + (m.rules->has_computed_name() ? unique_name_in(*o.made_by(), o.value(), m) : "");
}

std::string token_of(space_body& in, dot entry) {
    return entry ? change_token{in.table().id(entry.slot()), entry.number()}.text(in.name()) : std::string();
}

bool has_entry(space_body& in, std::string const& token) {
    auto const entry = change_token::read(token, in.name());
    return entry && in.known().covers(entry->writer, entry->number);
}

} // namespace dunlin::rules
