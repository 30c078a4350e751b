#include "member_names.hpp"
#include <algorithm>

namespace dunlin {

bool read_hex(std::string_view text, node_id& n) {
    if (text.size() != 32) return false;
    auto digit = [](char c) { return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1; };
    for (std::size_t k = 0; k < 16; ++k) {
        int high = digit(text[2 * k]), low = digit(text[2 * k + 1]);
        if (high < 0 || low < 0) return false;
        n[k] = std::uint8_t(high << 4 | low);
    }
    return true;
}

member_match match_member(std::string_view beginning, std::vector<node_id> const& present,
                          std::vector<node_id> const& removed) {
    auto matches = [&](node_id const& n) { return !beginning.empty() && hex_of(n).starts_with(beginning); };
    std::vector<node_id> all;
    std::string names;
    for (auto& n : present)
        if (matches(n)) {
            all.push_back(n);
            names += " " + hex_of(n);
        }
    if (all.size() == 1) return {all.front(), {}};
    if (all.size() > 1) return {{}, "may be any of" + names + ": give more of the id"};
    if (std::any_of(removed.begin(), removed.end(), matches)) return {{}, "was removed before"};
    return {{}, "is not known here: give the beginning of its id, not its name; `dunlin members` shows both"};
}

} // namespace dunlin
