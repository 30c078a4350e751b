#include "conformance.hpp"
#include <dunlin/net/link/noise.hpp>

namespace dunlin::noise {
namespace {

using namespace conformance;
using boost::json::object;

key_pair pair_of(std::uint8_t seed) {
    secret32 s;
    s.bytes().fill(seed);
    return make_key_pair(s);
}

std::optional<key_pair> pair_at(object const& v, char const* name) {
    if (!v.contains(name)) return {};
    return make_key_pair(secret32(octets_of<32>(bytes_at(v, name))));
}

handshake side_of(object const& v, pattern const& p, role r) {
    std::string who = r == role::caller ? "init_" : "resp_";
    keys k(*pair_at(v, (who + "ephemeral").c_str()));
    k.own = pair_at(v, (who + "static").c_str());
    if (v.contains(who + "remote_static"))
        k.remote = octets_of<32>(bytes_at(v, (who + "remote_static").c_str()));
    else if (r == role::answerer && p.caller_known)
        k.remote = pair_at(v, "init_static")->public_key;
    if (p.psk >= 0) k.psk = secret32(octets_of<32>(unhex(std::string_view(v.at(who + "psks").at(0).as_string()))));
    return handshake(p, r, bytes_at(v, (who + "prologue").c_str()), k);
}

// Replays a test vector. The caller sends the messages with an even index, during the handshake and after it.
void replay(object const& v, pattern const& p) {
    auto caller = side_of(v, p, role::caller), answerer = side_of(v, p, role::answerer);
    std::optional<ciphers> callers, answerers;
    auto& messages = v.at("messages").as_array();
    for (std::size_t i = 0; i < messages.size(); ++i) {
        auto payload = bytes_at(messages[i].as_object(), "payload");
        auto wanted = bytes_at(messages[i].as_object(), "ciphertext");
        bool even = i % 2 == 0;
        std::string sent, got;
        if (!callers) {
            auto &from = even ? caller : answerer, &to = even ? answerer : caller;
            ASSERT_TRUE(from.write(payload, sent));
            ASSERT_EQ(hex(sent), hex(wanted)) << "message " << i;
            ASSERT_TRUE(to.read(sent, got));
            ASSERT_EQ(got, payload);
            ASSERT_EQ(from.finished(), to.finished());
            if (!from.finished()) continue;
            if (v.contains("handshake_hash")) { EXPECT_EQ(view_of(caller.hash()), bytes_at(v, "handshake_hash")); }
            EXPECT_EQ(caller.hash(), answerer.hash());
            callers = caller.split();
            answerers = answerer.split();
        } else {
            auto &from = even ? *callers : *answerers, &to = even ? *answerers : *callers;
            sent = payload + std::string(tag_size, '\0');
            ASSERT_TRUE(from.send.seal({}, sent));
            ASSERT_EQ(hex(sent), hex(wanted)) << "message " << i;
            ASSERT_TRUE(to.receive.open({}, sent));
            ASSERT_EQ(sent.substr(0, payload.size()), payload);
        }
    }
    EXPECT_TRUE(callers) << "the vector ends before its handshake";
}

TEST(noise, published_vectors_of_sha256_are_met_byte_for_byte) {
    DUNLIN_READ_CONFORMANCE(file, "noise/selected-25519-chachapoly.json");
    int replayed = 0, other_hash = 0;
    for (auto& vector : file->at("vectors").as_array()) {
        auto& v = vector.as_object();
        std::string name(v.at("protocol_name").as_string());
        SCOPED_TRACE(name + " of " + std::string(v.at("source").as_string()));
        if (name.ends_with("BLAKE2b")) {
            ++other_hash; // dunlin's Noise does not support this hash (noise.hpp)
            continue;
        }
        auto p = pattern_named(name.substr(6, name.find('_', 6) - 6));
        ASSERT_TRUE(p);
        EXPECT_EQ(p->full_name(), name);
        replay(v, *p);
        if (HasFatalFailure()) return;
        ++replayed;
    }
    std::cout << "noise: " << replayed << " passed, " << other_hash << " skipped (hash BLAKE2b)\n";
    EXPECT_EQ(replayed, 19);
}

struct two {
    handshake caller, answerer;
};

two xx_psk3(std::uint8_t caller_psk = 7, std::uint8_t answerer_psk = 7, bytes_view prologue = "p",
            bytes_view other_prologue = "p") {
    auto p = *pattern_named("XXpsk3");
    keys a(pair_of(1)), b(pair_of(2));
    a.own = pair_of(3);
    b.own = pair_of(4);
    a.psk = secret32();
    b.psk = secret32();
    a.psk->bytes().fill(caller_psk);
    b.psk->bytes().fill(answerer_psk);
    return {handshake(p, role::caller, prologue, a), handshake(p, role::answerer, other_prologue, b)};
}

/// Runs the handshake, and XORs byte `at` of message `in` with `flip`. Returns true if all messages are accepted and
/// both sides end with the same hash, or if that message has no byte `at`.
bool completes(two t, std::size_t in, std::size_t at, std::uint8_t flip) {
    std::string payload;
    for (std::size_t i = 0; i < 3; ++i) {
        auto &from = i % 2 ? t.answerer : t.caller, &to = i % 2 ? t.caller : t.answerer;
        std::string message;
        if (!from.write("hello", message)) return false;
        if (i == in) {
            if (at >= message.size()) return true;
            message[at] = char(message[at] ^ flip);
        }
        if (!to.read(message, payload)) return false;
    }
    return t.caller.hash() == t.answerer.hash();
}

TEST(noise, any_flipped_bit_of_any_message_is_refused_before_the_handshake_ends) {
    std::size_t const sizes[] = {32 + 5 + 16, 32 + 48 + 5 + 16, 48 + 5 + 16};
    ASSERT_TRUE(completes(xx_psk3(), 0, 0, 0));
    for (std::size_t in = 0; in < 3; ++in)
        for (std::size_t at = 0; at < sizes[in]; ++at)
            for (int bit = 0; bit < 8; ++bit)
                ASSERT_FALSE(completes(xx_psk3(), in, at, std::uint8_t(1 << bit))) << in << " " << at << " " << bit;
    // completes() is true only if there is no byte at this offset. So the loop above covered the whole last message.
    ASSERT_TRUE(completes(xx_psk3(), 2, sizes[2], 1));
}

TEST(noise, another_psk_or_prologue_does_not_get_in) {
    EXPECT_FALSE(completes(xx_psk3(7, 8), 9, 0, 0));
    EXPECT_FALSE(completes(xx_psk3(7, 7, "dunlin/1", "dunlin/2"), 9, 0, 0));
}

TEST(noise, a_truncated_message_kills_the_handshake_for_good) {
    for (std::size_t size = 0; size < 32; ++size) {
        auto t = xx_psk3();
        std::string message, payload;
        ASSERT_TRUE(t.caller.write("", message));
        ASSERT_FALSE(t.answerer.read(message.substr(0, size), payload));
        ASSERT_FALSE(t.answerer.read(message, payload)) << "a dead handshake came back";
        ASSERT_FALSE(t.answerer.finished());
    }
}

TEST(noise, a_point_of_low_order_is_refused) {
    keys k(pair_of(1));
    k.own = pair_of(2);
    handshake answerer(*pattern_named("XX"), role::answerer, "", k); // without a psk, message 1 is only a key
    std::string message, payload;
    ASSERT_TRUE(answerer.read(std::string(32, '\0'), payload));
    EXPECT_FALSE(answerer.write("", message));
}

TEST(noise, each_side_learns_the_others_static_key) {
    auto t = xx_psk3();
    std::string m1, m2, m3, payload;
    ASSERT_TRUE(t.caller.write("", m1) && t.answerer.read(m1, payload));
    EXPECT_FALSE(t.answerer.remote_key());
    ASSERT_TRUE(t.answerer.write("", m2) && t.caller.read(m2, payload));
    ASSERT_TRUE(t.caller.write("", m3) && t.answerer.read(m3, payload));
    EXPECT_EQ(t.caller.remote_key(), pair_of(4).public_key);
    EXPECT_EQ(t.answerer.remote_key(), pair_of(3).public_key);
}

TEST(noise, a_cipher_opens_only_the_next_message_and_follows_a_rekey) {
    secret32 key;
    key.bytes().fill(5);
    cipher_state out(key), in(key);
    std::string first = "one" + std::string(tag_size, '\0'), second = "two" + std::string(tag_size, '\0');
    ASSERT_TRUE(out.seal({}, first) && out.seal({}, second));
    auto copy = second;
    EXPECT_FALSE(in.open({}, copy)); // out of order
    copy = first;
    EXPECT_TRUE(in.open({}, copy));
    copy = first;
    EXPECT_FALSE(in.open({}, copy)); // replayed
    EXPECT_TRUE(in.open({}, second));
    out.rekey();
    std::string third = "three" + std::string(tag_size, '\0');
    ASSERT_TRUE(out.seal({}, third));
    copy = third;
    EXPECT_FALSE(in.open({}, copy)); // still under the old key
    in.rekey();
    EXPECT_TRUE(in.open({}, third));
    EXPECT_EQ(in.next_number(), 3u); // a rekey does not reset the message number
}

TEST(noise, pattern_names_are_those_of_the_table_only) {
    EXPECT_TRUE(pattern_named("XXpsk3"));
    EXPECT_FALSE(pattern_named("XXpsk4"));
    EXPECT_FALSE(pattern_named("NNpsk3"));
    EXPECT_FALSE(pattern_named("XXpsk"));
    EXPECT_FALSE(pattern_named("NK"));
    EXPECT_FALSE(pattern_named(""));
}

} // namespace
} // namespace dunlin::noise
