// Crypto: the hashes, keys and ciphers that the rest of dunlin uses.
//
//   hash64, hash128, hash256   compute BLAKE2b, with or without a key
//   hasher                     computes BLAKE2b of an input that comes in pieces
//   derive                     makes many secrets from one, each for its own purpose
//   secret<N>                  holds bytes that are wiped when they are destroyed, and compared in constant time
// The Noise handshake needs the others: sha256, hmac_sha256, hkdf_sha256, x25519, seal and open.
//
// crypto.cpp is the only file that includes <sodium.h>, and this header has no type of sodium.
// State   There is no state. All functions except fill_random are pure, and any thread may call them.
// Errors  A false or empty result means that the input was forged or weak. Do not use the buffer then. A wrong size is
//         a bug in the program, and aborts it.
// Source  RFC 7693 (BLAKE2b), RFC 2104 and 5869 (HMAC, HKDF), RFC 7748 (X25519), RFC 8439 (ChaCha20-Poly1305).
#pragma once
#include "../../crdt/bytes/codec.hpp"
#include "../../crdt/bytes/digits.hpp"
#include <array>
#include <cstdint>
#include <optional>
#include <span>

namespace dunlin {

class chance;

template <std::size_t N> using octets = std::array<std::uint8_t, N>;

template <std::size_t N> bytes_view view_of(octets<N> const& b) { return {reinterpret_cast<char const*>(b.data()), N}; }

/// Sets the bytes to zero. The compiler cannot remove it, unlike memset.
void wipe(void* bytes, std::size_t size) noexcept;
/// Compares two byte strings. If their sizes are equal, the time does not depend on their contents.
bool same_bytes(bytes_view a, bytes_view b) noexcept;

template <std::size_t N> class secret {
    octets<N> bytes_{};

public:
    secret() = default;
    explicit secret(octets<N> const& bytes) : bytes_(bytes) {}
    secret(secret const&) = default;
    secret& operator=(secret const&) = default;
    ~secret() { wipe(bytes_.data(), N); }

    octets<N>& bytes() { return bytes_; }
    octets<N> const& bytes() const { return bytes_; }
    bytes_view view() const { return view_of(bytes_); }
    friend bool operator==(secret const& a, secret const& b) { return same_bytes(a.view(), b.view()); }
};
using secret32 = secret<32>;

// BLAKE2b. hash64 reads its 8 bytes big-endian. A key has at most 64 bytes.
std::uint64_t hash64(bytes_view bytes);
octets<16> hash128(bytes_view bytes);
octets<32> hash256(bytes_view bytes);
std::uint64_t hash64(bytes_view bytes, bytes_view key);
octets<16> hash128(bytes_view bytes, bytes_view key);
octets<32> hash256(bytes_view bytes, bytes_view key);

/// BLAKE2b of input that comes in pieces; the result is that of the functions above for all pieces together.
/// A copy of a hasher continues from the same state. Call finish() only once; after that, assign a new hasher.
template <std::size_t N> class hasher {
    static_assert(N == 8 || N == 16 || N == 32, "hash sizes are 64, 128 and 256 bits");
    struct alignas(64) {
        std::uint8_t opaque[384];
    } state_;

public:
    explicit hasher(bytes_view key = {});
    void update(bytes_view bytes);
    octets<N> finish();
};
extern template class hasher<8>;
extern template class hasher<16>;
extern template class hasher<32>;

octets<32> sha256(bytes_view bytes);
/// The hash of `first` followed by `second`. It does not copy them into one buffer.
octets<32> sha256(bytes_view first, bytes_view second);
octets<32> hmac_sha256(bytes_view key, bytes_view bytes);
/// Runs both steps of HKDF (extract and expand) to fill `out`, which may have at most 255 * 32 bytes. With an empty
/// `info`, this is the HKDF that Noise uses.
void hkdf_sha256(bytes_view salt, bytes_view input, bytes_view info, std::span<std::uint8_t> out);
/// The secret for (context, id). Neither the master nor the other secrets can be computed from it.
secret32 derive(secret32 const& master, char const (&context)[9], std::uint64_t id);

// ChaCha20-Poly1305-IETF in place. `buffer` is the text, followed by a tag of 16 bytes. open() returns false if
// anything was changed; the content of the buffer is then unspecified.
constexpr std::size_t tag_size = 16;
void seal(secret32 const& key, octets<12> const& nonce, bytes_view associated, std::span<char> buffer);
[[nodiscard]] bool open(secret32 const& key, octets<12> const& nonce, bytes_view associated, std::span<char> buffer);

/// An X25519 pair. The secret key may be any 32 random bytes.
struct key_pair {
    secret32 secret_key;
    octets<32> public_key{};
};
key_pair make_key_pair(secret32 const& secret_key);
key_pair make_key_pair(chance& source);
/// Computes the shared secret. Returns nothing if it is all zero, which happens for a public key of low order.
std::optional<secret32> x25519(secret32 const& secret_key, octets<32> const& public_key);

secret32 make_secret(chance& source);
/// Random bytes from the operating system. Only machine_chance calls this: all other code is given a `chance`.
void fill_random(std::span<std::uint8_t> bytes);

} // namespace dunlin
