// Read requests: what the gateway, the tool and the calls by name can ask of any place (place.hpp).
//
//   service::object_request const alice{"player", "alice"};
//   std::string const json = co_await service::ask(scope, alice);
//
// Errors  Thrown as system_error. What only the tool asks for may also throw a runtime_error with a text for people.
#pragma once
#include "../sharded.hpp"

namespace dunlin::service {

/// So long a change waits for its object, or for a holder. The tool itself waits a minute.
constexpr std::chrono::seconds change_patience{30};
/// When a change came to this node, on its steady clock. Empty means now.
using arrival = std::optional<std::chrono::nanoseconds>;

// `name` is that of the request on the network. sent() lists what travels to a holder, in the order of the bytes.

struct keys_request {
    static constexpr auto name = "dunlin.keys";
    std::string type, prefix, after;
    bool with_objects = false;
    std::size_t limit = 1;
    auto sent() { return std::tie(type, prefix, after, with_objects, limit); }
};
struct count_request : keys_request {
    static constexpr auto name = "dunlin.count";
};
struct types_request {
    static constexpr auto name = "dunlin.types";
    auto sent() { return std::tie(); }
};

// The answers to the others are JSON.

struct fields_request { // see lib/space/core/schema/shapes.hpp
    static constexpr auto name = "dunlin.fields";
    std::string type;
    auto sent() { return std::tie(type); }
};
struct usage_request { // one step, see usage_step in in_space/reads.cpp
    static constexpr auto name = "dunlin.usage";
    std::string type; // empty: all types
    std::int64_t cursor = -1;
    auto sent() { return std::tie(type, cursor); }
};
struct object_request { // the object, or null
    static constexpr auto name = "dunlin.object";
    std::string type, key;
    bool waits_for_sync = true;
    auto sent() { return std::tie(type, key); }
};
struct selected_request { // null also if it fails the conditions
    static constexpr auto name = "dunlin.selected";
    std::string key, query; // index_query::bytes()
    auto sent() { return std::tie(key, query); }
};
struct reached_request { // the object after storage::reach()
    static constexpr auto name = "dunlin.reached";
    std::string type, key;
    std::vector<std::string> tokens;
    std::int64_t deadline_ms = 0;
    auto sent() { return std::tie(type, key, tokens, deadline_ms); }
};
struct import_request { // see in_space/import.cpp
    static constexpr auto name = "dunlin.import";
    std::string type, how, source, rows;
    arrival arrived{};
    bool is_verbatim() const { return source == "stored"; }
    bool writes() const { return how == "write" || how == "replace" || how == "release"; }
    auto sent() { return std::tie(type, how, source, rows); }
};
struct watch_request { // the object when it differs; empty: ask again
    static constexpr auto name = "dunlin.watch";
    std::string type, key, seen; // seen: hash64() of the JSON that the caller has, in decimal
    auto sent() { return std::tie(type, key, seen); }
};

/// The message for a user of the tool. For a bad operation it says what is wrong, otherwise it names the error.
std::string text_of(std::exception const& thrown);

/// Reads a request from the words of a tool: the command, the space, and the parts of sent().
template <class Request> Request from_words(std::vector<std::string> const& words) {
    Request r;
    std::size_t next = 2;
    std::apply([&](auto&... part) { ((part = words.at(next++)), ...); }, r.sent());
    return r;
}

} // namespace dunlin::service
