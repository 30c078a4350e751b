// Tests the gateway with TLS: requests, watches, certificates, and clients that use TLS wrongly.
#include "../lib/folder.hpp"
#include "secure_client.hpp"
#include "watcher.hpp"
#include <boost/beast/websocket/ssl.hpp>
#include <dunlin/lib/error.hpp>
#include <dunlin/lib/gateway/tls.hpp>
#include <fstream>

namespace gateway_tls {
using namespace gateway_test;

std::string const home = "/v1/main/page/home", host = " HTTP/1.1\r\nHost: localhost\r\n",
                  visit = R"({"op":"add","path":"/visits","value":1})";

std::string patch(std::string const& body) {
    return "PATCH " + home + host + "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
}

/// A gateway whose certificate has the name "first".
struct secure {
    dunlin::test::temporary_folder folder;
    certificate_files const files{folder.file("chain.pem"), folder.file("key.pem")};
    std::optional<running> gateway;

    explicit secure(dunlin::gateway_options o = dunlin::gateway_options()) {
        files.write("first");
        gateway.emplace(o.tls(files.chain, files.key));
    }
    std::string address() const { return gateway->address(); }
};

TEST(gateway_tls, requests_are_answered) {
    secure s;
    secure_client c(s.address());
    c.send("GET " + home + host + "\r\n" + patch(visit) + "GET " + home + host + "Connection: close\r\n\r\n");
    auto all = c.read();
    EXPECT_NE(all.find("\"visits\":0"), all.npos) << all;
    EXPECT_NE(all.find("\"visits\":1"), all.npos) << all;
    boost::system::error_code ec;
    char byte[1];
    c.stream().read_some(asio::buffer(byte), ec);
    EXPECT_EQ(ec, asio::error::eof) << "the server has not said that nothing follows";
}

TEST(gateway_tls, a_slow_client_gets_every_byte) {
    secure s;
    secure_client c(s.address());
    c.socket().set_option(tcp::socket::receive_buffer_size(100'000));
    std::string title;
    while (title.size() < 300'000) title += std::to_string(title.size()) + ".";
    c.send(patch(R"({"op":"set","path":"/title","value":")" + title + "\"}"));
    c.read("\r\n\r\n");
    std::string const end = "\"coins\":0}\n";
    auto state = c.read(end);
    EXPECT_NE(state.find(title), state.npos);
    constexpr int count = 60; // 18 MB: more than the buffers of the system hold
    for (int n = 0; n < count; ++n) c.send("GET " + home + host + "\r\n");
    for (int n = 0; n < count; ++n) {
        c.read("\r\n\r\n");
        ASSERT_EQ(c.read(end), state) << n;
    }
}

TEST(gateway_tls, an_object_can_be_watched) {
    secure s;
    secure_client c(s.address());
    c.send("GET " + home + "?watch" + host + "\r\n");
    EXPECT_NE(c.read("\r\n\r\n").find("text/event-stream"), std::string::npos);
    EXPECT_NE(c.read("\n\n").find("\"visits\":0"), std::string::npos);
    secure_client(s.address()).send(patch(visit));
    EXPECT_NE(c.read("\n\n").find("\"visits\":1"), std::string::npos);
}

TEST(gateway_tls, a_websocket_carries_watches) {
    secure s;
    secure_client c(s.address());
    websocket::stream<asio::ssl::stream<tcp::socket&>&> messages(c.stream());
    messages.handshake("localhost", "/v1");
    messages.write(asio::buffer(R"({"watch":")" + home + "\"}"));
    boost::beast::flat_buffer state;
    messages.read(state);
    EXPECT_NE(boost::beast::buffers_to_string(state.data()).find("\"title\":\"Home\""), std::string::npos);
    EXPECT_NO_THROW(messages.close(websocket::close_code::normal));
}

TEST(gateway_tls, the_gateway_stops_while_clients_wait) {
    secure s;
    client silent(s.address());
    secure_client idle(s.address()), watches(s.address());
    idle.send("GET " + home + host + "\r\n");
    idle.read("\"coins\":0}\n");
    watches.send("GET " + home + "?watch" + host + "\r\n");
    watches.read("\n\n");
    s.gateway.reset();
    EXPECT_EQ(silent.read(), "");
    EXPECT_EQ(idle.read(), "");
    EXPECT_EQ(watches.read(), "");
}

TEST(gateway_tls, a_client_without_tls_reads_what_to_do) {
    secure s;
    for (char const* method : {"GET ", "PATCH "}) {
        client c(s.address());
        c.send(method + home + host + "\r\n");
        answer a{c.read()};
        EXPECT_EQ(a.status(), 400) << method;
        EXPECT_TRUE(a.has("https://")) << a.text;
    }
}

TEST(gateway_tls, a_client_that_is_silent_in_the_handshake_is_dropped) {
    secure s(dunlin::gateway_options().patience(std::chrono::seconds(0)));
    for (char const* begin : {"", "\x16\x03\x01"}) {
        client c(s.address());
        c.send(begin);
        EXPECT_EQ(c.read(), "");
    }
}

TEST(gateway_tls, a_handshake_counts_as_a_connection) {
    secure s(dunlin::gateway_options().connections_max(1));
    std::optional<client> silent(s.address());
    auto status = [&] {
        secure_client c(s.address());
        c.send("GET /v1 HTTP/1.1\r\nHost: localhost\r\n\r\n");
        return answer{c.read("\r\n")}.status();
    };
    EXPECT_EQ(status(), 503);
    silent.reset(); // the client disconnects without having sent anything
    int served = 503;
    for (int n = 0; n < 400 && served == 503; ++n) served = status(); // the gateway may not have noticed that yet
    EXPECT_NE(served, 503);
}

TEST(gateway_tls, a_client_may_leave_without_a_word) {
    secure s(dunlin::gateway_options().connections_max(1));
    for (int left = 0, tries = 0; left < 3; ++tries) {
        ASSERT_LT(tries, 10'000) << "connections that have ended still count";
        try {
            secure_client c(s.address());
            c.send("GET " + home + host + "\r\n");
            EXPECT_NE(c.read("\r\n\r\n").find("200 OK"), std::string::npos);
            c.socket().close(); // closes the socket without sending TLS's close_notify
            ++left;
        } catch (boost::system::system_error const&) { std::this_thread::yield(); }
    }
}

TEST(gateway_tls, old_versions_and_other_protocols_are_refused) {
    secure s;
    auto old = [](SSL* c) {
        SSL_set_cipher_list(c, "ALL:@SECLEVEL=0");
        SSL_set_min_proto_version(c, TLS1_VERSION);
        SSL_set_max_proto_version(c, TLS1_1_VERSION);
    };
    auto offer = [](std::string protocols) {
        return [protocols](SSL* c) {
            SSL_set_alpn_protos(c, reinterpret_cast<unsigned char const*>(protocols.data()),
                                unsigned(protocols.size()));
        };
    };
    EXPECT_THROW(secure_client(s.address(), old), boost::system::system_error);
    EXPECT_THROW(secure_client(s.address(), offer("\x02h2")), boost::system::system_error);
    secure_client both(s.address(), offer("\x02h2\x08http/1.1"));
    unsigned char const* chosen = nullptr;
    unsigned size = 0;
    SSL_get0_alpn_selected(both.stream().native_handle(), &chosen, &size);
    EXPECT_EQ(std::string(chosen, chosen + size), "http/1.1");
    auto version_1_2 = [](SSL* c) { SSL_set_max_proto_version(c, TLS1_2_VERSION); };
    EXPECT_EQ(secure_client(s.address(), version_1_2).name(), "first");
}

/// Returns the error message if the certificate cannot be used, and otherwise an empty string.
std::string refusal_of(certificate_files const& files) {
    try {
        dunlin::web::certificate made(files.chain, files.key);
    } catch (boost::system::system_error const& e) {
        EXPECT_EQ(e.code(), dunlin::node_errc::bad_option);
        return e.code().message();
    }
    return {};
}

TEST(gateway_tls, wrong_files_are_refused_by_their_names) {
    dunlin::test::temporary_folder folder;
    certificate_files const one{folder.file("one.pem"), folder.file("one.key")},
        other{folder.file("other.pem"), folder.file("other.key")}, nothing{folder.file("nothing.pem"), one.key};
    one.write("one");
    other.write("other");
    EXPECT_EQ(refusal_of(one), "");
    EXPECT_NE(refusal_of({one.chain, other.key}).find("other.key"), std::string::npos);
    EXPECT_NE(refusal_of({one.chain, one.chain}).find("one.pem'"), std::string::npos);
    EXPECT_NE(refusal_of(nothing).find("nothing.pem' (there is no such file)"), std::string::npos)
        << refusal_of(nothing);
}

TEST(gateway_tls, only_so_many_connections_of_an_address_begin_in_a_second) {
    secure s(dunlin::gateway_options().requests_max(2000));
    secure_client first(s.address());
    int refused = 0;
    // The gateway limits TLS handshakes per second. The bounds below assume that this loop takes under two seconds.
    for (int n = 0; n < 40; ++n) {
        try {
            secure_client one(s.address());
        } catch (boost::system::system_error const&) { ++refused; }
    }
    EXPECT_GE(refused, 20);
    EXPECT_LE(refused, 31);
    first.send("GET " + home + host + "\r\n");
    EXPECT_NE(first.read("\r\n\r\n").find("200 OK"), std::string::npos);
}

TEST(gateway_tls, new_connections_use_the_files_that_are_there_now) {
    secure s;
    std::string alarm; // only the node's thread accesses this string
    auto listen = [&]() -> asio::awaitable<void> {
        s.gateway->node().on_alarm([&](std::string const& text) { alarm = text; });
        co_return;
    };
    auto heard = [&]() -> asio::awaitable<std::string> { co_return alarm; };
    s.gateway->run(listen());
    secure_client old(s.address());
    EXPECT_EQ(old.name(), "first");
    s.files.write("second");
    EXPECT_EQ(secure_client(s.address()).name(), "second");
    std::ofstream(s.files.key) << "no key";
    EXPECT_EQ(secure_client(s.address()).name(), "second");
    auto is_told = [&] { return s.gateway->run(heard()).find(s.files.key) != std::string::npos; };
    for (int n = 0; n < 1000 && !is_told(); ++n) {} // the client may be served before the alarm arrives
    EXPECT_TRUE(is_told());
    s.files.write("third");
    EXPECT_EQ(secure_client(s.address()).name(), "third");
    old.send("GET " + home + host + "\r\n");
    EXPECT_NE(old.read("\r\n\r\n").find("200 OK"), std::string::npos);
}
} // namespace gateway_tls
