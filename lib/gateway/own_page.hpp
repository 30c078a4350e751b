// Own pages: the request and response types for pages that the program adds to the gateway.
//
//   web.page("/hello", [](dunlin::gateway_request const& q, dunlin::gateway_page& a) -> dunlin::awaitable<void> {
//       a.body = "Hello " + q.query_value("name");
//       co_return;
//   });
//
// Both are plain values, so a test can call the function of a page without HTTP.
#pragma once
#include "../../crdt/bytes/digits.hpp"
#include "../../net/system.hpp"
#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dunlin {

/// HTTP does not distinguish upper and lower case in the names of header fields.
struct header_order {
    using is_transparent = void;
    bool operator()(std::string_view a, std::string_view b) const {
        auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c; };
        auto is_less = [&](char x, char y) { return lower(x) < lower(y); };
        return std::lexicographical_compare(a.begin(), a.end(), b.begin(), b.end(), is_less);
    }
};

struct gateway_request {
    std::string method = "GET", path, body;        // the path is decoded, and has no query
    std::map<std::string, std::string> query = {}; // decoded: /hello?name=ada has "name", which is "ada"
    std::map<std::string, std::string, header_order> headers = {};
    /// All parameters in their order, also those of one name. `query` has only the first of each name.
    std::vector<std::pair<std::string, std::string>> parameters = {};
    /// What the client has sent after `Authorization: Bearer`, or in the subprotocol `token.` of a WebSocket.
    std::string token = {};

    /// Empty if there is no such parameter.
    std::string query_value(std::string const& name) const {
        auto found = query.find(name);
        return found == query.end() ? std::string() : found->second;
    }
    /// Empty if there is no such header field.
    std::string header(std::string_view name) const {
        auto found = headers.find(name);
        return found == headers.end() ? std::string() : found->second;
    }
    /// Empty if the client has sent no such cookie.
    std::string cookie(std::string_view name) const {
        auto const all = header("Cookie");
        for (std::size_t at = 0; at < all.size();) {
            auto end = std::min(all.find(';', at), all.size());
            auto one = std::string_view(all).substr(at, end - at);
            one.remove_prefix(std::min(one.find_first_not_of(' '), one.size()));
            if (one.starts_with(name) && one.substr(name.size()).starts_with('='))
                return std::string(one.substr(name.size() + 1));
            at = end + 1;
        }
        return {};
    }
};

/// 32 hex digits that nobody can guess: the id of a session, for example.
inline std::string random_id() {
    std::uint8_t bytes[16];
    machine_chance().fill(bytes);
    return to_hex({reinterpret_cast<char const*>(bytes), sizeof bytes});
}

/// The response that the function of a page fills in.
struct gateway_page {
    unsigned status = 200;
    std::string type = "text/plain; charset=utf-8", body;
    std::vector<std::pair<std::string, std::string>> headers = {}; // more header fields, such as Set-Cookie
    std::function<awaitable<void>()> sender = {};                  // set by the gateway, for flush()

    /// Sends what `body` has so far, waits until the client has taken it, and empties `body`. The first call also sends
    /// the status and the header fields. Throws if the client is gone. Without a connection, it keeps the body.
    awaitable<void> flush() const { return sender ? sender() : send_nothing(); }

private:
    static awaitable<void> send_nothing() { co_return; }
};

} // namespace dunlin
