// One end of a link that writes the wire format by hand, and the fixture that uses it.
#pragma once
#include "link_fixture.hpp"

namespace dunlin::test::hostile_links {

using noise::cipher_state;

struct raw {
    cluster_key key;
    secret32 psk;
    identity own;
    noise::ciphers ciphers{};

    raw(cluster_key const& k, identity const& i) : key(k), psk(k.psk()), own(i) {}

    noise::handshake handshake(noise::role role, chance& source) const {
        noise::keys keys(make_key_pair(source));
        keys.own = own.keys;
        keys.psk = psk;
        auto prologue = "dunlin/1XXpsk3" + std::string(view_of(key.id()));
        return noise::handshake(*noise::pattern_named("XXpsk3"), role, prologue, keys);
    }
    std::string first(bytes_view message1) const {
        auto header = "dnln\x01" + std::string(view_of(key.id()));
        auto mac = hash128(header + std::string(message1), key.mac_key().view());
        return header + std::string(view_of(mac)) + std::string(message1);
    }
    static std::string framed(bytes_view text) {
        encoder e;
        e.u8(std::uint8_t(text.size() >> 8));
        e.u8(std::uint8_t(text.size()));
        e.raw(text);
        return e.take();
    }
    static std::string introduction() {
        encoder e;
        e.u(protocol_number);
        e.u(protocol_number);
        e.u8(1);
        e.bytes("raw");
        return e.take();
    }
    std::string sealed(bytes_view kind_and_text) {
        auto text = std::string(kind_and_text) + std::string(tag_size, '\0');
        EXPECT_TRUE(ciphers.send.seal({}, text));
        return framed(text);
    }
};

inline awaitable<void> send(stream& s, std::string bytes) {
    auto all = boost::asio::buffer(std::as_const(bytes));
    co_await s.write(all);
}

inline awaitable<std::string> take(stream& s, std::size_t size) {
    std::string got(size, '\0');
    for (std::size_t n = 0; n < size;) {
        auto room = boost::asio::buffer(got) + n;
        auto more = co_await s.read_some(room);
        n += more;
    }
    co_return got;
}

inline awaitable<std::string> take_frame(stream& s) {
    auto length = co_await take(s, 2);
    auto frame = co_await take(s, std::size_t(std::uint8_t(length[0]) << 8 | std::uint8_t(length[1])));
    co_return frame;
}

inline awaitable<void> raw_call(raw& r, stream& s, chance& source) {
    auto h = r.handshake(noise::role::caller, source);
    std::string message1, message3, payload;
    EXPECT_TRUE(h.write("", message1));
    co_await send(s, r.first(message1));
    auto message2 = co_await take_frame(s);
    EXPECT_TRUE(h.read(message2, payload));
    EXPECT_TRUE(h.write(raw::introduction(), message3));
    co_await send(s, raw::framed(message3));
    r.ciphers = h.split();
    auto ready = co_await take_frame(s);
    EXPECT_TRUE(r.ciphers.receive.open({}, ready));
    EXPECT_EQ(ready.substr(0, ready.size() - tag_size), "\x03");
}

/// Answers a handshake by hand. With a wrong `r.psk`, it plays an attacker who knows only the MAC key and the key id.
inline awaitable<void> raw_answer(raw& r, stream& s, chance& source) {
    auto h = r.handshake(noise::role::answerer, source);
    std::string message2, payload;
    auto first = co_await take(s, 73);
    EXPECT_TRUE(h.read(first.substr(25), payload));
    EXPECT_TRUE(h.write(raw::introduction(), message2));
    co_await send(s, raw::framed(message2));
    auto message3 = co_await take_frame(s);
    bool read = h.read(message3, payload);
    if (read) r.ciphers = h.split();
    std::string ready = read ? r.sealed("\x03") : raw::framed(std::string(17, 'r'));
    co_await send(s, ready);
}

struct hostile : link_test {
    raw peer{key, identity::make(cluster_chance)};

    /// Runs only the answerer. A stranger sends it these bytes, and then closes the pipe (`end`) or stays silent.
    void hear(std::string const& bytes, bool end) {
        again();
        start(answer(), answered);
        called.ended = true;
        if (!bytes.empty()) run(io, send(*between.near, bytes));
        if (end) between.near->close();
        finish();
    }
    std::string good_first() {
        auto h = peer.handshake(noise::role::caller, caller_chance);
        std::string message1;
        EXPECT_TRUE(h.write("", message1));
        return peer.first(message1);
    }
    /// Completes a handshake between the answerer and `peer`.
    void join_raw() {
        again();
        start(answer(), answered);
        run(io, raw_call(peer, *between.near, caller_chance));
        called.ended = true;
        finish();
        ASSERT_TRUE(answered.link) << answered.what;
    }
    error_code after(std::string const& bytes) {
        run(io, send(*between.near, bytes));
        between.near->close();
        return receive_error(*answered.link);
    }
};

} // namespace dunlin::test::hostile_links
