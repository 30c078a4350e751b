#include "field_rules.hpp"
#include "../json/json_text.hpp"
#include "../json/parse_json.hpp"
#include "kind_registry.hpp"
#include "register_ops.hpp"
#include <boost/json/value.hpp>

namespace dunlin {

std::string field_rules::name_words() const {
    std::string words = ignores_case ? " ignore_case" : "";
    for (auto const& name : partners) words += " unique_with " + name;
    return words;
}

void field_rules::add_partners(std::string_view names) {
    while (!names.empty()) {
        auto const name = names.substr(0, names.find_first_of(" ,"));
        if (!name.empty()) partners.emplace_back(name);
        names.remove_prefix(std::min(name.size() + 1, names.size()));
        is_unique = is_paired = true;
    }
    std::ranges::sort(partners);
}

conversion usual_conversion(char from, char to, std::string like) {
    return [from, to, hint = value_hint{std::move(like)}](bytes_view bytes) -> std::optional<std::string> {
        boost::json::value json;
        value_to_json(from, bytes, json);
        std::string problem;
        auto same = value_from_json(to, json, hint, problem);
        if (same || json.is_null()) return same;
        boost::system::error_code no_json;
        auto const other =
            json.is_string() ? parse_json(json.get_string(), no_json) : boost::json::value(json_text(json));
        return no_json ? std::nullopt : value_from_json(to, other, hint, problem);
    };
}

bool has_cascade_in(kind_registry const& schema, std::string const& type) {
    return schema.knows(cascade_targets) && schema.names(cascade_targets, type);
}

bool is_guarded_in(kind_registry const& schema, std::string_view type, std::string const& field) {
    bool is = false;
    schema.each_field(type, [&](auto, kind_registry::line const& l) {
        is = is || l.name == unique_line(field) ||
             (l.name.starts_with("dunlin.cascade ") && l.name.ends_with(" " + field));
    });
    return is;
}

register_ops const& raw_register(char kind) {
    static auto const all = [] {
        auto* const kinds = new kind_registry; // objects may outlive static variables
        std::array<std::pair<kind_registry*, type_ops const*>, 26> made{};
        for (std::size_t k = 0; k < made.size(); ++k)
            made.at(k) = {kinds, kinds->kind(std::string{'R', char('a' + k)})};
        return made;
    }();
    return *static_cast<register_ops const*>(all.at(std::size_t(kind - 'a')).second);
}

field_rules const& rules_of_unique() {
    static auto const& one = *new field_rules{.is_unique = true};
    return one;
}

field_rules const& rules_of_transactional() {
    static auto const& one = *new field_rules{.is_transactional = true};
    return one;
}

field_rules const& new_searchable_rules(field_rules const* inner) {
    auto* const all = new field_rules(inner ? *inner : field_rules());
    all->is_searchable = true;
    return *all;
}

} // namespace dunlin
