#include "conditions.hpp"
#include "../../crdt/type/table.hpp"
#include "../../net/explain.hpp"
#include <charconv>

namespace dunlin::web {

namespace {
enum class tag_match { yes, no, malformed };

/// `list` is * or a list of entity tags. A weak tag, which begins with W/, matches only if `may_be_weak`.
tag_match match_tags(std::string_view list, bool exists, std::string_view tag, bool may_be_weak) {
    if (list == "*") return exists ? tag_match::yes : tag_match::no;
    auto strong = [](std::string_view one) { return one.substr(one.starts_with("W/") ? 2 : 0); };
    auto found = tag_match::no;
    for (auto one : items_of(list)) {
        auto quoted = strong(one);
        if (!quoted.starts_with('"') || quoted.find('"', 1) != quoted.size() - 1) return tag_match::malformed;
        if (exists && quoted == strong(tag) && (may_be_weak || (one == quoted && tag == quoted)))
            found = tag_match::yes;
    }
    return found;
}
} // namespace

std::string entity_tag(std::string_view json) {
    std::array<char, 15> text{'"'};
    auto end = std::to_chars(text.data() + 1, text.data() + text.size() - 1, hash_bytes(json), 36).ptr;
    *end++ = '"';
    return {text.data(), end};
}

bool check_conditions(request const& q, bool exists, std::string_view tag, response& a) {
    for (bool must_match : {true, false}) {
        std::string const name = must_match ? "If-Match" : "If-None-Match";
        auto list = q.field(name);
        if (!list) continue;
        auto found = match_tags(*list, exists, tag, !must_match);
        if (found == tag_match::malformed)
            a.problem(400, name + " is * or an ETag with its quotes, not '" + printable(*list) + "'.");
        else if ((found == tag_match::yes) == must_match)
            continue;
        else if (must_match || is_write(q))
            a.problem(412, name + " does not hold at this node, so nothing was done. Read the object again.");
        else
            a.status = 304;
        return false;
    }
    return true;
}

void check_conditions(request const& q, response& a) {
    if (q.is_conditional && !is_write(q) && a.status == 200) check_conditions(q, true, a.header("ETag"), a);
}

} // namespace dunlin::web
