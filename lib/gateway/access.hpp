// Access: what a client of the gateway wants to do. The program decides whether it may:
//
//   web.authorize([&](dunlin::gateway_request const& q, dunlin::access a) -> dunlin::awaitable<bool> {
//       std::string user = co_await user_of(q);
//       co_return a.type == "cart" && a.key == user;
//   });
//
// It is a plain value, so a test can call such a function without HTTP.
#pragma once
#include "../../crdt/type/operation.hpp"

namespace dunlin {

struct access {
    enum action_type {
        read,    // an object, or a text in it. The answer to a change shows the object only if this is allowed too
        list,    // the spaces, the types of a space, or the objects of a type
        change,  // an object, by `operations`
        erase,   // an object
        watch,   // an object, or the objects of a type
        inspect, // the figures of the node in the inspector, or the objects in which it keeps jobs
        call     // a claim, sequence, stock, owner or queue: `type` is like "dunlin.stock", and `key` is its name
    };

    /// A name is empty if the request does not go that deep. For a list or a watch of a type, the program is asked
    /// first with an empty key, and then with the key of each object. The client sees only those that are allowed.
    std::string space{}, type{}, key{};
    action_type action = read;
    /// An edit of a text is one operation `replace`, whose positions count in the version that the client shows.
    /// A call is one operation with the name of the call, such as `take`. Its argument is the body of the request.
    std::vector<operation> operations{};
    /// True if the client has sent a token of the gateway's options that allows this request.
    bool has_token = false;
};

} // namespace dunlin
