// Peer checks: decides which entries and which states of peers a space accepts.
//
// All nodes must make the same decision about an entry. So the decision uses only what every node knows: the entry, the
// entries on which it depends, and the schema. A refused entry changes no object. But if it declares new fields for the
// schema, this node remembers their names and kinds.
// Threads  Used only on the executor of the space.
#pragma once
#include "../schema/space_schema.hpp"
#include "../state/incoming_state.hpp"

namespace dunlin {

/// What the checks need from their space.
class check_host {
public:
    /// True if the rows do not match the version vector. A peer's state will then replace them.
    virtual bool rows_mislead() const = 0;
    /// Called if this copy of the space is too old to be joined, because it has missed at least two closings.
    virtual void outdated() = 0;
    /// False if too many objects are in memory to continue receiving a state in place (first_state.hpp). No object can
    /// be evicted during such a transfer.
    virtual bool has_room_for_state() const = 0;

protected:
    ~check_host() = default;
};

class peer_checks final : public state_checks {
public:
    /// `known`: the heads of the space.
    peer_checks(check_host& host, type_registry& types, space_schema& schema, heads const& known)
        : host_(host), types_(types), schema_(schema), known_(known) {}
    /// Sets the slot of this run in the table of writers.
    void own(std::uint32_t self) { self_ = self; }

    /// Checks the delta of an entry. `of`: heads that include the earlier entries of its author.
    [[nodiscard]] bool check(entry const& e, entry_body const& body, heads const& of) const;

    // ---- for the pieces of a state
    bool accepts(heads const& of_state) override;
    bool accepts(entry const& e, entry_body const& body, heads const& before) override;
    void learn_schema(object const& schema) override { schema_.learn_all(schema); }
    bool has_room_for_state() const override { return host_.has_room_for_state(); }

private:
    check_host& host_;
    type_registry& types_;
    space_schema& schema_;
    heads const& known_;
    std::uint32_t self_ = writers::none;
};

} // namespace dunlin
