// Write request: what all places do alike with a request.
#include "write_request.hpp"
#include "../../crdt/json/parse_json.hpp"
#include "../../net/system/crypto.hpp"
#include "../space/core/object/snapshots.hpp"
#include "../space/space_body.hpp"
#include <charconv>

namespace dunlin::service {

void parse_change(write_request& r) {
    auto const* const json = r.as<json_operations>();
    if (!json) return;
    boost::system::error_code no_json;
    r.change = operation_list{read_operations(json->text), parse_json(json->words, no_json)};
}

/// If the operation does not take its value, tries `word` as a string. The first error is the more useful one.
static void apply_or_take_word(std::function<void(operation const&)> const& apply, operation const& one,
                               boost::json::value const* word) {
    try {
        apply(one);
    } catch (boost::system::system_error const& first) {
        if (first.code() != crdt_errc::bad_operation || !word || !word->is_string()) throw;
        try {
            apply({one.path, one.name, *word});
        } catch (boost::system::system_error const& second) {
            throw second.code() == crdt_errc::invalid_value ? second : first;
        }
    }
}

void apply_change(write_request const& r, pinned const& object, std::function<void(operation const&)> const& apply) {
    if (auto const* const values = r.as<draft>()) return values->write_to(object);
    if (auto const* const function = r.as<rules::filler>()) return (*function)(object);
    auto const* const list = r.as<operation_list>();
    for (std::size_t k = 0; list && k < list->all.size(); ++k)
        apply_or_take_word(apply, list->all[k],
                           list->words.is_array() ? list->words.get_array().if_contains(k) : nullptr);
}

verdict check_condition(write_condition const& wanted, object const& o) {
    auto const matches = [&](std::vector<std::string> const& tags) {
        return o.shows() && (std::ranges::count(tags, "*") || std::ranges::count(tags, entity_tag(object_json(o))));
    };
    if (wanted.if_match && !matches(*wanted.if_match)) return verdict::no_match;
    if (wanted.version && *wanted.version != version_of(snapshot_bytes(o))) return verdict::no_match;
    return wanted.if_none_match && matches(*wanted.if_none_match) ? verdict::has_match : verdict::made;
}

std::string entity_tag(std::string_view json) {
    std::array<char, 15> text{'"'};
    auto* end = std::to_chars(text.data() + 1, text.data() + text.size() - 1, hash_bytes(json), 36).ptr;
    *end++ = '"';
    return {text.data(), end};
}

std::uint64_t version_of(bytes_view snapshot) { return hash64(snapshot) | 1; }

} // namespace dunlin::service
