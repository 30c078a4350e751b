// Queries: the commands `query` and `indexes`, and the check of the indexes for `verify`.
#include "commands.hpp"
#include "terminal.hpp"
#include <boost/json.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/parse_json.hpp>
#include <iostream>
#include <sstream>
#include <thread>

namespace cli {

namespace {
/// Appends the pairs for lib/service/calls/query_words.hpp.
void add_condition(std::string const& word, boost::json::array& to) {
    constexpr std::pair<std::string_view, char const*> endings[] = {
        {"__in", "any."},   {"__gte", "from."},    {"__gt", "above."}, {"__lte", "to."},
        {"__lt", "below."}, {"__isnull", "null."}, {"", "where."}};
    auto const sign = std::min(word.find('='), word.size());
    auto const name = word.substr(0, sign);
    auto const& [ending, prefix] =
        *std::ranges::find_if(endings, [&](auto const& e) { return name.ends_with(e.first); });
    if ((sign == word.size()) != (ending == "__isnull") || name.find_first_of("<>!") != name.npos)
        throw wrong_arguments{"'" + word +
                              "' is not a condition; write it like city=Oslo, score__gte=5 or team__isnull"};
    auto const parameter = prefix + name.substr(0, name.size() - ending.size());
    for (auto rest = word.substr(std::min(sign + 1, word.size()));;) {
        auto const comma = ending == "__in" ? rest.find(',') : rest.npos;
        to.push_back(boost::json::array{parameter, rest.substr(0, comma)});
        if (comma == rest.npos) return;
        rest.erase(0, comma + 1);
    }
}

/// Such a condition has no word of its own, so it becomes part of the filter. Returns false for any other.
bool add_to_filter(std::string const& word, boost::json::array& to) {
    auto const name = word.substr(0, word.find('='));
    auto const cut = name.find("__");
    std::string value = name == word ? "true" : word.substr(name.size() + 1);
    if (cut == name.npos || (name == word && (!name.ends_with("__isnull") || cut == name.rfind("__")))) return false;
    for (auto const* const ending : {"__in", "__gte", "__gt", "__lte", "__lt"})
        if (name.substr(cut) == ending) return false;
    boost::json::value given(value);
    if (name.ends_with("__in") || name.ends_with("__range")) {
        auto& list = given.emplace_array();
        for (std::istringstream all(value); std::getline(all, value, ',');) list.emplace_back(value);
    }
    to.push_back(boost::json::object{{name, given}});
    return true;
}

boost::json::object query_in(call const& c) {
    if (c.words.size() == 2 && !c.has("--order") && !c.has("--count-by") && !c.has("--filter") && !c.has("--aggregate"))
        throw wrong_arguments{"'query' needs an address, a type, and then a condition, --order or --count-by; `ls` and "
                              "`count` take all objects"};
    for (auto const* const counts : {"--count", "--count-by", "--aggregate"})
        for (auto const* const other : {"--objects", "--descending", "--count", "--aggregate", "--explain"})
            if (c.has(counts) && c.has(other) && std::string_view(counts) != other)
                throw wrong_arguments{std::string("give either ") + counts + " or " + other};
    if (c.has("--scan") && c.has("--build")) throw wrong_arguments{"give either --scan or --build"};
    if (c.has("--count-by") && c.has("--order")) throw wrong_arguments{"give either --count-by or --order"};
    if (c.has("--by") && !c.has("--aggregate")) throw wrong_arguments{"--by needs --aggregate"};
    if (c.has("--aggregate") && c.has("--limit")) throw wrong_arguments{"give either --aggregate or --limit"};
    boost::json::object asked;
    auto& conditions = asked["conditions"].emplace_array();
    boost::json::array filters;
    for (std::size_t k = 2; k < c.words.size(); ++k)
        if (!add_to_filter(c.words[k], filters)) add_condition(c.words[k], conditions);
    boost::system::error_code no_json;
    if (c.has("--filter")) filters.push_back(dunlin::parse_json(c.option("--filter"), no_json));
    if (no_json) throw wrong_arguments{R"(--filter takes JSON, such as '{"not":{"city":"Oslo"}}')"};
    if (!filters.empty()) asked["filter"] = dunlin::json_text(boost::json::object{{"and", filters}});
    for (std::string const name :
         {"order", "descending", "objects", "count", "count-by", "scan", "build", "aggregate", "by", "explain"})
        if (c.has("--" + name)) asked[name] = c.option("--" + name);
    return asked;
}

int print_counts(call const& c, boost::json::value const& counts) {
    table values({"VALUE", "COUNT"});
    for (auto const& one : counts.as_array())
        c.wants_json ? void(print_json(one)) : values.add({plain_text(one.at("value")), plain_text(one.at("count"))});
    values.print();
    return std::cout ? 0 : 1;
}

int print_groups(call const& c, boost::json::value const& groups) {
    table sums({"GROUP", "OBJECTS", "SUM", "MIN", "MAX", "AVERAGE"});
    for (auto const& one : groups.as_array()) {
        auto const cell = [&](char const* name) { return plain_text(one.at(name)); };
        c.wants_json ? void(print_json(one))
                     : sums.add({cell("by"), cell("objects"), cell("sum"), cell("min"), cell("max"), cell("average")});
    }
    sums.print();
    return std::cout ? 0 : 1;
}
} // namespace

int query(call const& c) {
    auto asked = query_in(c);
    bool const counts = c.has("--count-by");
    auto left = c.number("--limit", c.wants_json && !counts ? UINT64_MAX : 100, 1, counts ? 10'000 : UINT64_MAX);
    auto node = c.connect();
    auto const ask = [&] {
        if (!counts || c.has("--limit")) asked["limit"] = left;
        return node.json({"query", c.space(), c.words[1], boost::json::serialize(asked)});
    };
    if (c.has("--count") || c.has("--explain")) return print_json(ask());
    if (c.has("--aggregate")) return print_groups(c, ask());
    if (counts) return print_counts(c, ask());
    table rows({"KEY", "VALUE", c.has("--objects") ? "OBJECT" : ""});
    do {
        auto const page = ask();
        for (auto const& row : page.at("rows").as_array()) {
            auto const* const object = row.as_object().if_contains("object");
            c.wants_json
                ? void(print_json(row))
                : rows.add({plain_text(row.at("key")), plain_text(row.at("value")), object ? plain_text(*object) : ""});
            --left;
        }
        asked["after"] = page.at("next");
    } while (left && !asked["after"].is_null() && std::cout);
    rows.print();
    if (!c.wants_json && !asked["after"].is_null()) std::cout << "There are more. Use --limit.\n";
    return std::cout ? 0 : 1;
}

void print_indexes(boost::json::value const& all) {
    table indexes({"SPACE", "TYPE", "INDEX", "ROWS IN FILE", "BUILT"});
    for (auto const& one : all.as_array())
        indexes.add({plain_text(one.at("space")), plain_text(one.at("type")), plain_text(one.at("index")),
                     plain_text(one.at("rows_in_file")), plain_text(one.at("percent_built")) + " %"});
    indexes.print();
}

int list_indexes(call const& c) {
    auto const status = c.connect().json({"status", "quick"});
    auto const* const found = status.as_object().if_contains("indexes");
    if (c.wants_json) return print_json(found ? *found : boost::json::array());
    found ? print_indexes(*found) : void(std::cout << "This node has no index in a file.\n");
    return 0;
}

int drop_index(call const& c) { return print_json(c.connect().json({"indexes", c.space(), c.words[1], c.words[2]})); }

boost::json::value check_indexes(connection& node) {
    auto const begun = node.ask({"indexes", "begin"});
    if (begun.failed) return {}; // the comparison reports the error
    auto report = boost::json::parse(begun.text);
    for (progress shown; report.at("running") != 0; report = node.json({"indexes", "report"})) {
        shown.show("checking the indexes at " + node.address());
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
    report.as_object().erase("running");
    auto const& damaged = report.at("damaged").as_array();
    if (report.at("sound") == 0 && report.at("unchecked") == 0 && damaged.empty()) return {};
    for (auto const& one : damaged)
        std::cerr << "space " << shown_text(plain_text(one.at("space"))) << ": the index '"
                  << shown_text(plain_text(one.at("index"))) << "' of the type '"
                  << shown_text(plain_text(one.at("type"))) << "' was damaged. The node builds it again.\n";
    std::cerr << "Indexes at " << shown_text(node.address()) << ": " << report.at("sound") << " sound, "
              << damaged.size() << " damaged, " << report.at("unchecked") << " not checked.\n";
    return report;
}

} // namespace cli
