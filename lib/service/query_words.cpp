#include "query_words.hpp"
#include "../../crdt/json/json_text.hpp"
#include "../../crdt/json/value_from_json.hpp"
#include "../../crdt/type/description.hpp"
#include "../../net/explain.hpp"
#include "../space/space_body.hpp"
#include "shard_queries.hpp"

namespace dunlin::service {

namespace {
constexpr std::array<std::string_view, 7> condition_words{"from", "above", "to", "below", "where", "null", "any"};

std::string_view word_of_condition(std::string_view parameter) { return parameter.substr(0, parameter.find('.')); }

/// The first four are in the order of comparison_with.
std::size_t number_of_condition(std::string_view parameter) {
    return std::size_t(std::ranges::find(condition_words, word_of_condition(parameter)) - condition_words.begin());
}
} // namespace

std::optional<std::string_view> field_in_condition(std::string_view parameter) {
    auto const dot = parameter.find('.');
    if (dot == parameter.npos || number_of_condition(parameter) == condition_words.size()) return std::nullopt;
    return parameter.substr(dot + 1);
}

struct_ops const* declared_type(query_scope const& in, std::string const& name) {
    if (in.shards()) return sharding::declared_type(*in.shards(), name);
    auto const* const type = in.in().body()->find_type(name);
    return type && type->known ? type->ops : nullptr;
}

indexed_field public_field(struct_ops const& type, std::string_view name) {
    if (is_secret_field(type, name, nullptr))
        throw_bad_call("the field '" + printable(name) + "' is secret, so only the program itself can query by it");
    return indexed_field_named(type, name);
}

std::string read_sortable(struct_ops const& type, std::string_view field, std::string_view text) {
    auto const& m = type.at_offset(public_field(type, field).offset);
    bool const is_optional = index_kind(*m.type) == 'a';
    auto const as = m.description ? m.description->value.without_optional() : logical_type();
    char const kind = !is_optional ? index_kind(*m.type) : as.kind && as.kind != 'a' ? as.kind : optional_kind(*m.type);
    std::string problem;
    auto value = kind ? value_from_key(kind, as.normalized_key(text), problem) : std::nullopt;
    if (!value)
        throw_bad_call(
            "the field '" + printable(field) + "' cannot have the value '" + printable(text) + "'" +
            (is_optional ? "; to find objects without a value, use null.FIELD, or FIELD__isnull in the tool" : ""));
    return (is_optional ? std::string{'\x01', kind} : std::string()) + sortable_value(kind, std::move(*value));
}

conditions read_conditions(struct_ops const& type, std::vector<query_word> words,
                           std::vector<std::string> const& first) {
    std::ranges::sort(words, {}, [&](query_word const& w) {
        auto const field = field_in_condition(w.first).value_or("");
        return std::tuple(std::ranges::find(first, field), field, number_of_condition(w.first),
                          std::string_view(w.second));
    });
    conditions all;
    std::vector<std::string> values;
    for (auto it = words.begin(); it != words.end(); ++it) {
        auto const& [parameter, text] = *it;
        auto const name = field_in_condition(parameter).value_or("");
        auto const field = public_field(type, name);
        auto const word = word_of_condition(parameter);
        if (word == "null") {
            if (index_kind(*field.type) != 'a' || !text.empty())
                throw_bad_call("'" + printable(parameter) + "' is for an optional field, and takes no value");
            all.add_equal(field, std::string(1, '\0'));
            continue;
        }
        auto value = read_sortable(type, name, text);
        if (word == "where") {
            all.add_equal(field, std::move(value));
        } else if (word == "any") {
            values.push_back(std::move(value));
            if (it + 1 == words.end() || it[1].first != parameter) all.add_one_of(field, std::exchange(values, {}));
        } else {
            all.add_bound(field, comparison_with(number_of_condition(parameter)), std::move(value));
        }
    }
    return all;
}

std::string value_json(query_plan const& plan, index_row const& row) {
    boost::json::value value;
    if (plan.kind) value_to_json(plan.kind, plain_value(plan.kind, row.value), value);
    return json_text(value);
}

std::string counts_json(query_plan const& plan, index_page const& page) {
    std::string out;
    for (auto const& row : page.rows)
        out += (out.empty() ? "" : ",") + (R"({"value":)" + value_json(plan, row)) + R"(,"count":)" +
               std::to_string(count_in(row)) + '}';
    return '[' + out + ']';
}

} // namespace dunlin::service
