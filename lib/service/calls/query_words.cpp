#include "query_words.hpp"
#include "../../../crdt/json/json_text.hpp"
#include "../../../crdt/json/parse_json.hpp"
#include "../../../crdt/json/value_from_json.hpp"
#include "../../../crdt/type/description.hpp"
#include "../../../net/explain.hpp"
#include "../../index/unicode.hpp"
#include "../../space/core/index/integer_keys.hpp"
#include "../../space/space_body.hpp"

namespace dunlin::service {

namespace {
constexpr std::array<std::string_view, 7> condition_words{"from", "above", "to", "below", "where", "null", "any"};

std::string_view word_of_condition(std::string_view parameter) { return parameter.substr(0, parameter.find('.')); }

/// The first four are in the order of comparison_with.
std::size_t number_of_condition(std::string_view parameter) {
    return std::size_t(std::ranges::find(condition_words, word_of_condition(parameter)) - condition_words.begin());
}

template <class F> void each_in_list(std::string_view list, F f) {
    while (!list.empty()) {
        auto const one = list.substr(0, list.find(','));
        f(one);
        list.remove_prefix(std::min(one.size() + 1, list.size()));
    }
}

std::string target_of(struct_ops::member const& m) {
    return m.description ? m.description->value.without_optional().target : "";
}

std::string target_of(struct_ops const& type, std::string_view field) {
    auto const m = std::ranges::find(type.members(), field, &struct_ops::member::name);
    return m == type.members().end() ? "" : target_of(*m);
}

bool is_lookup_of_filter(std::string_view name) {
    return query_expression::is_lookup(name) || name == "isnull" || name == "range";
}

std::string word_in(boost::json::value const& v) { return v.is_string() ? std::string(v.get_string()) : json_text(v); }

bool is_true(boost::json::value const& v) {
    auto const word = folded_case(word_in(v));
    if (word != "true" && word != "false") throw_bad_call("isnull is true or false, and not " + short_json(v));
    return word == "true";
}

/// The day of a text such as 2026-12-24, in UTC.
day_span day_in(boost::json::value const& v) {
    using namespace std::chrono;
    auto const text = word_in(v);
    auto const number = [&](std::size_t at, std::size_t size) { return integer_in('1' + text.substr(at, size)); };
    if (text.size() == 10 && text[4] == '-' && text[7] == '-')
        if (auto const y = number(0, 4), m = number(5, 2), d = number(8, 2); y && m && d)
            if (auto const date = year(int(*y - 10'000)) / int(*m - 100) / int(*d - 100); date.ok())
                return {sys_seconds(sys_days(date)).time_since_epoch().count(),
                        sys_seconds(sys_days(date) + days(1)).time_since_epoch().count()};
    throw_bad_call("__date takes a date such as 2026-12-24, and not " + short_json(v));
}

std::string sortable_json(char kind, std::string const& sortable) {
    boost::json::value value;
    if (kind) value_to_json(kind, plain_value(kind, sortable), value);
    return json_text(value);
}

std::string list_json(std::string const& kinds, std::vector<std::string> const& values) {
    std::string out;
    for (std::size_t k = 0; k < kinds.size(); ++k) out += (k ? "," : "") + sortable_json(kinds[k], values[k]);
    return '[' + out + ']';
}
} // namespace

std::optional<std::string_view> field_in_condition(std::string_view parameter) {
    auto const dot = parameter.find('.');
    if (dot == parameter.npos || number_of_condition(parameter) == condition_words.size()) return std::nullopt;
    return parameter.substr(dot + 1);
}

bool is_name_of_key(struct_ops const& type, std::string_view name) {
    return (name == "key" || name == "pk" || name == "id") && !find_field(type, name);
}

indexed_field public_field(struct_ops const& type, std::string_view name) {
    if (is_secret_field(type, name, nullptr))
        throw_bad_call("the field '" + printable(name) + "' is secret, so only the program itself can query by it");
    auto const found = indexed_field_named(type, name);
    if (found.term != term_kind::value && found.term != term_kind::key &&
        found.term != term_kind::key_number) // these could tell of a secret field
        throw_bad_call("'" + printable(name) + "' is not a field of " + printable(type.name()));
    return found;
}

/// What the field holds, inside of its optional.
static logical_type values_of(struct_ops const& type, indexed_field const& field) {
    auto const* const said = field.is_key() ? nullptr : type.at_offset(field.offset).description.get();
    auto as = said ? said->value.without_optional() : logical_type();
    if (index_kind(*field.type) != 'a')
        as.kind = index_kind(*field.type);
    else if (!as.kind || as.kind == 'a')
        as.kind = optional_kind(*field.type);
    return as;
}

/// A bound need not be a value that the field can hold.
static query_expression bound(struct_ops const& type, indexed_field const& field, std::string_view lookup,
                              std::string_view text) {
    try {
        return query_expression::test(field, lookup, {read_sortable(type, name_of_field(type, field), text)});
    } catch (boost::system::system_error const&) {
        auto const as = values_of(type, field);
        bool const is_date = (as.has_times() || field.type->is_time()) && text.size() >= 10 && text[4] == '-';
        auto const year = is_date && decimal::from_text(text.substr(0, 4)) ? text.substr(0, 4) : "2000";
        if (year < "1678" || year > "2261") text = year < "1678" ? "-1e99" : "1e99";
        boost::system::error_code no_json;
        if (!parse_json(text, no_json).is_number() || std::string_view("iudn").find(as.kind) == std::string_view::npos)
            throw;
        return query_expression::number_test(field, lookup, as.kind, text);
    }
}

std::string read_sortable(struct_ops const& type, std::string_view field, std::string_view text) {
    auto const found = public_field(type, field);
    if (found.term == term_kind::key || found.type->kind() == "A") return std::string(text);
    bool const is_optional = index_kind(*found.type) == 'a';
    auto const as = values_of(type, found);
    char const kind = as.kind;
    std::string problem;
    auto value = kind ? value_from_key(kind, as.normalized_key(text), problem) : std::nullopt;
    if (!value)
        throw_bad_call(
            "the field '" + printable(field) + "' cannot have the value '" + printable(text) + "'" +
            (is_optional ? "; to find objects without a value, use null.FIELD, or FIELD__isnull in the tool" : ""));
    return (is_optional ? std::string{'\x01', kind} : std::string()) + sortable_value(kind, std::move(*value));
}

indexed_field query_reader::field(struct_ops const& type, std::string_view name) const {
    auto found = public_field(type, !is_name_of_key(type, name) ? name : has_integer_keys(type) ? "$number" : "$key");
    if (found.is_key()) return found;
    auto const* const rules = type.at_offset(found.offset).rules;
    found.is_searchable = rules && rules->is_searchable;
    found.is_indexed = index_kind(*found.type) && is_indexed(type, found);
    return found;
}

void query_reader::add_conditions(std::vector<query_word> words, std::vector<std::string> const& first) {
    auto const& type = query.type();
    std::ranges::sort(words, {}, [&](query_word const& w) {
        auto const name = field_in_condition(w.first).value_or("");
        return std::tuple(std::ranges::find(first, name), name, number_of_condition(w.first),
                          std::string_view(w.second));
    });
    std::vector<std::string> values;
    for (auto it = words.begin(); it != words.end(); ++it) {
        constexpr std::array lookups{"gte", "gt", "lte", "lt", "exact", "exact", "in"}; // as condition_words
        auto const& [parameter, text] = *it;
        auto const name = field_in_condition(parameter).value_or("");
        auto const named = field(type, name);
        auto const word = word_of_condition(parameter);
        if (word == "null" && (kind_of_terms(named) != 'a' || !text.empty()))
            throw_bad_call("'" + printable(parameter) + "' is for an optional field, and takes no value");
        if (auto const number = number_of_condition(parameter); number < 4) {
            query.where(bound(type, named, lookups.at(number), text));
            continue;
        }
        values.push_back(word == "null" ? std::string(1, '\0') : read_sortable(type, name_of_field(type, named), text));
        if (word != "any" || it + 1 == words.end() || it[1].first != parameter)
            query.where(
                query_expression::test(named, lookups.at(number_of_condition(parameter)), std::exchange(values, {})));
    }
}

query_expression query_reader::test(struct_ops const& type, std::string_view name, std::string_view lookup,
                                    boost::json::value const& value) const {
    auto const named = field(type, name);
    bool const is_of_days = lookup == "date" || lookup.starts_with("date__");
    if (is_of_days) {
        if (named.is_key() || !(values_of(type, named).name == "time" || named.type->is_time()))
            throw_bad_call("__date needs a field with times, and '" + printable(name) + "' is none");
        lookup = lookup == "date" ? "exact" : lookup.substr(6);
    }
    if (lookup == "isnull" || (lookup == "exact" && value.is_null()))
        return query_expression::null_test(named, lookup == "exact" || is_true(value), !target_of(type, name).empty());
    bool const takes_list = lookup == "in" || lookup == "range";
    if (takes_list ? !value.is_array() || (lookup == "range" && value.get_array().size() != 2)
                   : value.is_structured() || value.is_null())
        throw_bad_call("'" + printable(name) + "__" + printable(lookup) + "' takes " +
                       (lookup == "in" ? "a list"
                        : takes_list   ? "a list of two values"
                                       : "one value") +
                       ", and not " + short_json(value));
    if (is_of_days) {
        std::vector<day_span> all;
        for (auto const& one : takes_list ? value.get_array() : boost::json::array(1, value))
            all.push_back(day_in(one));
        return test_of_days(named, lookup, all);
    }
    if (lookup == "range")
        return query_expression::combined(query_expression::form::all,
                                          {test(type, name, "gte", value.at(0)), test(type, name, "lte", value.at(1))});
    if (query_expression::takes_text(lookup)) return query_expression::test(named, lookup, {word_in(value)});
    if (lookup != "in" && lookup != "exact") return bound(type, named, lookup, word_in(value));
    std::vector<std::string> values;
    for (auto const& one : takes_list ? value.get_array() : boost::json::array(1, value))
        if (!one.is_null() || kind_of_terms(named) == 'a')
            values.push_back(one.is_null() ? std::string(1, '\0')
                                           : read_sortable(type, name_of_field(type, named), word_in(one)));
    return query_expression::test(named, lookup, std::move(values));
}

/// `name` is a reference of this type. Or it is TYPE or TYPE.FIELD, for a reference to this type.
lookup query_reader::link(struct_ops const& type, std::string const& name) const {
    using form = query_expression::form;
    auto const target = target_of(type, name);
    auto const* const other = find_type(target.empty() ? name.substr(0, name.find('.')) : target);
    std::vector<std::string> links;
    for (std::size_t k = 0; other && k < other->members().size(); ++k)
        if (auto const& m = other->members()[k];
            target_of(m) == type.name() && (name == other->name() || name == other->name() + "." + m.name))
            links.push_back(m.name);
    if (!other || (target.empty() && links.size() != 1))
        throw_bad_call("'" + printable(name) + "' is not a field of " + printable(type.name()) +
                       " or reference to it, as far as this program has declared its types; for a reference to it, "
                       "write TYPE.FIELD");
    return {{target.empty() ? form::child : form::target,
             target.empty() ? field(*other, links[0]) : field(type, name),
             {},
             {},
             other}};
}

lookup query_reader::condition(struct_ops const& type, std::string_view path, boost::json::value const& value,
                               std::size_t depth) const {
    auto const name = find_field(type, path) ? path : path.substr(0, path.find("__"));
    std::string rest(name == path ? "exact" : path.substr(name.size() + 2));
    bool const is_own = is_name_of_key(type, name) || find_field(type, name);
    if (is_own ? is_lookup_of_filter(rest) || target_of(type, name).empty()
               : name == path && !find_type(std::string(name)))
        return lookup::test(test(type, name, rest, value), value.is_null() || (rest == "isnull" && is_true(value)));
    if (depth > query_expression::depth_max) throw_bad_call("a filter follows at most 32 references");
    auto made = link(type, std::string(name));
    if (is_lookup_of_filter(rest) && !find_field(*made.own.other, rest))
        rest = (find_field(*made.own.other, "key") ? "$key__" : "key__") + rest;
    made.parts.push_back(condition(*made.own.other, rest, value, depth + 1));
    return made;
}

lookup query_reader::filter(struct_ops const& type, boost::json::value const& json, std::size_t depth) const {
    using form = query_expression::form;
    if (!json.is_object() || depth > query_expression::depth_max)
        throw_bad_call(R"(a filter is a JSON object such as {"likes__gt":5}, with at most 32 levels, and not )" +
                       short_json(json));
    lookup all;
    for (auto const& [path, value] : json.get_object()) {
        if (path != "not" && ((path != "and" && path != "or") || !value.is_array())) {
            all.parts.push_back(condition(type, path, value, depth));
            continue;
        }
        auto& combined = all.parts.emplace_back(lookup{{path == "not"  ? form::none
                                                        : path == "or" ? form::any
                                                                       : form::all}});
        for (auto const& one : path == "not" ? boost::json::array(1, value) : value.get_array())
            combined.parts.push_back(filter(type, one, depth + 1));
    }
    return all;
}

void query_reader::add_filter(std::string_view json) {
    std::string problem;
    auto const parsed = read_json(json, problem);
    if (!problem.empty()) throw_bad_call("the filter: " + problem);
    query.where(filter(query.type(), parsed, 1).expression());
}

void query_reader::set_order(std::string_view fields, bool reverses) {
    if (fields.empty() || find_field(query.type(), fields))
        return query.order_by({field(query.type(), fields), reverses});
    each_in_list(fields, [&](std::string_view one) {
        field_order const by{field(query.type(), one.substr(one.starts_with('-'))), one.starts_with('-') != reverses};
        query.wish.orders.empty() ? query.order_by(by) : query.then_by(by);
    });
}

void query_reader::set_aggregate(std::string_view measured, std::string_view groups) {
    indexed_fields by;
    each_in_list(groups, [&](std::string_view one) { by.push_back(field(query.type(), one)); });
    query.aggregate(field(query.type(), measured), by);
}

std::string value_json(query_plan const& plan, index_row const& row) {
    if (plan.kind != 't') return sortable_json(plan.kind, row.value);
    std::string kinds;
    for (auto const& by : plan.shape.examined->orders) kinds += kind_of_terms(by.field);
    return list_json(kinds, values_in_row(kinds, row.value));
}

/// The sum of decimals is a string, as they are. So is one that may not fit into 64 bits.
std::string sums_json(query_builder const& of, index_page const& page) {
    auto const real_json = [](double x) { return sortable_json('d', index_bytes_of<latest<double>>(x)); };
    auto const kind = of.wish.measured ? kind_of_terms(*of.wish.measured) : '\0';
    auto const* const m =
        kind && !of.wish.measured->is_key() ? &of.type().at_offset(of.wish.measured->offset) : nullptr;
    bool const has_times = m && (m->type->is_time() || (m->description && m->description->value.has_times()));
    std::string out;
    for (auto const& [values, s] : sums_in(of, page)) {
        auto const sum = has_times || (s.count && !s.has_numbers())   ? "null"
                         : s.kind == 'd'                              ? real_json(s.real_sum())
                         : s.kind == 'n' || s.exact_sum().size() > 18 ? '"' + s.exact_sum() + '"'
                                                                      : s.exact_sum();
        out += (out.empty() ? "" : ",") + (R"({"by":)" + list_json(of.value_kinds(), values)) + R"(,"objects":)" +
               std::to_string(s.objects) + R"(,"count":)" + std::to_string(s.count) + R"(,"sum":)" + sum +
               R"(,"min":)" + sortable_json(s.count ? kind : '\0', s.least) + R"(,"max":)" +
               sortable_json(s.count ? kind : '\0', s.greatest) + R"(,"average":)" +
               (s.has_numbers() ? real_json(s.real_sum() / double(s.count)) : "null") + '}';
    }
    return '[' + out + ']';
}

std::string counts_json(query_plan const& plan, index_page const& page) {
    std::string out;
    for (auto const& row : page.rows)
        out += (out.empty() ? "" : ",") + (R"({"value":)" + value_json(plan, row)) + R"(,"count":)" +
               std::to_string(count_in(row)) + '}';
    return '[' + out + ']';
}

std::string explanation_json(query_explanation const& e) {
    return json_text(boost::json::object{{"index", json_name(e.index)}, {"examined", e.examined}, {"rows", e.rows}});
}

} // namespace dunlin::service
