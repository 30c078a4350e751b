// Tests the parser of HTTP requests, with requests that arrive in pieces of any size, or that state a wrong length.
#include <dunlin/lib/gateway/request.hpp>
#include <gtest/gtest.h>

namespace {
using dunlin::web::request_reader, dunlin::web::verb;
using state = request_reader::state;

unsigned refused(std::string const& text) {
    request_reader r(1000, 100);
    return r.read(text) == state::refused ? r.why().status : 0;
}

TEST(gateway_request, it_is_the_same_however_it_arrives) {
    std::string const text = "PATCH /x HTTP/1.1\r\nHost: h\r\nIdempotency-Key: k\r\nContent-Length: 3\r\n\r\nabcGET";
    for (std::size_t step = 1; step <= text.size(); ++step) {
        request_reader r(1000, 100);
        state found = state::incomplete;
        // Each call of read() gets a new copy of the bytes, so the parser must not keep pointers into an earlier one.
        std::string moved;
        for (std::size_t n = step; found == state::incomplete; n += step) found = r.read(moved = text.substr(0, n));
        ASSERT_EQ(found, state::complete) << step;
        EXPECT_EQ(r.size(), text.size() - 3);
        EXPECT_EQ(r.found().method, verb::patch);
        EXPECT_EQ(r.found().target, "/x");
        EXPECT_EQ(r.found().idempotency_key, "k");
        EXPECT_EQ(r.found().body, "abc");
    }
}

TEST(gateway_request, a_proxy_must_not_see_another_end_of_it) {
    std::string const begin = "GET / HTTP/1.1\r\nHost: h\r\n";
    EXPECT_EQ(refused(begin + "\r\n"), 0u);
    for (char const* header :
         {"Content-Length: 1\r\nTransfer-Encoding: chunked", "Transfer-Encoding: chunked\r\nContent-Length: 1",
          "Content-Length: 1\r\nContent-Length: 2", "Content-Length: -1", "Content-Length: 1x",
          "Transfer-Encoding: gzip, chunked", "Transfer-Encoding: chunked, identity", "Transfer-Encoding : chunked",
          "Host: other", "X: a\r\n b", "X y: 1"})
        EXPECT_EQ(refused(begin + header + "\r\n\r\n0\r\n\r\n"), 400u) << header;
    EXPECT_EQ(refused("GET / HTTP/1.1\r\n\r\n"), 400u);
    EXPECT_EQ(refused("GET / HTTP/2.0\r\nHost: h\r\n\r\n"), 505u);
    EXPECT_EQ(refused("\x16\x03\x01 TLS\r\n\r\n"), 400u);
}

TEST(gateway_request, it_has_limits) {
    std::string const begin = "PATCH / HTTP/1.1\r\nHost: h\r\n";
    EXPECT_EQ(refused(begin + "Content-Length: 101\r\n\r\n"), 413u);
    EXPECT_EQ(refused(begin + "Content-Length: 99999999999999999999999\r\n\r\n"), 400u);
    EXPECT_EQ(refused(begin + "Transfer-Encoding: chunked\r\n\r\n65\r\n"), 413u);
    EXPECT_EQ(refused(begin + std::string(1000, 'x')), 431u);
    std::string many = begin + "Transfer-Encoding: chunked\r\n\r\n"; // small chunks with long chunk headers
    for (int n = 0; n < 90; ++n) many += "1;" + std::string(40, 'x') + "\r\na\r\n";
    EXPECT_EQ(refused(many), 413u);
}
} // namespace
