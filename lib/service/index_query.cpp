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

/// What release 0.3 does not know.
std::string additions_of(index_query const& q) {
    std::vector<std::string> tests{test_bytes(q.range.bounds)};
    std::ranges::transform(q.range.filters, std::back_inserter(tests), test_bytes);
    return encoded(q.index.filters, q.index.is_counted, std::uint64_t(q.index.origin), q.range.groups,
                   q.range.groups_overlap, tests, q.range.wants_total, std::uint64_t(q.range.result));
}

void read_additions(bytes_view bytes, index_query& to) {
    using texts = std::vector<std::string>;
    std::uint64_t origin = 0, result = 0;
    texts tests;
    std::tie(to.index.filters, to.index.is_counted, origin, to.range.groups, to.range.groups_overlap, tests,
             to.range.wants_total, result) =
        decoded<texts, bool, std::uint64_t, maybe_texts, bool, texts, bool, std::uint64_t>(bytes);
    if (origin > std::uint64_t(row_origin::scan) || result > std::uint64_t(index_result::estimate) ||
        tests.size() != to.index.filters.size() + 1)
        throw_other_types();
    to.index.origin = row_origin(origin);
    to.range.result = index_result(result);
    if (to.range.groups) std::ranges::sort(*to.range.groups);
    to.range.bounds = read_test(tests[0]);
    std::transform(tests.begin() + 1, tests.end(), std::back_inserter(to.range.filters), read_test);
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
    if (moment) return encoded(moment->time_ms, moment->pin, index_query{index, range}.bytes());
    auto const after_key = range.after ? std::optional(range.after->key) : std::nullopt;
    auto first = encoded(index.type, index.fields, range.group, range.from, range.to, range.descending, after_key,
                         range.after ? range.after->value : std::string(), std::uint64_t(range.limit));
    static auto const& no_additions = *new auto(additions_of({}));
    auto const additions = additions_of(*this);
    auto const examined = index.examined ? index.examined->bytes() : index.examined_bytes;
    if (!examined.empty()) return encoded(std::uint64_t(0), first, additions, examined);
    return additions == no_additions ? std::move(first) : encoded(true, first, additions);
}

index_query index_query::read(bytes_view bytes) {
    using text = std::string;
    using maybe_text = std::optional<text>;
    text first, additions, examined, inner;
    std::optional<query_moment> at;
    if (bytes.starts_with(value_codec<std::int64_t>::kind)) {
        at.emplace();
        std::tie(at->time_ms, at->pin, inner) = decoded<std::int64_t, std::uint64_t, text>(bytes);
        bytes = inner;
    }
    if (bytes.starts_with(value_codec<bool>::kind))
        std::tie(std::ignore, first, additions) = decoded<bool, text, text>(bytes);
    if (bytes.starts_with(value_codec<std::uint64_t>::kind))
        std::tie(std::ignore, first, additions, examined) = decoded<std::uint64_t, text, text, text>(bytes);
    if (!first.empty()) bytes = first;
    auto const [type, fields, group, from, to, descending, after_key, after_value, limit] =
        decoded<text, std::vector<text>, text, maybe_text, maybe_text, bool, maybe_text, text, std::uint64_t>(bytes);
    index_query found{{type, fields}, {from, to, descending, 0, limit, {}, group}};
    if (after_key) found.range.after = index_row{*after_key, after_value};
    found.moment = at;
    if (!first.empty()) read_additions(additions, found);
    found.index.examined_bytes = std::move(examined);
    return found;
}

} // namespace dunlin::sharding
