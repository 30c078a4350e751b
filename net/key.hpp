// Keys: the key of the cluster, which all its nodes share, and the key of a node, which it shares with nobody.
//
//   cluster key   32 secret bytes; as text the line   dunlin-key-1:<43 letters base64url>
//                   psk      proves membership inside the handshake        derive(secret, "dunlin-1", 1)
//                   mac_key  lets a stranger's first frame be dropped      derive(secret, "dunlin-1", 2)
//                   id       4 bytes in clear, to tell keys apart          derive(secret, "dunlin-1", 3)
//   identity      an X25519 pair; node id = BLAKE2b-128 of its public half
//                 as text the line   dunlin-identity-1:<54 letters>   of secret 32 | BLAKE2b-64 of the secret 8
//                 as a file FILE.identity, mode 0600, made at the first start. It is written under another name,
//                 synced, and then linked to its name, so there is never half a file. A copy of it is the same node:
//                 leave it out of backups.
//
// Both files may be UTF-8 or UTF-16, with or without a byte-order mark. Their group may have any permissions, because
// Kubernetes gives the group some at each start, and the next process may run as another user. The permissions of all
// other users are removed if possible. That fails if another user owns the file or the disk is read-only, which is
// common for secrets in containers. The file is still read then, and `exposed` is set.
//
// Threads  the same rules as for any value type.
// Errors   net_error::key_* and identity_*, with the name of the file. The text says what to do.
#pragma once
#include "../crdt/causal/writer.hpp"
#include "system/crypto.hpp"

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
    /// Makes a file that no other user may read. Fails if it exists already.
    void write_file(std::string const& file, chance& source) const;

    std::string text() const;
    secret32 psk() const { return derive(secret_, "dunlin-1", 1); }
    secret32 mac_key() const { return derive(secret_, "dunlin-1", 2); }
    octets<4> id() const;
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

} // namespace dunlin
