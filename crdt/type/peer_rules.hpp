// Peer rules: what the running programs of other nodes declare for a field. Their rules hold for our writes too, so a
// rule begins with the first new node of a rollout, and ends with the last old one.
// Threads  Any thread may use them.
#pragma once
#include "description.hpp"
#include <atomic>

namespace dunlin {

/// lib/space/core/object/programs.hpp implements it.
class peer_rules {
public:
    struct declaration {
        field_description const* said; // it lasts as long as the peer_rules
        std::string guard;             // see guard_words()
        std::string member;            // who declares it, for people
    };

    /// Those that restrict the field, and that our own program does not make too.
    virtual std::vector<declaration> demands(std::string_view type, std::uint32_t id) const = 0;
    /// That of some running peer. Null if none has the field.
    virtual field_description const* description(std::string_view type, std::uint32_t id) const = 0;
    /// Members that are away count too.
    virtual bool is_secret(std::string_view type, std::uint32_t id) const = 0;

    /// These two spare most calls the search.
    bool has_demands() const { return has_demands_.load(std::memory_order_relaxed); }
    bool has_secrets() const { return has_secrets_.load(std::memory_order_relaxed); }

    /// Throws invalid_value if a peer does not allow this value in the field, and bad_struct if the field is unique
    /// there in a way that `own` does not ensure. The copy that it writes for earlier types is checked too. With
    /// `key_level`, the value is a key of that map of the field.
    void check(std::string_view type, std::string_view name, std::uint32_t id, field_rules const* own, bytes_view value,
               std::optional<std::size_t> key_level = {}) const;

    peer_rules(peer_rules const&) = delete;
    peer_rules& operator=(peer_rules const&) = delete;

protected:
    peer_rules() = default;
    ~peer_rules() { set_state(false, false); }
    void set_state(bool has_demands, bool has_secrets);

private:
    std::atomic<bool> has_demands_ = false, has_secrets_ = false;

    void check_field(std::string_view type, std::string_view name, std::uint32_t id, field_rules const* own,
                     bytes_view value, std::optional<std::size_t> key_level) const;
};

/// Such as "unique ignore_case". Empty unless the field is unique, or part of a unique pair.
std::string guard_words(field_rules const* rules);

} // namespace dunlin
