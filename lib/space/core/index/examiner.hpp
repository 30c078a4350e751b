// Examiner: tests objects against an expression. A join that was not resolved (lib/service/calls/joins.hpp) excludes no
// object.
//
// An expression has the offsets of its fields, and its values as terms. So a test compares bytes where they lie.
#pragma once
#include "../object/object.hpp"
#include "expression.hpp"

namespace dunlin {

/// Reads terms, and copies none that a field has in memory.
class term_reader {
public:
    /// Roughly the bytes that it has read.
    std::size_t work = 0;

    /// True if f(term) is true for a term of the field. A term is valid during that call.
    template <class F> bool any_term(indexed_field const& field, object const& o, F f) {
        if (bytes_view only; read_only_term(field, o, only)) {
            work += only.size();
            return f(only);
        }
        return std::ranges::any_of(list(field, o), [&](std::string const& term) { return f(bytes_view(term)); });
    }
    /// Call it before the next object.
    void forget() { listed_ = nullptr; }

private:
    encoder room_;
    indexed_field const* listed_ = nullptr; // the field of terms_
    std::vector<std::string> terms_;

    bool read_only_term(indexed_field const& field, object const& o, bytes_view& to);
    std::vector<std::string> const& list(indexed_field const& field, object const& o);
};

class examiner {
public:
    term_reader terms;

    /// Calls f(value) for each row of this object. It has none if it fails the condition. `is_selected`: the caller
    /// knows that it does not.
    template <class F> void each_row(examination const& of, object const& o, bool is_selected, F f) {
        terms.forget();
        if (!is_selected && !holds(of.where, o, true)) return;
        if (of.orders.size() != 1) return f(tuple_of(of, o));
        terms.any_term(of.orders[0].field, o, [&](bytes_view term) { return f(term), false; });
    }

private:
    std::string tuple_;

    bool holds(query_expression const& e, object const& o, bool if_unknown);
    bool passes(query_expression const& test, object const& o);
    bytes_view tuple_of(examination const& of, object const& o);
};

} // namespace dunlin
