#include "objects.hpp"
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/parse_json.hpp>
#include <dunlin/crdt/type/operation.hpp>
#include <dunlin/lib/node/tool_objects.hpp>
#include <dunlin/net/explain.hpp>
#include <iostream>

namespace cli {

namespace {

std::string text_of(object_name const& o) { return o.address + ", " + dunlin::printable(o.type + " '" + o.key + "'"); }

/// Parses the word as JSON. If it is not valid JSON, it is taken as a string.
boost::json::value value_of(std::string const& word) {
    boost::system::error_code no_json;
    auto value = dunlin::parse_json(word, no_json);
    return no_json ? boost::json::value(word) : value;
}

std::string operations(std::vector<std::string> const& words) {
    if (words.size() == 1 && (words[0].starts_with('[') || words[0].starts_with('{'))) return words[0];
    boost::json::array all;
    for (std::size_t k = 0; k < words.size(); ++k) { // words[k] is the path of the next operation
        auto end = std::min(std::size_t(std::find(words.begin() + std::ptrdiff_t(k), words.end(), ",") - words.begin()),
                            words.size());
        if (end - k < 2 || end - k > 3 || end + 1 == words.size())
            throw wrong_arguments{"a change is PATH OPERATION [VALUE], and the next one follows after a comma"};
        auto& one = all.emplace_back(boost::json::object()).as_object();
        one["path"] = words[k];
        one["op"] = words[k + 1];
        if (end - k == 3) one["value"] = value_of(words[k + 2]);
        k = end;
    }
    return dunlin::json_text(std::move(all));
}

/// Prints the answer. If the node does not know the command, explains that the node has an older release.
int print_new(dunlin::tool_reply answer, object_name const& o, char const* command) {
    if (answer.failed && answer.text == dunlin::unknown_question)
        answer.text = "this node is of an older release, which does not know `dunlin " + std::string(command) + "`";
    return print(answer, text_of(o));
}

} // namespace

int get(object_name const& o, key_source const& key) {
    auto answer = ask(o.address, key, {"get", o.type, o.key});
    if (answer.failed || answer.text != "null") return print(answer, text_of(o));
    std::cerr << "dunlin: " << o.address << ": " << dunlin::printable(o.type + " '" + o.key + "'")
              << " does not exist there\n";
    return 1;
}

int set(object_name const& o, std::vector<std::string> const& changes, key_source const& key) {
    return print_new(ask(o.address, key, {"set", o.type, o.key, operations(changes)}), o, "set");
}

int watch(object_name const& o, key_source const& key) {
    std::vector<std::string> question{"watch", o.type, o.key, ""};
    int status = 0;
    ask_on(o.address, key, question, [&](dunlin::tool_reply const& answer) {
        // An empty answer means that the object has not changed. Ask the same question again.
        if (!answer.failed && answer.text.empty()) return question;
        status = print_new(answer, o, "watch");
        question.back() = dunlin::tool_objects::mark_of(answer.text);
        return status ? std::vector<std::string>() : question;
    });
    return status;
}

} // namespace cli
