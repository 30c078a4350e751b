#include "checked_update.hpp"
#include "../../../net/explain.hpp"
#include "../../space/core/object/object.hpp"

namespace dunlin::service {

namespace {
using condition_form = query_expression::form;

/// True if the condition holds only where an equality holds for which `is_it` is true.
template <class Test> bool needs_equality(query_expression const& e, Test const& is_it) {
    if (e.is == condition_form::equal) return is_it(e);
    bool const needs_each = e.is == condition_form::all || (e.is == condition_form::any && e.parts.size() == 1);
    return needs_each && std::ranges::any_of(e.parts, [&](auto const& part) { return needs_equality(part, is_it); });
}

/// True if the condition gives the key, or the values of a unique field and its partners.
bool names_one_object(struct_ops const& type, query_expression const& where) {
    auto const has_value_of = [&](struct_ops::member const& m) {
        return needs_equality(where, [&](query_expression const& e) {
            bool const ignores_case = e.field.term == term_kind::folded && m.rules && m.rules->ignores_case;
            return e.field.offset == m.offset && (e.field.term == term_kind::value || ignores_case) &&
                   !(kind_of_terms(e.field) == 'a' && e.values[0] == std::string(1, '\0')); // many may have no value
        });
    };
    auto const has_partner = [&](std::string const& name) {
        auto const m = std::ranges::find(type.members(), name, &struct_ops::member::name);
        return m != type.members().end() && has_value_of(*m);
    };
    return needs_equality(where, [](query_expression const& e) { return e.field.is_key(); }) ||
           std::ranges::any_of(type.members(), [&](struct_ops::member const& m) {
               return m.rules && m.rules->is_unique && has_value_of(m) &&
                      std::ranges::all_of(m.rules->partners, has_partner);
           });
}

/// It leaves out bounded counters, whose rights do let only one caller win.
void add_tested_fields(query_expression const& e, indexed_fields& to) {
    if (e.is == condition_form::child) return;
    if (!e.is_test() && e.is != condition_form::target)
        for (auto const& part : e.parts) add_tested_fields(part, to);
    else if (!e.field.is_key() && e.field.type->kind() != "B")
        to.push_back(e.field);
}

std::vector<std::vector<std::string>> terms_of_each(indexed_fields const& fields, object const& o) {
    std::vector<std::vector<std::string>> all;
    for (auto const& field : fields) add_terms_of(field, *o.made_by(), o.key, o.value(), all.emplace_back());
    return all;
}

[[noreturn]] void throw_two_winners(struct_ops const& type, indexed_field const& field) {
    throw_bad_call("this update() tests and changes " +
                   printable(type.name() + "." + type.at_offset(field.offset).name) +
                   " of one object, so two nodes could both succeed; declare the type as transactional, or if that "
                   "does no harm, get the object and update it");
}
} // namespace

void refuse_checked_update(query_builder const& of, write_request& model) {
    auto const& type = of.type();
    if (type.is_transactional() || model.action != write_action::update) return;
    auto wish = of.wish;
    wish.settle_bounds();
    query_expression const where{.parts = std::move(wish.where)};
    if (!names_one_object(type, where)) return;
    indexed_fields tested;
    add_tested_fields(where, tested);
    if (auto const* const values = model.as<draft>()) {
        for (auto const& given : values->fields)
            for (auto const& field : tested)
                if (field.offset == given.first->offset) throw_two_winners(type, field);
    } else if (auto const* const function = model.as<rules::filler>()) {
        model.change = rules::filler([change = *function, tested, &type](pinned const& one) {
            auto const before = terms_of_each(tested, object_in(one));
            change(one);
            auto const after = terms_of_each(tested, object_in(one));
            for (std::size_t k = 0; k < tested.size(); ++k)
                if (before[k] != after[k]) throw_two_winners(type, tested[k]);
        });
    }
}

} // namespace dunlin::service
