#include "conditions.hpp"
#include "../../net/explain.hpp"

namespace dunlin::web {

static std::string condition_field(bool is_if_match) { return is_if_match ? "If-Match" : "If-None-Match"; }
static std::string_view strong_tag(std::string_view tag) { return tag.substr(tag.starts_with("W/") ? 2 : 0); }

refusal read_conditions(request const& q, service::write_condition& to) {
    for (bool const is_if_match : {true, false}) {
        auto const list = q.field(condition_field(is_if_match));
        if (!list) continue;
        auto& tags = (is_if_match ? to.if_match : to.if_none_match).emplace();
        for (auto const one : items_of(*list)) {
            auto const quoted = strong_tag(one);
            if (*list != "*" && (!quoted.starts_with('"') || quoted.find('"', 1) != quoted.size() - 1))
                return {400, condition_field(is_if_match) + " is * or an ETag with its quotes, not '" +
                                 printable(*list) + "'."};
            if (!is_if_match || one == quoted) tags.emplace_back(quoted);
        }
    }
    return {};
}

refusal failed_condition(bool is_if_match) {
    return {412,
            condition_field(is_if_match) + " does not hold at this node, so nothing was done. Read the object again."};
}

void check_conditions(request const& q, response& a) {
    if (!q.is_conditional || is_write(q) || a.status != 200) return;
    service::write_condition wanted;
    if (auto const wrong = read_conditions(q, wanted)) return a.problem(wrong);
    auto const matches = [](std::vector<std::string> const& tags, std::string_view tag) {
        return std::ranges::count(tags, "*") || std::ranges::count(tags, tag);
    };
    if (wanted.if_match && !matches(*wanted.if_match, a.header("ETag"))) return a.problem(failed_condition(true));
    if (wanted.if_none_match && matches(*wanted.if_none_match, strong_tag(a.header("ETag")))) a.status = 304;
}

} // namespace dunlin::web
