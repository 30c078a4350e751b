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

} // namespace dunlin::service
