#include "index_query.hpp"
#include "../sharded.hpp"

namespace dunlin::sharding {

namespace {
using maybe_texts = std::optional<std::vector<std::string>>;

std::string test_bytes(value_test const& test) { return encoded(test.one_of, test.least, test.below); }

value_test read_test(bytes_view bytes) {
    auto [one_of, least, below] = decoded<maybe_texts, std::optional<std::string>, std::optional<std::string>>(bytes);
    if (one_of) std::ranges::sort(*one_of);
    return {std::move(one_of), std::move(least), std::move(below)};
}

/// The parts of a query that travel in another form.
struct flat_parts {
    std::uint64_t origin = 0, result = 0, limit = 0, pin = 0;
    std::optional<std::string> after_key{};
    std::string after_value{}, examined{};
    std::vector<std::string> tests{}; // the bounds, and then the filters
    std::optional<std::int64_t> time_ms{};
};

template <class Query> auto travelling(Query& q, flat_parts& f) {
    auto& r = q.range;
    return std::tie(q.index.type, q.index.fields, q.index.filters, q.index.is_counted, f.origin, f.examined, r.group,
                    r.groups, r.groups_overlap, r.from, r.to, r.descending, f.after_key, f.after_value, f.limit,
                    f.tests, r.wants_total, f.result, f.time_ms, f.pin);
}
} // namespace

index_name index_name::of(struct_ops const& type, index_shape const& shape, row_origin origin) {
    index_name made{type.name(), {}, {}, shape.is_counted, origin, shape.examined};
    for (auto const& one : shape.fields) made.fields.push_back(name_of_field(type, one));
    for (auto const& one : shape.filters) made.filters.push_back(name_of_field(type, one));
    return made;
}

index_shape index_name::shape_in(struct_ops const& declared) const {
    index_shape made{{}, {}, is_counted, examined};
    for (auto const& name : fields) made.fields.push_back(indexed_field_named(declared, name));
    for (auto const& name : filters) made.filters.push_back(indexed_field_named(declared, name));
    if (!examined_bytes.empty())
        made.examined = std::make_shared<examination>(examination::read(declared, examined_bytes));
    return made;
}

std::string index_query::bytes() const {
    flat_parts f{std::uint64_t(index.origin), std::uint64_t(range.result), range.limit};
    f.examined = index.examined ? index.examined->bytes() : index.examined_bytes;
    if (range.after) std::tie(f.after_key, f.after_value) = std::tie(range.after->key, range.after->value);
    if (moment) std::tie(f.time_ms, f.pin) = std::tie(moment->time_ms, moment->pin);
    f.tests.push_back(test_bytes(range.bounds));
    std::ranges::transform(range.filters, std::back_inserter(f.tests), test_bytes);
    return encoded_parts(travelling(*this, f));
}

index_query index_query::read(bytes_view bytes) {
    index_query q;
    flat_parts f;
    decode_parts(bytes, travelling(q, f));
    if (f.origin > std::uint64_t(row_origin::scan) || f.result > std::uint64_t(index_result::estimate) ||
        f.tests.size() != q.index.filters.size() + 1)
        throw_other_types();
    q.index.origin = row_origin(f.origin);
    q.index.examined_bytes = std::move(f.examined);
    q.range.result = index_result(f.result);
    q.range.limit = f.limit;
    if (f.after_key) q.range.after = index_row{std::move(*f.after_key), std::move(f.after_value)};
    if (f.time_ms) q.moment = query_moment{f.pin, *f.time_ms};
    if (q.range.groups) std::ranges::sort(*q.range.groups);
    q.range.bounds = read_test(f.tests[0]);
    std::transform(f.tests.begin() + 1, f.tests.end(), std::back_inserter(q.range.filters), read_test);
    return q;
}

} // namespace dunlin::sharding
