// Objects: the commands that read or change one object.
#include "commands.hpp"
#include "terminal.hpp"
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <dunlin/crdt/json/json_text.hpp>
#include <dunlin/crdt/json/parse_json.hpp>
#include <dunlin/crdt/type/operation.hpp>
#include <dunlin/net/explain.hpp>
#include <dunlin/net/system/crypto.hpp>
#include <iostream>

namespace cli {

namespace {

struct object_name {
    std::string address, type, key;
    explicit object_name(call const& c) : address(c.words[0]), type(c.words[1]), key(c.words[2]) {}
};

std::string text_of(object_name const& o) { return o.address + ", " + dunlin::printable(o.type + " '" + o.key + "'"); }

/// Parses the word as JSON. If that fails, also for a number that would change, it is taken as a string.
boost::json::value value_of(std::string const& word) {
    boost::system::error_code no_json;
    auto value = dunlin::parse_json(word, no_json);
    return no_json ? boost::json::value(word) : value;
}

/// `words` has PATH OPERATION [VALUE] for each change, with a comma between two changes. It may also be a single word
/// that gives the operations as JSON. `values` gets the text of each value.
std::string operations(std::vector<std::string> const& words, boost::json::array& values) {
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
        values.push_back(end - k == 3 ? boost::json::value(words[k + 2]) : boost::json::value());
        k = end;
    }
    return dunlin::json_text(std::move(all));
}

} // namespace

int get(call const& c) {
    object_name const o(c);
    auto answer = c.connect().ask({"get", c.space(), o.type, o.key});
    if (answer.failed || answer.text != "null") return print(answer, text_of(o));
    std::cerr << "dunlin: " << o.address << ": " << dunlin::printable(o.type + " '" + o.key + "'")
              << " does not exist there\n";
    return 1;
}

int set(call const& c) {
    object_name const o(c);
    require_utf8(c.words);
    boost::json::array values;
    auto const changes = operations({c.words.begin() + 3, c.words.end()}, values);
    return print(c.connect().ask({"set", c.space(), o.type, o.key, changes, dunlin::json_text(values)}), text_of(o));
}

int erase(call const& c) {
    return print({false, c.connect().text({"erase", c.space(), c.words[1], c.words[2]})}, c.words[0]);
}

int watch(call const& c) {
    object_name const o(c);
    std::vector<std::string> question{"watch", c.space(), o.type, o.key, ""};
    int status = 0;
    ask_on(o.address, c.key, question, [&](dunlin::tool_reply const& answer) {
        // An empty answer means that the object has not changed. Ask the same question again.
        if (!answer.failed && answer.text.empty()) return question;
        status = print(answer, text_of(o));
        question.back() = std::to_string(dunlin::hash64(answer.text));
        return status ? std::vector<std::string>() : question;
    });
    return status;
}

int make_transactional(call const& c) {
    auto const done = c.connect().json({"transactional", c.space(), c.words[1]});
    if (c.wants_json) return print_json(done);
    std::cout << "Only transactions can change '" << shown_text(c.words[1]) << "' from now on.\n";
    return 0;
}

} // namespace cli
