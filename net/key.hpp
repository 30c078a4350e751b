// Keys: the key of the cluster, which all its nodes share, and the key of a node, which it shares with nobody.
//
// The cluster key consists of 32 secret bytes. As text, it is `dunlin-key-1:` and 43 letters of base64url. Three values
// are derived from it, with derive(secret, "dunlin-1", n):
//   n = 1   psk       proves during the handshake that a node belongs to the cluster
//   n = 2   mac_key   lets a node drop the first frame of a caller that does not have the key
//   n = 3   id        has 4 bytes and is sent unencrypted, so that nodes can tell keys apart
//
// The key of a node is its identity, an X25519 key pair. The node id is the BLAKE2b-128 hash of the public key. As
// text, an identity is `dunlin-identity-1:` and 54 letters. These encode the 32 secret bytes and their BLAKE2b-64 hash.
//
// A node makes the file FILE.identity, with mode 0600, at its first start. The file is written under another name,
// synced, and then linked to its real name, so it is never half written. A node that starts with a copy of this file
// has the same identity, so leave the file out of backups.
//
// Key files and identity files must be in UTF-8, with or without a byte-order mark. Their group may have any
// permissions, because Kubernetes gives the group some at each start, and the next process may run as another user. The
// permissions of all other users are removed if possible. That fails if another user owns the file or the disk is
// read-only, which is common for secrets in containers. The file is still read then, and `exposed` is set.
//
// Threads  Keys follow the same rules as any value type.
// Errors   The errors are net_error::key_* and identity_*. Their text names the file and says what to do.
#pragma once
#include "../crdt/causal/writer.hpp"
#include "system/crypto.hpp"
#include <vector>

namespace dunlin {

class cluster_key {
    secret32 secret_;

public:
    explicit cluster_key(secret32 const& secret) : secret_(secret) {}
    static cluster_key make(chance& source) { return cluster_key(make_secret(source)); }
    /// Reads a line as text() writes it; white space around it is ignored.
    static cluster_key parse(bytes_view text);
    /// Reads the key from a file. With `restrict`, if this user owns the file, it removes the permissions of all users
    /// outside the file's group. Sets `*exposed` if such users still have permissions.
    static cluster_key read_file(std::string const& file, bool* exposed = nullptr, bool restrict = true);
    /// A file may have up to 8 keys, one on each line. read_file() returns the first, and this returns all.
    static std::vector<cluster_key> read_all(std::string const& file, bool* exposed = nullptr, bool restrict = true);
    /// Makes a file that no other user may read. Fails if it exists already.
    void write_file(std::string const& file, chance& source) const;

    std::string text() const;
    secret32 psk() const { return derive(secret_, "dunlin-1", 1); }
    secret32 mac_key() const { return derive(secret_, "dunlin-1", 2); }
    octets<4> id() const;
    bool operator==(cluster_key const& other) const { return same_bytes(secret_.view(), other.secret_.view()); }
};

struct identity {
    key_pair keys;

    explicit identity(key_pair const& pair) : keys(pair) {}
    static identity make(chance& source) { return identity(make_key_pair(source)); }
    static identity parse(bytes_view text);
    struct file_notes {
        bool exposed = false, made = false;
    };
    /// Reads the file. If there is none, makes a new identity and the file.
    static identity open_file(std::string const& file, chance& source, file_notes* notes = nullptr);

    std::string text() const;
    node_id node() const;
};

node_id node_of(octets<32> const& public_key);
/// "game.db" -> "game.db.identity"
std::string identity_file(std::string const& data_file);
/// Makes a file that only its owner can read, unless it exists. It is never half written. Throws key_unwritable.
void create_secret_file(std::string const& file, bytes_view text, chance& source);

} // namespace dunlin
