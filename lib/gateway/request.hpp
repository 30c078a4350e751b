// Request: parses one HTTP request. The result consists of string views into the bytes that the client has sent.
//
// Whenever more bytes have arrived, the caller passes all bytes of the request to the reader again. The reader is
// strict wherever parsers could disagree about the end of a request. Otherwise a proxy and the gateway could split the
// bytes into different requests.
// Errors  If a request cannot be read, the reader refuses it with an HTTP status and a text. The caller must then close
//         the connection.
// Cost    Each byte is looked at a constant number of times, even if the bytes arrive one by one.
#pragma once
#include <boost/beast/http/field.hpp>
#include <boost/beast/http/verb.hpp>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dunlin::web {

using boost::beast::http::verb;

struct request {
    verb method = verb::unknown;
    std::string_view target;
    std::string_view host, origin, authorization, fetch_site, fetch_mode, idempotency_key, upgrade;
    std::string_view asked_method; // in a CORS preflight: the method that the page wants to use
    std::string_view header;       // the whole header, including the request line
    std::string_view body;
    unsigned version = 11;
    bool keep_alive = true;
    bool is_forwarded = false;                             // a header field shows that the request came through a proxy
    bool is_conditional = false, has_tokens = false;       // it has If-Match or If-None-Match; it has Dunlin-Token
    bool is_retry = false;                                 // it has Dunlin-Retry
    bool is_unusual = false;                               // it has a field that unsupported() must look at
    bool prefers_minimal = false, prefers_current = false; // Prefer has return=minimal; it has repeat=current

    /// Takes note of a header field. False if it may be there only once, and was there before.
    bool take_field(boost::beast::http::field f, std::string_view name, std::string_view value);
    /// The value of a header field. The values of several lines are joined with a comma.
    std::optional<std::string> field(std::string_view name) const;
    /// The names and values of all header fields.
    std::vector<std::pair<std::string_view, std::string_view>> fields() const;
    /// The subprotocols that a WebSocket client offers, as a list.
    std::string protocols() const { return field("Sec-WebSocket-Protocol").value_or(""); }

private:
    bool knows_return_ = false; // only the first preference of a name counts (RFC 7240)
    void take_preferences(std::string_view list);
};

/// The items of a list in a header field, without spaces around them. A comma in quotes does not separate.
std::vector<std::string_view> items_of(std::string_view list);

/// Whether the request can change something.
inline bool is_write(request const& q) {
    return q.method != verb::get && q.method != verb::head && q.method != verb::options;
}

/// Whether the client asks for a WebSocket. It may also offer other protocols, such as h2c: these are ignored.
bool wants_websocket(request const& q);

/// Why a request is not served.
struct refusal {
    unsigned status = 0;
    std::string detail;
    explicit operator bool() const { return status != 0; }
};

/// Refuses a request for objects that has a header field or a body whose meaning the gateway would have to ignore.
refusal unsupported(request const& q);

class body_reader;

class request_reader {
public:
    enum class state { incomplete, complete, refused };

    request_reader(std::size_t header_max, std::size_t body_max);
    ~request_reader();
    request_reader(request_reader&&) noexcept;

    /// `bytes` must start at the first byte of the request, and contain all bytes that have arrived since.
    state read(std::string_view bytes);
    /// The request, once it is complete. Its views point into the bytes of the last read().
    request const& found() const { return request_; }
    /// How many bytes the request has. As long as it is incomplete: how many it needs at least.
    std::size_t size() const { return size_; }
    refusal const& why() const { return refusal_; }
    /// True if the client waits for "100 Continue" before it sends the body. Only the first call returns true.
    bool take_expectation() { return std::exchange(expects_, false); }
    /// Goes on to the request that follows.
    void reset();

private:
    std::size_t header_max_, body_max_;
    std::size_t searched_ = 0, header_size_ = 0, size_ = 0;
    request request_;
    refusal refusal_;
    bool expects_ = false;
    std::unique_ptr<body_reader> chunks_; // null: the length of the body is known

    state refuse(unsigned status, std::string detail);
    state read_header(std::string_view header);
    state read_chunks(std::string_view bytes);
};

} // namespace dunlin::web
