// Operations: what the gateway, the tool and the calls by name can do with the objects of any space, sharded or not.
//
//   service::object_request const alice{"player", "alice"};
//   std::string const json = co_await service::get(scope, alice);
//
// Threads  Await an operation on the executor of its scope.
// Errors   Thrown as system_error. What only the tool asks for may also throw a runtime_error with a text for people.
//
// Folder lib/service/: the operations on objects by name. Read next: in_space.cpp for what each does, and
// operations.cpp for how it crosses shards.
#pragma once
#include "../shards/offers.hpp"
#include "transaction_view.hpp"

namespace dunlin::service {

template <class Result, class Request> struct operation_of {
    char const* name; // on the network
    awaitable<Result> (*in_space)(space, Request);
    awaitable<Result> (*in_shards)(sharding::address, char const* name, Request);
    awaitable<Result> (transaction_view::*in_transaction)(query_scope, Request) = nullptr;

    awaitable<Result> operator()(query_scope const& in, Request r) const {
        if (in.transaction() && !in_transaction) refuse_in_transaction("reading objects as JSON");
        if (in.transaction()) return (*in.transaction().*in_transaction)(in, std::move(r));
        if (in.shards()) return in_shards(*in.shards(), name, std::move(r));
        return in_space(in.in(), std::move(r));
    }
};

/// So long a change waits for its object, or for a holder. The tool itself waits a minute.
constexpr std::chrono::seconds change_patience{30};
/// When a change came to this node, on its steady clock. Empty means now.
using arrival = std::optional<std::chrono::nanoseconds>;

// In each request, sent() lists what travels to a holder, in the order of the bytes.

struct types_request {
    auto sent() { return std::tie(); }
};
struct fields_request {
    std::string type;
    auto sent() { return std::tie(type); }
};
struct usage_request {
    std::string type; // empty: all types
    std::int64_t cursor = -1;
    auto sent() { return std::tie(type, cursor); }
};
struct keys_request {
    std::string type, prefix, after;
    bool with_objects = false;
    std::size_t limit = 1;
    auto sent() { return std::tie(type, prefix, after, with_objects, limit); }
};
struct object_request {
    std::string type, key;
    bool waits_for_sync = true;
    auto sent() { return std::tie(type, key); }
};
struct selected_request {
    std::string key, query; // index_query::bytes()
    auto sent() { return std::tie(key, query); }
};
struct reached_request {
    std::string type, key;
    std::vector<std::string> tokens;
    std::int64_t deadline_ms = 0;
    auto sent() { return std::tie(type, key, tokens, deadline_ms); }
};
struct import_request {
    std::string type, how, rows; // see import.cpp
    arrival arrived{};
    bool is_verbatim() const { return rows.starts_with(' '); }
    bool writes() const { return how == "write" || how == "replace" || how == "release"; }
    auto sent() { return std::tie(type, how, rows); }
};
struct watch_request {
    std::string type, key, seen; // seen: hash64() of the JSON that the caller has, in decimal
    auto sent() { return std::tie(type, key, seen); }
};

// Each result of the type std::string is JSON.
extern operation_of<std::vector<std::string>, types_request> const types;
extern operation_of<std::string, fields_request> const fields; // see lib/space/core/schema/shapes.hpp
extern operation_of<std::string, usage_request> const usage;   // one step, see usage_step in in_space.cpp
extern operation_of<key_page, keys_request> const keys;
extern operation_of<std::size_t, keys_request> const count;
extern operation_of<index_page, sharding::index_query> const query;
extern operation_of<index_page, sharding::index_query> const query_objects; // the same, with index_page::objects
extern operation_of<std::string, object_request> const get;                 // the object, or null
extern operation_of<std::string, selected_request> const get_selected;      // null also if it fails the conditions
extern operation_of<std::string, reached_request> const get_reached;        // after reach(); empty from release 0.4
extern operation_of<std::string, import_request> const import_rows;         // see import.cpp
extern operation_of<std::string, watch_request> const watch; // the object when it differs; empty: ask again

/// Waits until this node, or a holder, has the changes of these tokens.
awaitable<void> reach(query_scope in, std::vector<std::string> tokens, std::chrono::milliseconds deadline);
/// Lets other nodes run the operations in the shards of this node.
/// Older releases send their changes as words too: `write` makes these (lib/write/words.cpp).
using words_writer = awaitable<std::string> (*)(query_scope, std::vector<std::string>);
void offer_operations(sharding::offers& to, words_writer write);
/// The message for a user of the tool. For a bad operation it says what is wrong, otherwise it names the error.
std::string text_of(std::exception const& thrown);

/// Reads a request from the words of a tool: the command, the space, and the parts of sent().
template <class Request> Request from_words(std::vector<std::string> const& words) {
    Request r;
    std::size_t next = 2;
    std::apply([&](auto&... part) { ((part = words.at(next++)), ...); }, r.sent());
    return r;
}

/// A read as a call for any completion token. If that is cancelled, it returns at once, and the read ends by itself.
template <class Result, class Request>
call_start<Result> as_call(operation_of<Result, Request> const& read, query_scope in, Request r);

} // namespace dunlin::service
