// The parts of a space, as docs/architecture.md lists them, and their unit tests.
#pragma once
#include "text.hpp"
#include <set>
#include <string>
#include <vector>

namespace tidy {

/// The names in the table whose second column is "Part in `lib/`".
inline std::set<std::string> parts_of_page(std::string const& page) {
    std::set<std::string> parts;
    auto from = page.find("| Part in `lib/` |");
    if (from == page.npos) return parts;
    auto table = page.substr(from, page.find("\n\n", from) - from);
    each_match(table, "`([a-z_]+)`", [&](std::smatch const& m) { parts.insert(m[1].str()); });
    return parts;
}

/// The code of a file in tests/lib/, and of the headers of that folder that it includes. Empty if it is missing.
inline std::string code_with_headers(std::string const& name, std::vector<source> const& all) {
    auto s = std::find_if(all.begin(), all.end(), [&](auto const& one) { return one.path == "tests/lib/" + name; });
    if (s == all.end()) return {};
    auto code = s->code;
    for (auto const& i : includes_of(*s))
        if (i.quoted) code += code_with_headers(i.what, all);
    return code;
}

/// Each part must have a test named after it, which constructs at most two other parts. The store counts as a part.
inline complaints parts_stand_alone(std::set<std::string> const& parts, std::vector<source> const& all) {
    complaints out;
    for (auto const& part : parts) {
        auto code = code_with_headers(part + "_test.cpp", all);
        if (code.empty()) out.push_back("there is no tests/lib/" + part + "_test.cpp");
        std::set<std::string> others;
        each_match(code, R"(\b(\w+) \w+(?:[{(;]| =)|(?:make_unique|make_shared|optional)<(\w+)>)", [&](auto const& m) {
            auto type = m[1].str() + m[2].str();
            if (type != part && (parts.contains(type) || type == "store")) others.insert(type);
        });
        if (others.size() <= 2) continue;
        out.push_back("the test of " + part + " constructs more than two other parts:");
        for (auto const& other : others) out.back() += " " + other;
    }
    return out;
}

} // namespace tidy
