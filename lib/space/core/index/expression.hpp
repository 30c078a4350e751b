// Expression: the condition of a query, as data. All languages make these, and shards get them as bytes.
//
// A test holds if some term of its field passes it. An optional without a value passes no bound and no test of text, so
// the negation of these holds for it.
// Bounds  An expression has at most 1,000 parts in 32 levels, and a list has 10,000 values. Beyond that, the functions
//         that make it throw bad_call.
#pragma once
#include "field_terms.hpp"

namespace dunlin {

enum class comparison_with : std::uint8_t { at_least, above, at_most, below };

struct query_expression {
    /// The numbers are sent to shards. The first four are those of comparison_with.
    enum class form : std::uint8_t {
        at_least,
        above,
        at_most,
        below,
        equal,
        one_of,
        prefix,
        suffix,
        contains,
        all,
        any,
        none,   // of its parts hold
        target, // `field` names an object of the type `other`, for which the one part holds
        child   // `field` of such an object names this one
    };
    static constexpr std::size_t parts_max = 1000, depth_max = 32, values_max = 10'000;

    form is = form::all;
    indexed_field field{};
    std::vector<std::string> values{}; // sorted terms; plain text for `suffix` and `contains`
    std::vector<query_expression> parts{};
    struct_ops const* other = nullptr;

    bool is_bound() const { return is <= form::below; }
    bool is_test() const { return is <= form::contains; }
    bool is_join() const { return is >= form::target; }
    bool has_join() const;

    /// A test by its name in Django, such as "gte", "in" or "icontains". "words" and "search" find whole words, and
    /// their beginnings. The values are sortable, or plain text if takes_text().
    static query_expression test(indexed_field field, std::string_view lookup, std::vector<std::string> values);
    /// A bound or "exact", with any number as text. `kind` is that of the field, inside of its optional: i, u, d or n.
    static query_expression number_test(indexed_field const& field, std::string_view lookup, char kind,
                                        std::string_view number);
    static bool is_lookup(std::string_view name);
    static bool takes_text(std::string_view lookup);
    /// An optional has no value, a set no element, or a reference no key.
    static query_expression null_test(indexed_field const& field, bool is_null, bool is_reference);
    /// Like the test "in", but for any number of keys.
    static query_expression among(indexed_field const& field, std::vector<std::string> keys);
    /// `how` is all, any or none.
    static query_expression combined(form how, std::vector<query_expression> parts);
    ///@{
    /// The same two without a vector, which each program would have to compile.
    static query_expression combined(form how, query_expression const& first, query_expression const* second);
    static query_expression test_with(indexed_field const& field, std::string_view lookup, std::string_view value);
    ///@}
    static query_expression joined(form how, indexed_field const& field, struct_ops const& other,
                                   query_expression inner);
};

struct field_order {
    indexed_field field;
    bool descending = false;
};

/// A query that no single index can answer. The objects that some index gives are examined one by one.
struct examination {
    static constexpr std::size_t orders_max = 8;

    struct_ops const* type;
    query_expression where{};
    std::vector<field_order> orders{};       // they give the values of the rows, or the groups of sums
    std::string constant{};                  // the value of all rows, if there is no order
    std::optional<indexed_field> measured{}; // for sums

    /// A join is sent without its content.
    std::string bytes() const;
    /// Throws bad_call or not_indexed.
    static examination read(struct_ops const& type, bytes_view bytes);
};

} // namespace dunlin
