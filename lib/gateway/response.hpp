// Response: the answer to a request, before it is serialized.
//
// Text from users can appear in only two places. In the body, JSON escapes it. In a header field, add_header() removes
// all characters that could end the line.
#pragma once
#include "request.hpp"
#include <boost/asio/awaitable.hpp>
#include <boost/system/system_error.hpp>
#include <chrono>
#include <vector>

namespace dunlin::web {

/// What the connection must do next, after the router has looked at a request.
enum class outcome { answered, waits, watches, upgrades };

inline constexpr std::string_view json_type = "application/json";

class shared_save;

/// Sends an answer in parts, while a page of the program is still writing it.
class part_sender {
public:
    /// Sends the header of the response if that is still to do, and its body so far. Throws if the client is gone.
    virtual boost::asio::awaitable<void> send_part() = 0;
    virtual bool has_begun() const = 0;

protected:
    ~part_sender() = default;
};

struct response {
    unsigned status = 200;
    std::string type{json_type}; // the Content-Type of the body
    std::string body;
    std::vector<std::pair<std::string, std::string>> headers; // more header fields
    std::shared_ptr<shared_save> saving;                      // if set, the answer must wait for this save
    bool needs_disk = true;       // false: the answer waits only until `saving` has sealed the turn
    part_sender* parts = nullptr; // null if the answer can only be sent whole

    /// Resets the response, but keeps the capacity of its strings.
    void clear() {
        status = 200;
        type = json_type;
        headers.clear();
        saving.reset();
        body.clear();
    }
    void add_header(std::string_view name, std::string_view value);
    /// The value of a field in `headers`; empty if there is none.
    std::string_view header(std::string_view name) const;
    bool has_body() const { return status != 204 && status != 304; }
    /// An error as application/problem+json (RFC 9457). `detail` says what to do.
    void problem(unsigned with_status, std::string_view detail, std::string_view code = {});
    void problem(refusal const& r) { problem(r.status, r.detail); }
    /// An error of dunlin: its stable name becomes the `code`.
    void problem(boost::system::system_error const& e);
};

/// Writes responses in the form of HTTP/1.1.
class response_writer {
    std::string common_; // the last header lines of every response, and the empty line
    std::int64_t second_ = -1;

public:
    /// Appends the response to `out`. `now` is the time since 1970, for the Date header.
    void write(response const& r, request const& q, bool keep_alive, std::chrono::milliseconds now, std::string& out);
    /// The header of a response whose length is not known. It goes on in chunks, or until the connection is closed.
    void begin_stream(response const& r, bool in_chunks, bool keep_alive, std::chrono::milliseconds now,
                      std::string& out);

private:
    void begin(response const& r, std::string& out);
    std::string const& common(std::chrono::milliseconds now);
};

/// `text` as a JSON string, with its quotes.
void append_json(std::string_view text, std::string& out);
void append_number(std::uint64_t n, std::string& out);

} // namespace dunlin::web
