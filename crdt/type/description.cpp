#include "description.hpp"
#include "../json/json_text.hpp"
#include "description_reader.hpp"
#include "peer_rules.hpp"
#include "register_ops.hpp"
#include <boost/json/value.hpp>
#include <boost/system/system_error.hpp>
#include <set>
#include <span>

namespace dunlin {

namespace {
bool is_single_value(type_ops const& type) { return std::string_view("RXN").find(type.kind()[0]) != std::string::npos; }

[[noreturn]] void throw_invalid(std::string const& text) {
    throw boost::system::system_error(crdt_errc::invalid_value, text);
}

/// Calls f(name, id, operations, member or null) for the fields of the program and of the schema.
template <class F> void each_known_field(struct_ops const& type, kind_registry const* schema, F f) {
    for (auto const& m : type.members()) f(m.name, m.id, *m.type, &m);
    if (!schema) return;
    schema->each_field(type.name(), [&](std::uint32_t id, kind_registry::line const& l) {
        if (!std::ranges::binary_search(type.members(), id, {}, &struct_ops::member::id))
            f(l.name, id, *l.type, nullptr);
    });
}

bool is_json_name_of(std::string_view shown, std::string const& name) {
    return shown.starts_with(name) && (shown.size() == name.size() || shown[name.size()] == ':');
}

/// The fields in which dunlin keeps the result of a transaction, the answer to a request, and hashes of that request.
/// Any of them may tell a secret. They are listed here, because the schema has no descriptions of dunlin's own types.
std::span<std::uint32_t const> kept_secrets_of(struct_ops const& type) {
    static constexpr std::array of_result{field_id("bytes", "Rs")};
    static constexpr std::array of_reply{field_id("request", "Rs"), field_id("change", "Rs"), field_id("body", "Rs")};
    if (type.name() == "dunlin.result") return of_result;
    if (type.name() == "dunlin.reply") return of_reply;
    return {};
}

bool is_declared_secret(struct_ops const& type, std::uint32_t id, struct_ops::member const* own,
                        kind_registry const* schema) {
    if (std::ranges::count(kept_secrets_of(type), id)) return true;
    if (schema && (schema->is_expected_secret(type.name(), id) || schema->is_secret_at_peers(type.name(), id)))
        return true;
    auto const* const stored = schema ? schema->description(type.name(), id) : nullptr;
    return (own && own->description && own->description->is_secret) || (stored && stored->field->is_secret);
}

/// `levels` maps and lists lie above the structs.
void hide_in_elements(struct_ops const& type, kind_registry const* schema, boost::json::value& json,
                      std::ptrdiff_t levels) {
    if (!levels) return hide_secrets(type, schema, json);
    if (auto* const list = json.if_array())
        for (auto& one : *list) hide_in_elements(type, schema, one, levels - 1);
    if (auto* const members = json.if_object())
        for (auto& one : *members) hide_in_elements(type, schema, one.value(), levels - 1);
}
} // namespace

bool needs_first_value(field_description const& d, type_ops const& type) {
    if (d.is_required) return true;
    if (!d.value.has_limits() || !d.default_json.empty() || type.has_default() || !is_single_value(type)) return false;
    return !d.value.problem_with(static_cast<register_ops const&>(type).empty_value(), true).empty();
}

bool field_description::has_rules() const {
    return is_required || is_secret || has_factory || value.is_special() ||
           std::ranges::any_of(keys, &logical_type::is_special);
}

bool field_description::is_plain() const {
    auto const says_more = [](logical_type const& t) {
        return !t.inside.empty() || t.has_times() || !t.target.empty();
    };
    return !has_rules() && !is_unique && default_json.empty() && !says_more(value) &&
           std::ranges::none_of(keys, says_more);
}

std::string field_description::text() const {
    std::string out;
    for (auto const& one : keys) out += "key " + one.text() + ", ";
    out += value.text();
    for (auto const& [is, word] :
         {std::pair(is_required, " required"), std::pair(is_secret, " secret"), std::pair(has_factory, " factory"),
          std::pair(is_unique, " unique"), std::pair(has_cascade, " cascade")})
        if (is) out += word;
    return default_json.empty() ? out : out + " = " + default_json;
}

std::string field_description::shown(char kind, bytes_view bytes) const {
    if (is_secret) return secret_text;
    boost::json::value json;
    value_to_json(kind, bytes, json);
    return short_json(json);
}

void field_description::check(std::string_view field, logical_type const& as, bytes_view bytes,
                              bool only_limits) const {
    if (auto const problem = as.problem_with(bytes, only_limits); !problem.empty())
        throw_invalid(std::string(field) + " = " + shown(as.kind, bytes) + ": it " + problem);
}

void complete_description(field_description& of, std::string const& where, type_ops const& type,
                          field_rules const* rules) {
    bool const has_limits = of.value.has_limits() || std::ranges::any_of(of.keys, &logical_type::has_limits);
    if (has_limits && !is_single_value(type))
        throw_bad_struct(where + ": only a single value can have a range or a length, because merging may exceed it");
    if (of.is_required && !is_single_value(type) && type.kind() != "A")
        throw_bad_struct(where + ": only a single value or a text can be required; other fields begin empty");
    of.is_unique = rules && rules->is_unique && rules->partners.empty();
    bool const has_target = rules && !rules->cascade_from.empty();
    of.has_cascade = has_target && rules->with_target == on_erase::cascade;
    if (auto& key = of.value.inside.empty() ? of.value : of.value.inside[0]; has_target)
        key.target = rules->cascade_from;
    if (!type.has_default() || !is_single_value(type)) return;
    auto const empty = static_cast<register_ops const&>(type).empty_value();
    if (auto const problem = of.value.problem_with(empty, of.is_typed); !problem.empty())
        throw_bad_struct(where + ": its default " + problem);
    boost::json::value json = secret_text;
    if (!of.is_secret) value_to_json(type.kind()[1], empty, json);
    of.default_json = json_text(json);
}

void add_member(std::vector<struct_ops::member>& to, std::string const& prefix, declared_member const& m) {
    add_member(to, prefix, m.name, m.offset, m.type, m.size, m.rules);
    describe_member(to.back(), m.words());
    to.back().is_indexed = m.is_indexed;
}

struct_ops const& new_struct_ops(char const* name, std::size_t size, void (*maker)(void*), void (*destroyer)(void*),
                                 void (*add)(std::vector<struct_ops::member>&, std::string const&, std::size_t),
                                 char const* key_words, char const* dropped) {
    std::vector<struct_ops::member> members;
    add(members, "", 0);
    return *new struct_ops(name, size, maker, destroyer, std::move(members),
                           *key_words ? read_description(key_words) : nullptr, dropped);
}

void describe_member(struct_ops::member& m, std::string_view text) {
    auto const where = "the field " + m.name;
    auto made = description_reader(text, where).description();
    if (made.is_unique || made.has_cascade || made.has_factory || !made.default_json.empty())
        throw_bad_struct(where + ": for these rules, use the type unique, reference or with_default");
    complete_description(made, where, *m.type, m.rules);
    if (!made.is_plain()) m.description = std::make_shared<field_description>(std::move(made));
}

void check_assigned(field const& to, field_description const& as, bytes_view value) {
    if (as.value.problem_with(value).empty()) return;
    as.check(to.is_attached() ? to.head().up->name_of_member(to.member()) : "a field", as.value, value);
}

bool defers_to(kind_registry::described const& stored, struct_ops const& type, field_description const* own) {
    bool const says_more = own && (own->has_rules() || (!own->is_plain() && stored.field->is_plain()));
    return stored.is_of_struct != type.is_struct() && !says_more;
}

field_description const* description_of(struct_ops const& type, struct_ops::member const* own, std::uint32_t id,
                                        kind_registry const* schema) {
    auto const* const declared = own ? own->description.get() : nullptr;
    if (!schema || (own && !schema->has_rules())) return declared;
    auto const* const stored = schema->description(type.name(), id);
    if (own && !(stored && defers_to(*stored, type, declared) && stored->field->has_rules())) return declared;
    auto const* const running = schema->peers && id ? schema->peers->description(type.name(), id) : nullptr;
    if (running) return own && !running->has_rules() ? declared : running;
    return stored ? stored->field.get() : nullptr;
}

field_description const* description_of_keys(struct_ops const& type, kind_registry const* schema) {
    struct_ops::member const own{{}, 0, 0, nullptr, 0, nullptr, type.keys()};
    return description_of(type, type.members().empty() ? nullptr : &own, 0, schema);
}

bool checks_new_objects(struct_ops const& type, kind_registry const* schema) {
    return type.checks_new_objects() || (schema && schema->has_rules() && schema->describes(type.name()));
}

/// A program cannot give a value to a field that it lacks, so the schema counts only at a node without the type. There,
/// a field that had another type needs only one of its kinds.
void check_new_object(struct_ops const& type, std::string const& key,
                      std::function<bool(std::uint32_t)> const& has_value, kind_registry const* schema) {
    if (auto const* const keys = description_of_keys(type, schema))
        keys->check("the key of " + type.name(), keys->value, key);
    std::set<std::string_view> needed, given;
    each_known_field(
        type, type.members().empty() ? schema : nullptr,
        [&](std::string const& name, std::uint32_t id, type_ops const& ops, struct_ops::member const* own) {
            auto const* const d = id ? description_of(type, own, id, schema) : nullptr;
            if (d && needs_first_value(*d, ops)) needed.insert(name);
            if (has_value(id)) given.insert(name);
        });
    for (auto const name : needed)
        if (!given.contains(name))
            throw_invalid(type.name() + "." + std::string(name) + ": a new object needs a value for it");
}

void check_new_object(struct_ops const& type, std::string const& key, void const* fields, kind_registry const* schema) {
    if (checks_new_objects(type, schema))
        check_new_object(
            type, key, [&](std::uint32_t id) { return type.has_value(fields, id); }, schema);
}

bool is_secret_field(struct_ops const& type, std::string_view name, kind_registry const* schema) {
    bool is = false;
    each_known_field(type, schema,
                     [&](std::string const& its_name, std::uint32_t id, auto&, struct_ops::member const* own) {
                         is = is || (is_json_name_of(name, its_name) && is_declared_secret(type, id, own, schema));
                     });
    return is;
}

bool has_secret_inside(type_ops const& field, kind_registry const* schema, unsigned depth) {
    constexpr unsigned searched_depth = 3; // the structs of a schema may contain each other
    auto const* const type = field.nested();
    if (!type || !schema || !schema->has_secrets()) return type && type->has_secrets();
    bool has = depth == searched_depth;
    each_known_field(*type, schema, [&](auto&, std::uint32_t id, type_ops const& ops, struct_ops::member const* own) {
        has = has || is_declared_secret(*type, id, own, schema) || has_secret_inside(ops, schema, depth + 1);
    });
    return has;
}

void hide_secrets(struct_ops const& type, kind_registry const* schema, boost::json::value& json) {
    bool const has_some = type.has_secrets() || (schema && schema->has_secrets()) || !kept_secrets_of(type).empty();
    if (!json.is_object() || !has_some) return;
    each_known_field(
        type, schema,
        [&](std::string const& name, std::uint32_t id, type_ops const& ops, struct_ops::member const* own) {
            bool const is_secret = is_declared_secret(type, id, own, schema);
            if (!is_secret && !ops.nested()) return;
            auto const above = std::string_view(ops.kind()).substr(0, ops.kind().find('{'));
            auto const levels = std::ranges::count(above, 'M') + std::ranges::count(above, 'L');
            for (auto& member : json.get_object())
                if (is_json_name_of(member.key(), name) && !member.value().is_null())
                    is_secret ? void(member.value() = secret_text)
                              : hide_in_elements(*ops.nested(), schema, member.value(), levels);
        });
}

} // namespace dunlin
