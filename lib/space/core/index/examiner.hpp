// Examiner: tests objects against an expression. A join that was not resolved (lib/service/calls/joins.hpp) excludes no
// object.
#pragma once
#include "../object/object.hpp"
#include "expression.hpp"

namespace dunlin {

class examiner {
public:
    /// Roughly the bytes that it has read.
    std::size_t work = 0;

    /// Appends the values of the rows of this object. There are none if it fails the condition.
    void add_rows(examination const& of, object const& o, std::vector<std::string>& to);
    /// For the object of the last add_rows(). They are valid until the next call.
    std::vector<std::string> const& terms(indexed_field const& field);

private:
    object const* object_ = nullptr;
    indexed_field const* field_ = nullptr; // of terms_
    std::vector<std::string> terms_;

    bool holds(query_expression const& e, bool if_unknown);
    bool passes(query_expression const& test);
};

} // namespace dunlin
