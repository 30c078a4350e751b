// Programs: what the program of this node declares, and what those of the other nodes do. All spaces of a node share
// it, so a type counts by its name in the whole cluster. lib/node/node_program.hpp exchanges it with the peers.
//
// A program is a set of lines. Each has the type, the id, the guard_words() and the description of one field, separated
// by zero bytes.
//
// It also knows which stored fields the programs have given up. The schema of `main` has that, in the fields of the
// type dunlin.lacks. Their names are a count and "type.field:kind". The field is given up if its greatest count is odd.
// Threads  Any thread may use it.
#pragma once
#include "../../../../crdt/type/peer_rules.hpp"
#include <mutex>

namespace dunlin {

class programs final : public peer_rules {
public:
    static constexpr std::string_view lacks_type = "dunlin.lacks";
    using lines = std::set<std::string>;
    struct peer {
        std::string name; // for people
        lines declared;
        bool is_running;
    };

    programs() = default;
    ~programs() { end_secrets(); }

    /// For copies of objects, which do not know their node: the secrets that only peers declare, of all nodes of this
    /// process.
    static bool has_secrets_of_peers() { return has_secrets_of_peers_.load(std::memory_order_relaxed); }
    static bool is_secret_of_peers(std::string const& type, std::uint32_t id);

    /// `changed` is called on any thread when own() or new_lacks() may have changed. It must only post.
    void on_change(std::function<void()> changed);

    /// Calls it, because the schema of `main` has lines for the cluster.
    void announce();

    /// Adds a type and the structs in it. One that the program uses takes the place of one that it only has.
    void add(struct_ops const& type, bool is_used);
    lines own() const;
    /// A struct of this program with that name, or null.
    struct_ops const* find(std::string const& type) const;
    void set_peers(std::vector<peer> const& all);
    /// The node has stopped, but may stay in memory.
    void end_secrets() const { note_secrets({}); }
    /// It rises with each set_peers(), and is 0 before the first.
    std::uint64_t version() const { return version_.load(std::memory_order_relaxed); }
    /// The name of a running peer that has this field. Empty if there is none.
    std::string peer_with(std::string_view type, std::uint32_t id) const;

    /// A space has this field, and the program has a type of that name without it.
    void add_lack(std::string const& type, std::string const& field, std::string const& kind);
    /// Takes the name of a field of dunlin.lacks.
    void learn_lack(std::string_view name);
    /// Odd if the field is given up, and 0 if it has never been.
    unsigned lack_count(std::string const& type, std::string const& field, std::string const& kind) const;
    /// The names of the fields that dunlin.lacks should get. A field is given up when no running program has it.
    std::vector<std::string> new_lacks() const;
    std::vector<std::string> known_lacks() const;

    std::vector<declaration> demands(std::string_view type, std::uint32_t id) const override;
    field_description const* description(std::string_view type, std::uint32_t id) const override;
    bool is_secret(std::string_view type, std::uint32_t id) const override;

private:
    struct of_peer : declaration {
        std::string line;
        bool is_running, is_earlier;
        bool is_demand = false;
    };
    struct own_type {
        std::set<struct_ops const*> all;
        bool is_used = false;
    };
    using field_name = std::pair<std::string, std::uint32_t>; // the type and the id

    static inline std::mutex secrets_mutex_;
    static inline auto& secrets_of_peers_ = *new std::map<programs const*, std::set<field_name>>;
    static inline std::atomic<bool> has_secrets_of_peers_ = false;

    std::function<void()> changed_;
    mutable std::mutex mutex_;
    std::atomic<std::uint64_t> version_ = 0;
    std::map<std::string, own_type> own_;
    std::map<field_name, std::vector<of_peer>> peers_;
    std::map<std::string, std::shared_ptr<field_description const>, std::less<>> descriptions_; // by their text
    std::map<std::string, field_name> lacking_;
    std::map<std::string, unsigned> lack_counts_;

    bool add_struct(struct_ops const& type, bool is_used);
    lines own_lines() const;
    field_description const* read(std::string_view text);
    void find_demands();
    void note_secrets(std::set<field_name> of_peers) const;
    std::span<of_peer const> peers_of(std::string_view type, std::uint32_t id) const;
    of_peer const* running_with(std::string_view type, std::uint32_t id) const;
};

/// The text of its description, also if it has none because its kind says all.
std::string words_of(struct_ops::member const& m);

} // namespace dunlin
