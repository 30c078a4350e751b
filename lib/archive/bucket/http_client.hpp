// HTTP client: makes blocking requests with libcurl, and keeps their connection.
//
// libcurl is loaded at the first request, so a program without an archive in S3 neither needs it nor pays for it.
// Threads  Each thread needs its own client.
// Errors   It throws std::runtime_error if there is no answer. The text has no header and no body.
#pragma once
#include "../../../crdt/bytes/codec.hpp"
#include <atomic>
#include <chrono>
#include <vector>

namespace dunlin::archiving {

struct http_request {
    char const* method = "GET";
    std::string url{};
    std::vector<std::string> headers{};
    bytes_view body{};
    std::string certificates{}, certificate_folder{}; // empty: those of the system
    bool may_use_proxy = true;
};

struct http_response {
    long status = 0;
    std::string body;
    std::chrono::milliseconds date{};
    bool has_version = false; // the header x-amz-version-id
};

class http_client {
public:
    /// A request gives up within a second after `is_ending` was set.
    explicit http_client(std::atomic<bool> const& is_ending) : is_ending_(is_ending) {}
    http_client(http_client const&) = delete;
    ~http_client();

    http_response send(http_request const& request);

private:
    std::atomic<bool> const& is_ending_;
    void* handle_ = nullptr;
};

/// With its port, and without a user or a password.
std::string host_in(std::string const& url);
/// Escapes all but the letters, the digits and - . _ ~
std::string url_escaped(std::string_view text);

} // namespace dunlin::archiving
