// Noise: the handshake between two nodes that have the same cluster key, and the ciphers that come out of it.
//
// The handshake follows the pattern XXpsk3, which has three messages:
//   ->  e                 the caller sends a fresh key
//   <-  e, ee, s, es      the answerer sends a fresh key and, already encrypted, its identity
//   ->  s, se, psk        the caller sends its identity, and both mix in the secret of the cluster
//
// A `pattern` holds the rows above as text. Each token is one step of the state machine, so no pattern needs code of
// its own. The classes use no random numbers, no clock and no I/O. The caller passes in the ephemeral key together with
// the other keys. Keys are wiped when they are destroyed.
//
// State   A handshake takes about 600 bytes, and a cipher 48.
// Threads The classes follow the same rules as any value type.
// Errors  read() or write() returns false if the message is forged, damaged or truncated, or if a key is weak. The
//         handshake cannot go on then, so close the connection.
// Source  The Noise Protocol Framework, revision 34 (noiseprotocol.org), sections 5, 7, 9, 11.3, with 25519, ChaChaPoly
//         and SHA256. This file does not support BLAKE2b as Noise's hash, patterns of four messages, or two psk in one
//         pattern.
#pragma once
#include "../system/crypto.hpp"

namespace dunlin::noise {

constexpr std::size_t message_max_bytes = 65535;

struct pattern {
    std::string_view name;
    bool caller_known = false, answerer_known = false; // whether that side's static key is known in advance
    std::array<std::string_view, 3> messages;          // the tokens of each message; the caller sends 1st and 3rd
    /// Where the psk token is: 0 means at the start of the first message, n at the end of message n, and -1 nowhere.
    int psk = -1;

    std::size_t size() const { return messages[2].empty() ? 2 : 3; }
    /// The protocol name, such as "Noise_XXpsk3_25519_ChaChaPoly_SHA256".
    std::string full_name() const;
};
/// Finds a pattern by a name like "XX" or "KKpsk2". Supports NN, KK, IK and XX, with at most one psk.
std::optional<pattern> pattern_named(std::string_view name);

enum class role { caller, answerer };

/// A key and the number of the next message. Numbers are never sent and never repeat.
class cipher_state {
    secret32 key_;
    std::uint64_t next_ = 0;
    bool keyed_ = false;

public:
    cipher_state() = default;
    explicit cipher_state(secret32 const& key) : key_(key), keyed_(true) {}

    bool keyed() const { return keyed_; }
    std::uint64_t next_number() const { return next_; }
    /// Encrypts in place. The last tag_size bytes of `buffer` are for the tag. False: all numbers are used up.
    [[nodiscard]] bool seal(bytes_view associated, std::span<char> buffer);
    /// Decrypts in place. Returns false if this is not the next message that the other side sealed. In that case the
    /// buffer has changed, but the cipher state has not.
    [[nodiscard]] bool open(bytes_view associated, std::span<char> buffer);
    /// Makes a new key from the old one. The old key cannot be computed from it. Message numbers are not reset.
    void rekey();
};

/// Summarizes all handshake messages so far, as a hash and a chaining key.
class symmetric_state {
    cipher_state cipher_;
    secret32 chain_;
    octets<32> hash_{};

public:
    explicit symmetric_state(std::string_view full_name);
    void mix_hash(bytes_view bytes) { hash_ = sha256(view_of(hash_), bytes); }
    void mix_key(bytes_view input);
    void mix_key_and_hash(bytes_view input);
    [[nodiscard]] bool encrypt_and_hash(bytes_view text, std::string& append_to);
    [[nodiscard]] bool decrypt_and_hash(bytes_view sealed, std::string& text);
    std::size_t overhead() const { return cipher_.keyed() ? tag_size : 0; }
    octets<32> const& hash() const { return hash_; }
    /// The ciphers for messages of the caller, and for those of the answerer.
    std::pair<cipher_state, cipher_state> split() const;
};

struct keys {
    key_pair ephemeral;               // newly generated, for this handshake alone
    std::optional<key_pair> own;      // the static key pair of this node
    std::optional<octets<32>> remote; // the peer's static key, if the Noise pattern requires it in advance
    std::optional<secret32> psk;

    explicit keys(key_pair const& fresh) : ephemeral(fresh) {}
};

struct ciphers {
    cipher_state send, receive;
};

class handshake {
    pattern pattern_;
    role role_;
    keys keys_;
    symmetric_state symmetric_;
    std::optional<octets<32>> remote_ephemeral_;
    std::size_t done_ = 0; // messages of the handshake, sent and received
    bool dead_ = false;

public:
    /// `k` must have all keys that the pattern needs. A missing key fails an assertion.
    handshake(pattern const& p, role r, bytes_view prologue, keys const& k);

    bool finished() const { return done_ == pattern_.size(); }
    bool my_turn() const { return !finished() && (done_ % 2 == 0) == (role_ == role::caller); }
    /// Appends our next message.
    [[nodiscard]] bool write(bytes_view payload, std::string& append_to);
    /// Reads the next message of the other side; `payload` becomes its payload.
    [[nodiscard]] bool read(bytes_view message, std::string& payload);

    /// The static key of the other side; empty before the message that brings it.
    std::optional<octets<32>> const& remote_key() const { return keys_.remote; }
    /// The hash of all messages: the same on both sides, different in every handshake.
    octets<32> const& hash() const { return symmetric_.hash(); }
    /// The ciphers for sending and receiving. Call it only when finished() is true.
    ciphers split() const;

private:
    bool step_out(std::string_view token, std::string& out);
    bool step_in(std::string_view token, bytes_view& message);
    bool mix(std::string_view token);
    bool kill();
    template <class Step> bool each_token(Step step);
};

} // namespace dunlin::noise
