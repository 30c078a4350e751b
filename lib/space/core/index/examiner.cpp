#include "examiner.hpp"
#include "../../../../crdt/type/index_values.hpp"
#include <algorithm>
#include <cstring>

namespace dunlin {

namespace {
bool term_passes(query_expression const& test, std::string const& term) {
    using form = query_expression::form;
    if (test.is == form::one_of) return std::ranges::binary_search(test.values, term);
    auto const& value = test.values.front();
    if (test.is == form::equal) return term == value;
    if (test.is == form::prefix) return term.starts_with(value);
    auto const kind = kind_of_terms(test.field);
    if (test.is_bound()) {
        if (kind == 'a' && term.size() < 2) return false;
        if (term == value) return test.is == form::at_least || test.is == form::at_most;
        return (term > value) == (test.is <= form::above);
    }
    auto const text = text_in_term(kind, term);
    if (!text || test.is == form::suffix) return text && text->ends_with(value);
    return value.empty() || memmem(text->data(), text->size(), value.data(), value.size()); // find() can be quadratic
}
} // namespace

std::vector<std::string> const& examiner::terms(indexed_field const& field) {
    if (!field_ || !field_->is_same_as(field)) {
        terms_.clear();
        add_terms_of(field, *object_->made_by, object_->key, object_->value(), terms_);
        field_ = &field;
    }
    for (auto const& term : terms_) work += sizeof(std::string) + term.size();
    return terms_;
}

bool examiner::passes(query_expression const& test) {
    auto const& field = test.field;
    bool const names_elements = test.is == query_expression::form::equal || test.is == query_expression::form::one_of;
    if (names_elements && field.term == term_kind::value && !field.put && has_elements(*field.type))
        if (auto const large =
                shared_elements(*field.type, static_cast<char const*>(object_->value()) + field.offset, 64)) {
            work += test.values.size() * sizeof(std::string);
            return std::ranges::any_of(test.values, [&](auto const& value) { return bool(large->find(value)); });
        }
    return std::ranges::any_of(terms(field), [&](auto const& term) { return term_passes(test, term); });
}

bool examiner::holds(query_expression const& e, bool if_unknown) {
    if (e.is_test()) return passes(e);
    if (e.is_join()) return if_unknown;
    bool const negates = e.is == query_expression::form::none;
    auto const part_holds = [&](query_expression const& part) { return holds(part, if_unknown != negates); };
    if (e.is == query_expression::form::all) return std::ranges::all_of(e.parts, part_holds);
    return std::ranges::any_of(e.parts, part_holds) != negates;
}

void examiner::add_rows(examination const& of, object const& o, std::vector<std::string>& to) {
    object_ = &o;
    field_ = nullptr;
    if (!holds(of.where, true)) return;
    if (of.orders.size() == 1) return void(std::ranges::copy(terms(of.orders[0].field), std::back_inserter(to)));
    to.push_back(of.constant);
    for (auto const& by : of.orders)
        for (auto const& term : terms(by.field))
            append_to_tuple(term, by.descending != of.orders[0].descending, to.back());
}

} // namespace dunlin
