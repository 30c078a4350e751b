// Listings: the commands `ls`, `count` and `du`.
#include "commands.hpp"
#include "fields.hpp"
#include "terminal.hpp"
#include <boost/json.hpp>
#include <iostream>

namespace cli {

namespace {
namespace json = boost::json;

/// Calls f(key, object) until it returns false. Returns false then. The object is null unless it is wanted.
template <class F> bool each_key(connection& node, call const& c, bool with_objects, F f) {
    for (auto after = c.option("--after");;) {
        auto const page =
            node.json({"keys", c.space(), c.words[1], c.word(2), after, with_objects ? "objects" : "keys"});
        auto const& keys = page.at("keys").as_array();
        for (std::size_t k = 0; k < keys.size(); ++k)
            if (!f(after = plain_text(keys[k]), with_objects ? page.at("objects").at(k) : json::value())) return false;
        if (page.at("more") == false) return true;
    }
}

struct usage {
    struct sum {
        std::uint64_t objects = 0, bytes = 0;
    };
    std::map<std::string, sum> types;
    std::vector<json::value> largest;
};

std::uint64_t bytes_in(json::value const& v) { return v.at("bytes").to_number<std::uint64_t>(); }

usage read_usage(call const& c, std::size_t largest_max) {
    auto node = c.connect();
    usage all;
    progress shown;
    for (json::value after = -1; !after.is_null();) {
        auto const step = node.json({"usage", c.space(), c.word(1), plain_text(after)});
        for (auto const& [type, sum] : step.at("types").as_object()) {
            all.types[type].objects += sum.at("objects").to_number<std::uint64_t>();
            all.types[type].bytes += bytes_in(sum);
        }
        std::ranges::copy_if(step.at("largest").as_array(), std::back_inserter(all.largest),
                             [](json::value const& o) { return o.at("type") != "dunlin.copies"; }); // one in each shard
        std::ranges::stable_sort(all.largest, std::greater(), bytes_in);
        all.largest.resize(std::min(all.largest.size(), largest_max));
        after = step.at("next");
        shown.show("reading the objects", step.at("done").to_number<double>());
    }
    return all;
}

int list_types(call const& c) {
    auto const all = c.connect().json({"types", c.space()});
    table types({"TYPE"});
    for (auto const& name : all.as_array()) {
        if (name.as_string().starts_with("dunlin")) continue;
        c.wants_json ? void(print_json(name)) : types.add({plain_text(name)});
    }
    types.print();
    return std::cout ? 0 : 1;
}

int list_as_table(call const& c, std::uint64_t limit) {
    auto node = c.connect();
    auto const fields = ask_fields(node, c.space(), c.words[1]).at(c.words[1]);
    std::vector<std::string> titles{"KEY"};
    for (auto const& f : fields) titles.push_back(f.name);
    table objects(titles);
    std::uint64_t shown = 0;
    bool const is_all = each_key(node, c, true, [&](std::string const& key, json::value const& o) {
        if (shown++ == limit) return false;
        std::vector<std::string> cells{key};
        for (auto const& f : fields)
            cells.push_back(o.as_object().contains(f.name) ? plain_text(with_date(f, o.at(f.name))) : "");
        objects.add(std::move(cells));
        return true;
    });
    objects.print();
    if (!shown) std::cout << "There is no such object.\n";
    if (!is_all) std::cout << "There are more. Use --after with the last key, or --limit.\n";
    return 0;
}
} // namespace

int list(call const& c) {
    if (c.words.size() == 1) return list_types(c);
    auto left = c.number("--limit", c.wants_json ? UINT64_MAX : 100, 1, UINT64_MAX);
    if (!c.wants_json) return list_as_table(c, left);
    auto node = c.connect();
    bool const with_objects = c.has("--objects");
    each_key(node, c, with_objects, [&](std::string const& key, json::value const& o) {
        print_json(with_objects ? json::value{{"key", key}, {"value", o}} : json::value(key));
        return --left && std::cout;
    });
    return std::cout ? 0 : 1;
}

/// It reads the objects step by step, so that it leaves no index in the file of the node.
int count(call const& c) {
    if (c.word(2).empty()) return print_json(read_usage(c, 0).types[c.words[1]].objects);
    auto node = c.connect();
    std::uint64_t n = 0;
    {
        progress shown;
        each_key(node, c, false, [&](auto const&, auto const&) { return shown.show("counting"), ++n != 0; });
    }
    return print_json(n);
}

int sizes(call const& c) {
    auto const all = read_usage(c, c.number("--limit", 10, 0, 100));
    json::array types;
    for (auto const& [name, sum] : all.types)
        types.push_back(json::object{{"type", name}, {"objects", sum.objects}, {"bytes", sum.bytes}});
    std::ranges::stable_sort(types, std::greater(), bytes_in);
    if (c.wants_json)
        return print_json(
            json::object{{"types", types}, {"largest", json::array(all.largest.begin(), all.largest.end())}});
    table of_types({"TYPE", "OBJECTS", "SIZE"}), of_objects({"LARGEST OBJECTS", "TYPE", "SIZE"});
    for (auto const& t : types)
        of_types.add({plain_text(t.at("type")), plain_text(t.at("objects")), size_text(bytes_in(t))});
    for (auto const& o : all.largest)
        of_objects.add({plain_text(o.at("key")), plain_text(o.at("type")), size_text(bytes_in(o))});
    of_types.print();
    of_objects.print();
    return 0;
}

} // namespace cli
