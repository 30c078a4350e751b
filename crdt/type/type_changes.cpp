#include "type_changes.hpp"
#include "../json/json_text.hpp"
#include "../json/time_text.hpp"
#include "type_words.hpp"
#include <boost/json/value.hpp>
#include <boost/system/system_error.hpp>

namespace dunlin {

namespace {
using choice = logical_type::named_bytes;

/// Types with equal words read each other's values.
std::string meaning_of(logical_type const& type) {
    if (type.kind == 's') return "string";
    if (type.kind == 'd') return "double";
    if (type.name != "duration") return type.name;
    return type.text() == time_of_day_words ? "time of day" : type.name;
}

std::string choice_text(logical_type const& of, choice const& one) {
    boost::json::value json;
    value_to_json(of.kind, one.bytes, json);
    return json.is_string() ? std::string(json.get_string()) : json_text(json);
}

std::string choice_name(logical_type const& of, choice const& one) {
    return one.name.empty() ? choice_text(of, one) : one.name;
}
} // namespace

logical_type members_of_model(logical_type const& json) {
    try {
        if (!json.model.empty()) return read_description(json.model)->value;
    } catch (boost::system::system_error const&) { return {}; } // it has the words of a later release
    return {};
}

misreading type_comparison::between(field_description const& old, field_description const& now) const {
    for (std::size_t k = 0; k < std::min(old.keys.size(), now.keys.size()); ++k)
        if (auto found = between(old.keys[k], now.keys[k])) return found;
    return between(old.value, now.value);
}

misreading type_comparison::between(logical_type const& old, logical_type const& now, std::string const& path) const {
    auto const is_any_json = [](logical_type const& t) { return t.name == "json" && t.model.empty(); };
    if (!old.kind || !now.kind || (is_in_model && (is_any_json(old) || is_any_json(now)))) return {};
    if (meaning_of(old) != meaning_of(now) && !(old.name == "date" && now.name == "time")) {
        auto const words = [](logical_type const& t) { return t.kind == 'a' ? "optional" : meaning_of(t); };
        return {"held the type " + words(old) + ", and would read it as " + words(now), path};
    }
    if (!old.target.empty() && !now.target.empty() && old.target != now.target && is_stored(now.target))
        return {"held keys of " + old.target + ", and would read them as keys of " + now.target, path};
    if (auto found = of_choices(old, now, path)) return found;
    if (!old.model.empty() && !now.model.empty())
        return type_comparison{is_dropped, is_stored, are_neighbors, true}.between(members_of_model(old),
                                                                                   members_of_model(now), path);
    if (old.inside.empty() || now.inside.empty()) return {};
    return old.kind == 'v' ? of_members(old, now, path) : between(old.inside[0], now.inside[0], path);
}

misreading type_comparison::of_members(logical_type const& old, logical_type const& now,
                                       std::string const& path) const {
    auto const added = std::ranges::find_if(now.inside, [&](logical_type const& one) {
        return !std::ranges::count(old.inside, one.member, &logical_type::member) &&
               !is_dropped(path + "." + one.member);
    });
    for (auto const& one : old.inside) {
        auto const below = path + "." + one.member;
        auto const same = std::ranges::find(now.inside, one.member, &logical_type::member);
        if (auto found = same == now.inside.end() ? misreading() : between(one, *same, below)) return found;
        if (same == now.inside.end() && are_neighbors && added != now.inside.end() && !is_dropped(below))
            return {"lacks the stored member " + one.member + ", and has the new member " + added->member, path, below};
    }
    return {};
}

misreading type_comparison::of_choices(logical_type const& old, logical_type const& now,
                                       std::string const& path) const {
    auto const added = std::ranges::find_if(now.choices, [&](choice const& one) {
        return !std::ranges::count(old.choices, one.bytes, &choice::bytes) &&
               !is_dropped(path + "." + choice_name(now, one));
    });
    for (auto const& one : old.choices) {
        auto const moved =
            one.name.empty() ? now.choices.end() : std::ranges::find(now.choices, one.name, &choice::name);
        if (moved != now.choices.end() && moved->bytes != one.bytes)
            return {"has stored " + one.name + " as " + choice_text(old, one) + ", which is " +
                        choice_text(now, *moved) + " now",
                    path};
    }
    for (auto const& one : old.choices) {
        auto const name = choice_name(old, one), below = path + "." + name;
        auto const same = std::ranges::find(now.choices, one.bytes, &choice::bytes);
        if (is_dropped(below)) continue;
        if (same == now.choices.end() && are_neighbors && added != now.choices.end())
            return {"lacks the stored choice " + name + ", and has the new choice " + choice_name(now, *added), path,
                    below};
        // A string says itself what it means.
        if (same != now.choices.end() && old.kind != 's' && !one.name.empty() && !same->name.empty() &&
            same->name != name && !is_dropped(path + "." + same->name))
            return {"would read the stored choice " + name + " as " + same->name, path, below};
    }
    return {};
}

bool keeps_meaning(logical_type const& old, logical_type const& now) {
    auto const &before = old.without_optional(), &after = now.without_optional();
    if (!before.kind || !after.kind || before.kind == 'a' || after.kind == 'a') return true;
    if (before.kind == after.kind) return !type_comparison().between(before, after);
    if (old.kind == 'a' && now.kind == 'a') return false; // they are one field, so nothing converts it
    if (!before.choices.empty() && !after.choices.empty()) return false;
    auto const is_number = [](logical_type const& t) {
        return t.name == "int" || t.kind == 'u' || t.kind == 'd' || t.kind == 'n';
    };
    if (after.kind == 's') return before.kind != 'i' || is_number(before);
    if (before.kind == 's')
        return after.name != "bytes" && (after.kind != 'i' || after.name == "time" || is_number(after));
    return is_number(before) && is_number(after);
}

std::string words_of_kind(std::string_view kind) {
    std::string words;
    if (kind.starts_with('<')) return "any";
    for (; kind.size() > 2 && (kind[0] == 'M' || kind[0] == 'L'); kind.remove_prefix(kind[0] == 'M' ? 2 : 1))
        if (kind[0] == 'M') words.append("key ").append(word_of_kind(kind[1])) += ", ";
    bool const has_value = kind.size() == 2 && kind[0] != 'E' && kind[1] >= 'a' && kind[1] <= 'z';
    return words + (has_value ? word_of_kind(kind[1]) : "any");
}

} // namespace dunlin
