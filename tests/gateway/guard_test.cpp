// Tests the access control of the gateway: refused settings, the Host header, cross-origin requests, and tokens.
#include <dunlin/lib/error.hpp>
#include <dunlin/lib/gateway/guard.hpp>
#include <gtest/gtest.h>

namespace {
using dunlin::gateway_options, dunlin::web::request, dunlin::web::verb;

std::string const secret = "0123456789abcdef", read_secret = "fedcba9876543210";

boost::system::error_code refused(gateway_options const& o) {
    try {
        dunlin::web::guard g(o);
        return {};
    } catch (boost::system::system_error const& e) { return e.code(); }
}

unsigned status(gateway_options const& o, request q, bool is_local = true) {
    if (!q.host.data()) q.host = "localhost:8080";
    return dunlin::web::guard(o).check(q, is_local).status;
}

request get() {
    request q;
    q.method = verb::get;
    return q;
}
request patch() {
    request q;
    q.method = verb::patch;
    return q;
}

TEST(gateway_guard, other_machines_need_a_token_and_tls) {
    using dunlin::node_errc;
    EXPECT_FALSE(refused(gateway_options()));
    EXPECT_FALSE(refused(gateway_options().listen("[::1]:0")));
    for (char const* open : {"0.0.0.0:80", "[::]:80", "192.168.1.7:80", "example.org:80"}) {
        auto o = gateway_options().listen(open);
        EXPECT_EQ(refused(o), node_errc::refused_listen) << open;
        EXPECT_EQ(refused(gateway_options(o).behind_tls_proxy()), node_errc::refused_listen);
        EXPECT_EQ(refused(gateway_options(o).token(secret)), node_errc::refused_listen);
        EXPECT_FALSE(refused(gateway_options(o).token(secret).behind_tls_proxy()));
        EXPECT_EQ(refused(gateway_options(o).tls("chain.pem", "key.pem")), node_errc::refused_listen);
        EXPECT_FALSE(refused(gateway_options(o).token(secret).tls("chain.pem", "key.pem")));
    }
    EXPECT_EQ(refused(gateway_options().behind_tls_proxy()), node_errc::refused_listen);
    EXPECT_EQ(refused(gateway_options().token("short")), node_errc::bad_option);
    EXPECT_EQ(refused(gateway_options().token(secret + "\n")), node_errc::bad_option);
}

TEST(gateway_guard, a_client_without_a_token_is_served_only_on_request) {
    EXPECT_EQ(status(gateway_options(), get()), 403u);
    EXPECT_EQ(status(gateway_options().anonymous(), patch()), 0u);
}

TEST(gateway_guard, a_host_is_an_address_or_was_set) {
    gateway_options o;
    o.anonymous().host("api.example.org");
    auto with = [&](std::string_view host) {
        auto q = get();
        q.host = host;
        return status(o, q);
    };
    for (char const* good : {"localhost", "localhost:8080", "127.0.0.1:8080", "[::1]:8080", "[::1]", "api.example.org",
                             "API.example.org:443"})
        EXPECT_EQ(with(good), 0u) << good;
    for (char const* bad : {"evil.example", "evil.example:8080", "localhost.evil.example", "127.0.0.1.evil.example",
                            "x@localhost", "api.example.org.", "localhost:8080:80"})
        EXPECT_EQ(with(bad), 421u) << bad;
}

TEST(gateway_guard, a_page_from_elsewhere_has_no_access) {
    gateway_options o;
    o.anonymous().origin("https://app.example.org");
    auto q = patch();
    for (char const* bad : {"http://evil.example", "null", "http://localhost:9999", "https://localhost:8080",
                            "http://localhost:8080.evil.example", "https://app.example.org.evil.example"}) {
        q.origin = bad;
        EXPECT_EQ(status(o, q), 403u) << bad;
    }
    for (char const* good : {"http://localhost:8080", "https://app.example.org"}) {
        q.origin = good;
        EXPECT_EQ(status(o, q), 0u) << good;
    }
}

TEST(gateway_guard, its_own_page_works_through_a_forwarded_port_past_the_tls_proxy) {
    auto const o = gateway_options().token(secret).behind_tls_proxy().host("app.example.org");
    auto const bearer = "Bearer " + secret;
    auto const with = [&](char const* host, char const* origin, bool is_forwarded = false) {
        auto q = patch();
        q.authorization = bearer;
        q.host = host;
        q.origin = origin;
        q.is_forwarded = is_forwarded;
        return status(o, q);
    };
    EXPECT_EQ(with("127.0.0.1:8080", "http://127.0.0.1:8080"), 0u);
    EXPECT_EQ(with("localhost:8080", "http://localhost:8080"), 0u);
    EXPECT_EQ(with("localhost:8080", "http://localhost:9999"), 403u);
    EXPECT_EQ(with("localhost:8080", "http://localhost:8080", true), 403u);
    EXPECT_EQ(with("app.example.org", "http://app.example.org"), 403u);
}

TEST(gateway_guard, a_picture_on_a_page_from_elsewhere_is_not_loaded) {
    auto q = get();
    for (char const* site : {"cross-site", "same-site"}) {
        q.fetch_site = site;
        q.fetch_mode = "no-cors";
        EXPECT_EQ(status(gateway_options().anonymous(), q), 403u);
        q.fetch_mode = "navigate";
        EXPECT_EQ(status(gateway_options().anonymous(), q), 0u);
    }
    q.fetch_site = "none";
    EXPECT_EQ(status(gateway_options().anonymous(), q), 0u);
}

TEST(gateway_guard, tokens_read_or_write) {
    gateway_options o;
    o.token(secret).read_token(read_secret);
    auto with = [&](request q, std::string const& header) {
        q.authorization = header;
        return status(o, q);
    };
    EXPECT_EQ(status(o, get()), 401u);
    EXPECT_EQ(with(get(), "Bearer " + secret), 0u);
    EXPECT_EQ(with(patch(), "bearer " + secret), 0u);
    EXPECT_EQ(with(get(), "Bearer " + read_secret), 0u);
    EXPECT_EQ(with(patch(), "Bearer " + read_secret), 403u);
    for (std::string const& wrong : {std::string("Bearer"), std::string("Bearer "), "Basic " + secret,
                                     "Bearer " + secret + "0", std::string("Bearer x")}) {
        EXPECT_EQ(with(get(), wrong), 401u) << wrong;
        EXPECT_EQ(with(patch(), wrong), 401u) << wrong;
    }
    auto socket = get();
    socket.header = "GET /v1 HTTP/1.1\r\nSec-WebSocket-Protocol: dunlin, token.c2VjcmV0%2Fc2VjcmV0%3D%3D\r\n\r\n";
    EXPECT_EQ(status(o, socket), 401u);
    EXPECT_EQ(status(o.token("c2VjcmV0/c2VjcmV0=="), socket), 0u);
    EXPECT_EQ(status(gateway_options().anonymous(), get(), false),
              403u); // without a token, only local clients are served
    auto through_proxy = get();
    through_proxy.is_forwarded = true;
    EXPECT_EQ(status(gateway_options().anonymous(), through_proxy), 403u);
}
} // namespace
