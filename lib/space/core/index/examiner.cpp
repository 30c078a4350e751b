#include "examiner.hpp"
#include "../../../../crdt/type/index_values.hpp"
#include "../../../../crdt/type/register_ops.hpp"
#include <algorithm>
#include <cstring>

namespace dunlin {

namespace {
bool term_passes(query_expression const& test, bytes_view term) {
    using form = query_expression::form;
    if (test.is == form::one_of) return std::binary_search(test.values.begin(), test.values.end(), term);
    bytes_view const value = test.values.front();
    if (test.is == form::equal) return term == value;
    if (test.is == form::prefix) return term.starts_with(value);
    if (test.is_bound()) {
        auto const order = term.compare(value);
        if (order ? (order > 0) != (test.is <= form::above) : test.is == form::above || test.is == form::below)
            return false;
        return term != bytes_view("\0", 1) || kind_of_terms(test.field) != 'a';
    }
    auto const text = text_in_term(kind_of_terms(test.field), term);
    if (!text || test.is == form::suffix) return text && text->ends_with(value);
    return value.empty() || memmem(text->data(), text->size(), value.data(), value.size()); // find() can be quadratic
}
} // namespace

/// False if the field may have several terms, or they must be computed.
bool term_reader::read_only_term(indexed_field const& field, object const& o, bytes_view& to) {
    if (field.term != term_kind::value) return false;
    void const* const at = static_cast<char const*>(o.value()) + field.offset;
    room_.clear();
    if (field.put) {
        field.put(at, room_);
        to = room_.view();
        return true;
    }
    auto const* const kind = field.type->kind().c_str();
    bool const is_sortable = kind[1] == 'i' || kind[1] == 's' || kind[1] == 'b' || kind[1] == 'u' || kind[1] == 'n';
    if (kind[0] != 'R' || !is_sortable) return false;
    to = static_cast<register_ops const*>(field.type)->shown(at, room_);
    return true;
}

std::vector<std::string> const& term_reader::list(indexed_field const& field, object const& o) {
    if (!listed_ || !listed_->is_same_as(field)) {
        terms_.clear();
        add_terms_of(field, *o.made_by(), o.key, o.value(), terms_);
        listed_ = &field;
    }
    for (auto const& term : terms_) work += sizeof(std::string) + term.size();
    return terms_;
}

bool examiner::passes(query_expression const& test, object const& o) {
    auto const& field = test.field;
    bool const names_elements = test.is == query_expression::form::equal || test.is == query_expression::form::one_of;
    if (names_elements && field.term == term_kind::value && !field.put && field.type->kind()[0] != 'R' &&
        has_elements(*field.type))
        if (auto const large = shared_elements(*field.type, static_cast<char const*>(o.value()) + field.offset, 64)) {
            terms.work += test.values.size() * sizeof(std::string);
            return std::ranges::any_of(test.values, [&](auto const& value) { return bool(large->find(value)); });
        }
    return terms.any_term(field, o, [&](bytes_view term) { return term_passes(test, term); });
}

bool examiner::holds(query_expression const& e, object const& o, bool if_unknown) {
    if (e.is_test()) return passes(e, o);
    if (e.is_join()) return if_unknown;
    bool const negates = e.is == query_expression::form::none, needs_all = e.is == query_expression::form::all;
    for (auto const& part : e.parts)
        if (holds(part, o, if_unknown != negates) != needs_all) return e.is == query_expression::form::any;
    return needs_all || negates;
}

bytes_view examiner::tuple_of(examination const& of, object const& o) {
    if (of.orders.empty()) return of.constant;
    tuple_ = of.constant;
    for (auto const& by : of.orders)
        terms.any_term(by.field, o, [&](bytes_view term) {
            append_to_tuple(term, by.descending != of.orders[0].descending, tuple_);
            return false;
        });
    return tuple_;
}

} // namespace dunlin
