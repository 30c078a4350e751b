// Fuzzes the gateway's HTTP parser. It must find the same requests in the bytes, however they are split on arrival.
//
//   input := step u8 | bytes of a connection
#include "driver.hpp"
#include <dunlin/crdt/bytes/value.hpp>
#include <dunlin/lib/gateway/bookmark.hpp>
#include <dunlin/lib/gateway/guard.hpp>
#include <dunlin/lib/gateway/request.hpp>
#include <dunlin/lib/gateway/target.hpp>

namespace {
using dunlin::web::request_reader;
using fuzz::must;

/// Returns the requests that a request_reader finds if `step` bytes arrive at a time.
std::vector<std::string> requests_in(std::string_view bytes, std::size_t step) {
    std::vector<std::string> found;
    request_reader reader(1024, 512);
    std::string arrived;
    for (std::size_t n = 0; n < bytes.size(); n += step) {
        arrived += bytes.substr(n, step);
        for (;;) {
            std::string const moved = arrived;
            auto state = reader.read(moved);
            if (state == request_reader::state::incomplete) break;
            if (state == request_reader::state::refused) return found;
            auto& q = reader.found();
            found.push_back(std::string(q.target) + "\n" + std::string(q.host) + "\n" + std::string(q.body));
            must(reader.size() > 0 && reader.size() <= arrived.size(),
                 "a request has other bytes than those that arrived");
            arrived.erase(0, reader.size());
            reader.reset();
        }
    }
    return found;
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    if (size < 2) return -1;
    std::string_view bytes(reinterpret_cast<char const*>(data) + 1, size - 1);
    auto const mark = dunlin::web::bookmark::read(bytes, {}, "listing");
    must(!mark || mark->text({}, {}, "listing") == bytes, "a changed bookmark is accepted");
    auto whole = requests_in(bytes, bytes.size());
    must(whole == requests_in(bytes, 1 + data[0] % 64), "in pieces it is another request");
    for (auto& one : whole) {
        dunlin::web::target t(one);
        for (std::size_t n = 0; n < t.size(); ++n) must(dunlin::is_utf8(t[n]), "a part of a path is not UTF-8");
    }
    return whole.empty() ? -1 : 0;
}

std::vector<std::string> fuzz_samples() {
    std::string const host = " HTTP/1.1\r\nHost: localhost\r\n";
    return {"\x07GET /v1/main/page/a%2Fb?limit=3&watch" + host + "\r\nGET /" + host + "Origin: http://x\r\n\r\n",
            "\x01PATCH /v1/main/page/a" + host + "Content-Length: 5\r\nIdempotency-Key: k\r\n\r\n12345GET /" + host +
                "\r\n",
            "\x05PATCH /x" + host +
                "Transfer-Encoding: chunked\r\n\r\n3;a=b\r\nabc\r\n2\r\nde\r\n0\r\nX: y\r\n\r\nGET /" + host + "\r\n",
            "\x01" + dunlin::web::bookmark{{"key", "value"}, 3}.text({}, {}, "listing"),
            "\x10GET http://example.org/x HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"};
}
