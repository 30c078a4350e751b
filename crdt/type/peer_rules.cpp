#include "peer_rules.hpp"
#include "register_ops.hpp"
#include <boost/system/system_error.hpp>

namespace dunlin {

namespace {
/// A value that is unique by itself is unique in each pair too.
bool ensures(field_rules const* own, std::string const& wanted) {
    if (wanted.empty() || guard_words(own) == wanted) return true;
    return own && own->is_unique && own->partners.empty() &&
           (own->ignores_case || wanted.find(" ignore_case") == wanted.npos);
}
} // namespace

std::string guard_words(field_rules const* rules) {
    return !rules ? "" : rules->is_unique ? "unique" + rules->name_words() : rules->is_paired ? "paired" : "";
}

void peer_rules::set_state(bool has_demands, bool has_secrets) {
    has_secrets_ = has_secrets;
    if (has_demands_.exchange(has_demands) != has_demands) nodes_with_peer_rules += has_demands ? 1 : -1;
}

void peer_rules::check(std::string_view type, std::string_view name, std::uint32_t id, field_rules const* own,
                       bytes_view value, std::optional<std::size_t> key_level) const {
    if (!has_demands()) return;
    check_field(type, name, id, own, value, key_level);
    for (auto const& was : own ? std::span(own->earlier) : std::span<earlier_type const>())
        if (auto const old = was.back ? was.back(value) : std::nullopt)
            check_field(type, name, field_id(name, std::string{'R', was.kind}), own, *old, key_level);
}

void peer_rules::check_field(std::string_view type, std::string_view name, std::uint32_t id, field_rules const* own,
                             bytes_view value, std::optional<std::size_t> key_level) const {
    auto const where = std::string(type).append(".").append(name);
    for (auto const& [said, guard, member] : demands(type, id)) {
        if (key_level && *key_level >= said->keys.size()) continue;
        auto const& as = key_level ? said->keys[*key_level] : said->value;
        if (auto const problem = as.problem_with(value); !problem.empty()) {
            auto const shown = is_secret(type, id) ? secret_text : said->shown(as.kind, value);
            throw boost::system::system_error(crdt_errc::invalid_value, where + " = " + shown + ": it " + problem +
                                                                            ", as long as the program of the member " +
                                                                            member + " says so");
        }
        bool const is_none = as.kind == 'a' && value == register_ops::zero_of('a');
        if (!is_none && !ensures(own, guard))
            throw_bad_struct(where + " is unique in the program of the member " + member +
                             ", and this program cannot ensure that; declare it in the same way, or set it there");
    }
}

} // namespace dunlin
