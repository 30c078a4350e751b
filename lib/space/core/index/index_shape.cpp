#include "index_shape.hpp"
#include "../../../../crdt/type/index_values.hpp"
#include "../../../index/unicode.hpp"
#include "../object/deadlines.hpp"
#include "examiner.hpp"
#include "index.hpp"
#include <algorithm>

namespace dunlin {

namespace {
/// Calls f(is_filter, name, kind) for each field. Returns whether the index is counted.
template <class F> bool each_defined_field(bytes_view definition, F f) {
    decoder in(definition);
    bool const is_counted = in.u8() != 0;
    for (bool const is_filter : {false, true})
        for (auto n = in.count(); n && in.ok(); --n) {
            auto const name = in.bytes(), kind = in.bytes();
            in.bytes();
            f(is_filter, name, kind);
        }
    return is_counted;
}

/// How a definition marks each kind of further_order.
constexpr std::array<std::string_view, 3> order_marks{"", "/", "/-"};

std::optional<indexed_field> find_marked_field(struct_ops const& type, bytes_view name) {
    for (std::size_t k = 0; k < order_marks.size(); ++k) {
        auto const mark = order_marks.at(k);
        if (auto field = name.starts_with(mark) ? find_field(type, name.substr(mark.size())) : std::nullopt) {
            field->further_order = indexed_field::follows(k);
            return field;
        }
    }
    return std::nullopt;
}

void add_values_of(indexed_field const& field, object const& o, std::vector<std::string>& to,
                   std::vector<std::string> const* elements = nullptr) {
    if (elements && has_elements(*field.type)) return void(to = *elements);
    add_terms_of(field, *o.made_by(), o.key, o.value(), to);
}

std::string tuple_of(std::span<indexed_field const> orders, object const& o) {
    std::string tuple;
    term_reader reader;
    for (auto const& by : orders)
        reader.any_term(by, o, [&](bytes_view term) {
            append_to_tuple(term, by.further_order == indexed_field::follows::reversed, tuple);
            return true;
        });
    return tuple;
}

/// All that decides its terms, besides its name and its kind.
std::string reading_in(struct_ops const& type, indexed_field const& field) {
    if (field.is_key()) return {};
    auto reading = reading_of(*field.type);
    if (field.term != term_kind::value && field.term != term_kind::number)
        reading.append(" unicode ") += unicode_version();
    if (field.term == term_kind::words) reading += " WB4";
    if (awaits_first_string(type, field)) reading += " factory";
    auto const* const rules = type.at_offset(field.offset).rules;
    if (!rules) return reading;
    for (auto const& was : rules->earlier) reading += std::string(" was ") + was.kind;
    if (!rules->earlier.empty() && field.type->kind() == "A") reading += " unseeded"; // older indexes lack these
    if (field.term != term_kind::unique_name) return reading;
    for (auto const& name : rules->partners) {
        auto const partner = indexed_field_named(type, name);
        reading += partner.type->kind() + reading_in(type, partner);
    }
    return reading + rules->name_words();
}

void sort_terms(std::vector<std::string>& values) {
    auto const order = order_of_keys(std::vector<bytes_view>(values.begin(), values.end()));
    std::vector<std::string> sorted;
    sorted.reserve(values.size());
    for (auto const at : order) sorted.push_back(std::move(values[at]));
    values = std::move(sorted);
}

/// The elements of the indexed set that the range names, and the object has. Nothing if all must be tested.
std::optional<std::vector<std::string>> named_elements(object const& o, index_shape const& shape,
                                                       index_range const& range) {
    auto const all = indexed_elements(shape, o, 64);
    bool const is_last = all && has_elements(*shape.fields.back().type);
    if (!all || (is_last && (!range.from || range.from != range.to))) return std::nullopt;
    std::vector<std::string> found;
    for (auto const& group : range.groups ? std::span(*range.groups) : std::span(&range.group, 1)) {
        decoder in(group);
        for (auto field = shape.fields.begin(); !has_elements(*field->type); ++field) in.bytes();
        auto element = is_last ? std::string(in.raw(in.left())) + range.from.value_or("") : std::string(in.bytes());
        if (all->find(element)) found.push_back(std::move(element));
    }
    return found;
}

/// Sets the end of the object. Returns false if it has no terms.
bool read_life(object const& o, object_terms& into) {
    if (!o.made_by()->may_end() && !o.undeclared()) return o.live();
    auto const support = o.made_by()->support_of(o.value(), o.type()->may_end);
    into.is_certain = support != struct_ops::support::timed;
    if (support == struct_ops::support::none || (!into.is_certain && !o.shows())) return false;
    into.ends_ms = into.is_certain ? o.made_by()->deadline_ms(o.value()) : std::max(next_end_ms(o), o.now_ms() + 1);
    return true;
}
} // namespace

bool is_same_index(index_shape const& a, index_shape const& b) {
    auto const is_same = [](indexed_field const& one, indexed_field const& other) {
        return one.is_same_as(other) && one.further_order == other.further_order;
    };
    return std::ranges::equal(a.fields, b.fields, is_same) && std::ranges::equal(a.filters, b.filters, is_same) &&
           a.is_counted == b.is_counted;
}

std::string definition_of(index_shape const& shape, struct_ops const& type) {
    encoder out;
    out.u8(shape.is_counted);
    for (auto const* fields : {&shape.fields, &shape.filters}) {
        out.u(fields->size());
        for (auto const& one : *fields) {
            if (!one.is_storable) return {};
            out.bytes(std::string(order_marks.at(std::size_t(one.further_order))) + name_of_field(type, one));
            out.bytes(one.type->kind());
            out.bytes(reading_in(type, one));
        }
    }
    return out.take();
}

std::optional<index_shape> shape_of(bytes_view definition, struct_ops const& type) {
    index_shape found;
    found.is_counted = each_defined_field(definition, [&](bool is_filter, bytes_view name, bytes_view) {
        if (auto const field = find_marked_field(type, name))
            (is_filter ? found.filters : found.fields).push_back(*field);
    });
    return definition_of(found, type) == definition ? std::optional(std::move(found)) : std::nullopt;
}

std::string index_title(bytes_view definition) {
    std::string names;
    bool const is_counted = each_defined_field(definition, [&](bool is_filter, bytes_view name, bytes_view) {
        names.append(is_filter ? "+" : names.empty() || name.starts_with(order_marks[1]) ? "" : ",").append(name);
    });
    return names.empty() ? "count" : is_counted ? "count:" + names : names;
}

static void read_values(index_shape const& shape, object const& o, object_terms& into,
                        std::vector<std::string> const* elements) {
    auto& values = into.values;
    if (shape.examined)
        return examiner().each_row(*shape.examined, o, false, [&](bytes_view one) { values.emplace_back(one); });
    std::size_t orders = 1;
    while (orders < shape.fields.size() &&
           shape.fields.end()[-std::ptrdiff_t(orders)].further_order != indexed_field::follows::no)
        ++orders;
    if (orders > 1)
        values.push_back(tuple_of(std::span(shape.fields).last(orders), o));
    else
        shape.fields.empty() ? void(values.emplace_back()) : add_values_of(shape.fields.back(), o, values, elements);
    for (auto k = shape.fields.size() + 1 - orders; k > 1; --k) {
        std::vector<std::string> groups, longer;
        add_values_of(shape.fields[k - 2], o, groups, elements);
        for (auto const& group : groups)
            for (auto const& rest : values) {
                encoder out;
                out.bytes(group);
                out.raw(rest);
                longer.push_back(out.take());
            }
        values = std::move(longer);
    }
    if (!std::ranges::is_sorted(values)) sort_terms(values);
    if (values.empty()) return void(into = {});
    for (auto const& field : shape.filters) {
        std::vector<std::string> found;
        add_values_of(field, o, found);
        std::ranges::sort(found);
        encoder out;
        out.u(found.size());
        for (auto const& value : found) out.bytes(value);
        into.filtered += out.view();
    }
}

void read_terms(index_shape const& shape, object const& o, object_terms& into,
                std::vector<std::string> const* elements) {
    into.values.clear();
    into.filtered.clear();
    into.ends_ms = never_ms;
    into.is_certain = true;
    if (read_life(o, into)) read_values(shape, o, into, elements);
}

std::optional<frozen_rows> indexed_elements(index_shape const& shape, object const& o, std::size_t least) {
    for (auto const& field : shape.fields)
        if (has_elements(*field.type) && !field.put && field.term == term_kind::value)
            return shared_elements(*field.type, static_cast<char const*>(o.value()) + field.offset, least);
    return std::nullopt;
}

/// The caller knows that the object exists. The snapshot of an empty one does not show that.
std::optional<index_row> selected_row(object const& o, index_shape const& shape, index_range const& range) {
    auto const named = named_elements(o, shape, range);
    object_terms terms;
    read_values(shape, o, terms, named ? &*named : nullptr);
    return selected_row(range, o.key, terms);
}

} // namespace dunlin
