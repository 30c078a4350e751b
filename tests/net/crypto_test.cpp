#include "conformance.hpp"
#include "counting_chance.hpp"

namespace dunlin {
namespace {

using namespace conformance;

// The expected values come from an independent implementation, Python's hashlib.
TEST(crypto, hashes_are_blake2b_of_the_size_they_name) {
    EXPECT_EQ(hex(view_of(hash256(""))), "0e5751c026e543b2e8ab2eb06099daa1d1e5df47778f7787faab45cdf12fe3a8");
    EXPECT_EQ(hex(view_of(hash128("dunlin"))), "154e8a7c72c354d4ebf21bd2643c9ee7");
    EXPECT_EQ(hash64("dunlin"), 0x74e2748a937ce7e7u);
}

TEST(crypto, a_key_changes_the_hash_as_rfc_7693_says) {
    std::string text;
    for (int i = 0; i < 100; ++i) text += "dunlin";
    EXPECT_EQ(hex(view_of(hash256(text, "key"))), "1a3220f68aa321d2d4053ae607bbe7ffe939b3cad997d05bcb81af1a6e015654");
    EXPECT_EQ(hex(view_of(hash128(std::string(128, 'a'), std::string(64, 'k')))), "c1ace8bff001041d2b61252343f9e9e6");
    EXPECT_EQ(hash64(std::string(129, 'a'), "key"), 0x4bd19cf9fde538a2u);
}

template <std::size_t N, class Whole> void pieces_hash_like(Whole whole) {
    std::string text;
    for (int i = 0; i < 300; ++i) text += char(i * 7);
    for (std::size_t cut = 0; cut <= text.size(); cut += 13) {
        hasher<N> h("a key");
        h.update(bytes_view(text).substr(0, cut));
        auto copy = h;
        h.update(bytes_view(text).substr(cut));
        EXPECT_EQ(h.finish(), whole(text, "a key")) << cut;
        EXPECT_EQ(copy.finish(), whole(text.substr(0, cut), "a key")) << cut;
    }
}

TEST(crypto, input_in_pieces_hashes_like_the_whole_and_a_copied_hasher_goes_its_own_way) {
    pieces_hash_like<16>([](bytes_view b, bytes_view k) { return hash128(b, k); });
    pieces_hash_like<32>([](bytes_view b, bytes_view k) { return hash256(b, k); });
    pieces_hash_like<8>([](bytes_view b, bytes_view k) {
        octets<8> out;
        auto n = hash64(b, k);
        for (int i = 8; i--; n >>= 8) out[std::size_t(i)] = std::uint8_t(n);
        return out;
    });
}

TEST(crypto, sha256_is_the_standards) {
    EXPECT_EQ(hex(view_of(sha256("abc"))), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    EXPECT_EQ(sha256("a", "bc"), sha256("abc"));
}

std::string rising_bytes(int first, int count) {
    std::string bytes;
    for (int k = 0; k < count; ++k) bytes += char(first + k);
    return bytes;
}

TEST(crypto, hmac_sha256_gives_the_vectors_of_rfc_4231) {
    auto const tag = [](bytes_view key, bytes_view text) { return hex(view_of(hmac_sha256(key, text))); };
    EXPECT_EQ(tag(std::string(20, '\x0b'), "Hi There"),
              "b0344c61d8db38535ca8afceaf0bf12b881dc200c9833da726e9376c2e32cff7");
    EXPECT_EQ(tag("Jefe", "what do ya want for nothing?"),
              "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
    EXPECT_EQ(tag(std::string(20, '\xaa'), std::string(50, '\xdd')),
              "773ea91e36800e46854db8ebd09181a72959098b3ef8c122d9635514ced565fe");
    EXPECT_EQ(tag(rising_bytes(1, 25), std::string(50, '\xcd')),
              "82558a389a443c0ea4cc819899f2083a85f0faa3e578f8077a2e3ff46729665b");
    EXPECT_EQ(tag(std::string(131, '\xaa'), "Test Using Larger Than Block-Size Key - Hash Key First"),
              "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54");
}

template <std::size_t N> std::string hkdf_in_hex(bytes_view salt, bytes_view input, bytes_view info) {
    octets<N> out{};
    hkdf_sha256(salt, input, info, out);
    return hex(view_of(out));
}

TEST(crypto, hkdf_sha256_gives_the_vectors_of_rfc_5869) {
    EXPECT_EQ(hkdf_in_hex<42>(rising_bytes(0, 13), std::string(22, '\x0b'), rising_bytes(0xf0, 10)),
              "3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf34007208d5b887185865");
    EXPECT_EQ(hkdf_in_hex<82>(rising_bytes(0x60, 80), rising_bytes(0, 80), rising_bytes(0xb0, 80)),
              "b11e398dc80327a1c8e7f78c596a49344f012eda2d4efad8a050cc4c19afa97c59045a99cac7827271cb41c65e590e09"
              "da3275600c2f09b8367793a9aca3db71cc30c58179ec3e87c14c01d5c1f3434f1d87");
    EXPECT_EQ(hkdf_in_hex<42>("", std::string(22, '\x0b'), ""),
              "8da4e775a563c18f715f802a063c5a31b8a11f5c5ee1879ec3454e5f3c738d2d9d201395faa4b61a96c8");
}

// The last block was computed with Python's hmac.
TEST(crypto, hkdf_sha256_gives_up_to_255_blocks) {
    EXPECT_TRUE(hkdf_in_hex<8160>("salt", "input", "info")
                    .ends_with("8016ac00ae03896039dee0a4290e0058c64ea7b362f3502846b56ee42968beae"));
}

std::string x25519_in_hex(std::string_view scalar, std::string_view point) {
    auto const shared = x25519(secret32(octets_of<32>(unhex(scalar))), octets_of<32>(unhex(point)));
    return shared ? hex(shared->view()) : "refused";
}

TEST(crypto, x25519_gives_the_vectors_of_rfc_7748) {
    EXPECT_EQ(x25519_in_hex("a546e36bf0527c9d3b16154b82465edd62144c0ac1fc5a18506a2244ba449ac4",
                            "e6db6867583030db3594c1a424b15f7c726624ec26b3353b10a903a6d0ab1c4c"),
              "c3da55379de9c6908e94ea4df28d084f32eccf03491c71f754b4075577a28552");
    EXPECT_EQ(x25519_in_hex("4b66e9d4d1b4673c5ad22691957d6af5c11b6421e0ea01d42ca4169e7918ba0d",
                            "e5210f12786811d3f4b7959d0538ae2c31dbe7106fc03c3efc4cd549c715a493"),
              "95cbde9476e8907d7aade45cb4b873f88b595a68799fa152e6f8f7647aac7957");
    auto const* const own = "77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a";
    EXPECT_EQ(hex(view_of(make_key_pair(secret32(octets_of<32>(unhex(own)))).public_key)),
              "8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a");
    EXPECT_EQ(x25519_in_hex(own, "de9edb7d7b7dc1b4d35b61c2ece435373f8343c85b78674dadfc7e146f882b4f"),
              "4a5d9d5ba4ce2de1728e3bf480350f25e07e21c947d19e3376f09b3c1e161742");
}

TEST(crypto, x25519_refuses_points_that_give_an_all_zero_result) {
    std::string const small(62, '0'), near_prime = std::string(60, 'f') + "7f";
    for (auto const& point : {"00" + small, "01" + small, "ec" + near_prime, "ed" + near_prime, "ee" + near_prime})
        EXPECT_EQ(x25519_in_hex(std::string(64, '5'), point), "refused") << point;
}

TEST(crypto, chacha20_poly1305_gives_the_vector_of_rfc_8439) {
    secret32 const key(octets_of<32>(rising_bytes(0x80, 32)));
    auto const nonce = octets_of<12>(unhex("070000004041424344454647"));
    auto const associated = unhex("50515253c0c1c2c3c4c5c6c7");
    std::string const text = "Ladies and Gentlemen of the class of '99: If I could offer you only one tip for the "
                             "future, sunscreen would be it.";
    auto buffer = text + std::string(tag_size, '\0');
    seal(key, nonce, associated, buffer);
    EXPECT_EQ(hex(buffer), "d31a8d34648e60db7b86afbc53ef7ec2a4aded51296e08fea9e2b5a736ee62d6"
                           "3dbea45e8ca9671282fafb69da92728b1a71de0a9e060b2905d6a5b67ecd3b36"
                           "92ddbd7f2d778b8c9803aee328091b58fab324e4fad675945585808b4831d7bc"
                           "3ff4def08e4b7a9de576d26586cec64b6116"
                           "1ae10b594f09e26a7e902ecbd0600691");
    ASSERT_TRUE(open(key, nonce, associated, buffer));
    EXPECT_EQ(buffer.substr(0, text.size()), text);
}

TEST(crypto, a_sealed_text_does_not_open_if_any_bit_of_the_input_differs) {
    // One string holds the key, the nonce, four associated bytes, the text and the tag.
    auto const apply = [](auto cipher, std::string& all) {
        return cipher(secret32(octets_of<32>(all.substr(0, 32))), octets_of<12>(all.substr(32, 12)), all.substr(44, 4),
                      std::span<char>(all).subspan(48));
    };
    for (int const size : {0, 1, 64, 65}) {
        auto all = rising_bytes(0, 48 + size + int(tag_size));
        apply(dunlin::seal, all);
        for (std::size_t bit = 0; bit < 8 * all.size(); ++bit) {
            auto changed = all;
            changed[bit / 8] ^= char(1 << bit % 8);
            EXPECT_FALSE(apply(dunlin::open, changed)) << size << " bytes, bit " << bit;
        }
        EXPECT_TRUE(apply(dunlin::open, all));
    }
}

TEST(crypto, a_sealed_text_shorter_than_its_tag_does_not_open) {
    std::string buffer(tag_size - 1, 'x');
    EXPECT_FALSE(open(secret32(), {}, "", buffer));
}

TEST(crypto, secrets_compare_by_all_their_bytes_and_are_wiped) {
    octets<32> bytes{};
    secret32 a(bytes);
    bytes[31] = 1;
    secret32 b(bytes);
    EXPECT_FALSE(a == b);
    EXPECT_TRUE(b == secret32(bytes));
    EXPECT_FALSE(same_bytes("abc", "ab"));
    alignas(secret32) unsigned char room[sizeof(secret32)];
    auto s = new (room) secret32(bytes);
    s->~secret32();
    EXPECT_EQ(std::count(std::begin(room), std::end(room), 0), 32);
}

TEST(crypto, derived_keys_differ_by_master_context_and_number) {
    counting_chance source;
    auto one = make_secret(source), two = make_secret(source);
    auto a = derive(one, "dunlin-1", 1);
    EXPECT_TRUE(a == derive(one, "dunlin-1", 1));
    EXPECT_FALSE(a == derive(one, "dunlin-1", 2));
    EXPECT_FALSE(a == derive(one, "dunlin-2", 1));
    EXPECT_FALSE(a == derive(two, "dunlin-1", 1));
}

TEST(crypto, two_key_pairs_agree_on_one_secret) {
    counting_chance source;
    auto a = make_key_pair(source), b = make_key_pair(source);
    auto ab = x25519(a.secret_key, b.public_key), ba = x25519(b.secret_key, a.public_key);
    ASSERT_TRUE(ab && ba);
    EXPECT_TRUE(*ab == *ba);
}

TEST(crypto, base64url_is_strict) {
    octets<4> out{};
    EXPECT_EQ(to_base64url("\xFB\xFF\xFE\x01"), "-__-AQ");
    EXPECT_TRUE(from_base64url("-__-AQ", out));
    EXPECT_EQ(view_of(out), "\xFB\xFF\xFE\x01");
    EXPECT_FALSE(from_base64url("-__-AR", out));   // unused bits set
    EXPECT_FALSE(from_base64url("-__-AQ==", out)); // padding
    EXPECT_FALSE(from_base64url("-__-A", out));
    EXPECT_FALSE(from_base64url("-__-AQA", out)); // too long
    EXPECT_FALSE(from_base64url("-__-", out));    // too short
    EXPECT_FALSE(from_base64url("+//+AQ", out));  // the alphabet of standard base64
}

TEST(crypto, the_machine_gives_different_bytes_each_time) {
    octets<32> a{}, b{};
    fill_random(a);
    fill_random(b);
    EXPECT_NE(a, b);
}

} // namespace
} // namespace dunlin
