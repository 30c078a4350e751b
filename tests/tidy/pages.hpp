// Rules for the manual: the files and functions that a page names must exist, and each type must be documented.
#pragma once
#include "text.hpp"
#include <map>
#include <regex>
#include <set>
#include <string>
#include <vector>

namespace tidy {

/// Checks the table rows "| step | `function`, ... | `file`, ... |" of a page. Each function must be in one of the
/// files of its row.
inline complaints names_of_page(std::string const& page, std::vector<source> const& all) {
    static std::regex const row(R"(\|[^|]*\|([^|]*`[^|]*)\|([^|]*`[^|]*)\|)"), name("`([^`]+)`");
    complaints out;
    auto each_name = [&](std::string const& cell, auto f) {
        for (std::sregex_iterator it(cell.begin(), cell.end(), name), end; it != end; ++it) f((*it)[1].str());
    };
    for (std::sregex_iterator it(page.begin(), page.end(), row), end; it != end; ++it) {
        std::string text;
        each_name((*it)[2].str(), [&](std::string const& path) {
            for (auto const& s : all)
                if (s.path == path) text += s.text;
        });
        each_name((*it)[1].str(), [&](std::string const& function) {
            if (text.find(function + "(") == text.npos) out.push_back(function + " is not in" + (*it)[2].str());
        });
    }
    return out;
}

/// Each source file that a comment in the library names must exist.
inline complaints names_in_comments(std::vector<source> const& all) {
    std::set<std::string> names;
    for (auto const& s : all) names.insert(std::filesystem::path(s.path).filename().string());
    complaints out;
    auto look = [&](source const& s, std::string const& ending) {
        for (auto at = s.text.find(ending, 1); at != s.text.npos; at = s.text.find(ending, at + 1)) {
            auto from = s.text.find_last_not_of("abcdefghijklmnopqrstuvwxyz0123456789_", at - 1) + 1;
            auto name = s.text.substr(from, at + ending.size() - from);
            bool in_comment = s.bare[at] == ' ';
            if (in_comment && from < at && !names.count(name)) out.push_back(s.complaint(at, "there is no " + name));
        }
    };
    for (auto const& s : all)
        if (s.in_library())
            for (auto ending : {".hpp", ".cpp"}) look(s, ending);
    return out;
}

/// Returns the anchor that a Markdown link uses for this heading.
inline std::string anchor_of(std::string const& heading) {
    std::string out;
    for (unsigned char c : heading)
        if (c == ' ' || c == '-' || c == '_' || std::isalnum(c)) out += c == ' ' ? '-' : char(std::tolower(c));
    return out;
}

/// Each link must lead to a file and a heading that exist. `pages` maps paths, relative to `root`, to their texts.
inline complaints dead_links(std::map<std::string, std::string> pages, std::filesystem::path const& root) {
    std::map<std::string, std::set<std::string>> anchors;
    for (auto& [path, text] : pages) {
        for (std::size_t at = 0; (at = text.find("\n```", at)) != text.npos;)
            text.erase(at, text.find("\n```", at + 4) + 4 - at);
        each_match(text, "^#+ (.*)$", [&](std::smatch const& m) { anchors[path].insert(anchor_of(m[1])); });
    }
    complaints out;
    for (auto const& [path, text] : pages)
        each_match(text, R"(\]\((?!https?:)([^)#\s]*)#?([^)\s]*)\))", [&](std::smatch const& m) {
            auto beside = std::filesystem::path(path).parent_path() / m[1].str();
            auto target = m[1].length() ? beside.lexically_normal().generic_string() : path;
            bool is_there = pages.count(target) || std::filesystem::exists(root / target);
            if (!is_there || (m[2].length() && !anchors[target].count(m[2])))
                out.push_back(path + ": the link " + m.str().substr(1) + " leads nowhere");
        });
    return out;
}

// ---- every type has its test, its benchmark and its row -------------------------------------------------------------

/// A type is a header with "// type: kind X" near its top. `types_page` is the text of docs/reference/types.md.
inline complaints types_complete(std::vector<source> const& all, std::string const& types_page) {
    complaints out;
    auto exists = [&](std::string const& path) {
        return std::any_of(all.begin(), all.end(), [&](auto const& s) { return s.path == path; });
    };
    std::set<std::string> types;
    for (auto const& s : all) {
        static std::regex const marker(R"(// type: kind \S)");
        auto top = s.text.substr(0, 2000);
        if (s.folder() != "crdt" || !s.header() || !std::regex_search(top, marker)) continue;
        types.insert(s.path);
        auto name = std::filesystem::path(s.path).stem().string();
        for (auto const& path : {"tests/crdt/" + name + "_test.cpp", "benchmarks/crdt/" + name + "_bench.cpp"})
            if (!exists(path)) out.push_back(s.path + ": a type has " + path);
        std::regex const row("(^|\n)\\|[^|\n]*\\b" + name + "\\b");
        if (!std::regex_search(types_page, row))
            out.push_back(s.path + ": a type has a row in docs/reference/types.md");
    }
    // net/ treats deltas as plain bytes, so it must not include the header of a type.
    for (auto const& s : all)
        for (auto const& i : includes_of(s)) {
            auto target = (std::filesystem::path(s.path).parent_path() / i.what).lexically_normal().generic_string();
            if (s.folder() == "net" && types.count(target))
                out.push_back(s.complaint(i.at, "net includes the type " + target));
        }
    return out;
}

} // namespace tidy
