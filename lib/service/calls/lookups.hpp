// Lookups: the meaning of Django's conditions, such as `comment__stars=5`, for Python, the gateway and the tool. Each
// of them only resolves its own names and values.
//
// Conditions that go through one reference, and must all hold, hold for the same object. As in Django, a missing object
// has no value in any field.
#pragma once
#include "../../space/core/index/expression.hpp"

namespace dunlin::service {

struct lookup {
    query_expression own{};      // the whole of a test. Otherwise its parts are left out
    std::vector<lookup> parts{}; // a join has one
    bool is_test = false, asks_for_none = false;

    static lookup test(query_expression of, bool asks_for_none) { return {std::move(of), {}, true, asks_for_none}; }
    query_expression expression() const;
};

/// When a day begins, and when the next one does, in seconds since 1970. The caller chooses the time zone.
using day_span = std::pair<std::int64_t, std::int64_t>;
/// `field__date__LOOKUP`, for a field with times. "range" takes two days, "in" any number, and the others one.
query_expression test_of_days(indexed_field const& field, std::string_view lookup, std::vector<day_span> const& days);

} // namespace dunlin::service
