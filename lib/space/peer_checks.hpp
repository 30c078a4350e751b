// Peer checks: decides which entries and which states of peers a space can take.
//
// All nodes must decide alike about an entry. So only what every node knows counts: the entry, those on which it
// depends, and the schema. A refused entry leaves nothing behind, except for names that its schema lines have added.
// Threads  the executor of the space.
#pragma once
#include "../schema/space_schema.hpp"
#include "../state/incoming_state.hpp"

namespace dunlin {

/// What the checks need from their space.
class check_host {
public:
    /// The rows do not fit the version vector: a state will replace them.
    virtual bool rows_mislead() const = 0;
    /// This copy of the space does not fit the runs that the others have closed.
    virtual void outdated() = 0;
    /// False: too many objects are in memory. No object is evicted while a state is received in place.
    virtual bool has_room_for_state() const = 0;

protected:
    ~check_host() = default;
};

class peer_checks final : private state_checks {
public:
    /// `known`: the heads of the space.
    peer_checks(check_host& host, object_codec const& codec, type_registry& types, space_schema& schema, heads& known)
        : host_(host), codec_(codec), types_(types), schema_(schema), known_(known) {}
    /// The slot of this run.
    void own(std::uint32_t self) { self_ = self; }

    /// Checks the delta of an entry. `of`: the heads that have the author's earlier entries.
    [[nodiscard]] bool check(entry const& e, entry_body const& body, heads const& of) const;
    /// A state whose pieces are checked here.
    std::shared_ptr<incoming_state> new_state(bool in_place) {
        state_checks& checks = *this;
        return std::make_shared<incoming_state>(known_.table(), types_, codec_, checks, in_place);
    }

private:
    check_host& host_;
    object_codec const& codec_;
    type_registry& types_;
    space_schema& schema_;
    heads& known_;
    std::uint32_t self_ = writers::none;

    bool accepts(heads const& of_state) override;
    bool accepts(entry const& e, entry_body const& body, heads const& before) override;
    bool learn_schema(bytes_view schema) override;
    bool has_room_for_state() const override { return host_.has_room_for_state(); }
};

} // namespace dunlin
