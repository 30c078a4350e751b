// Peer checks: decides which entries and which states of peers a space accepts.
//
// All nodes must make the same decision about an entry. So the decision uses only what every node knows: the entry, the
// entries on which it depends, and the schema. A refused entry changes no object. But if it declares new fields for the
// schema, this node remembers their names and kinds.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/state/incoming_state.hpp"
#include "space_runs.hpp"

namespace dunlin {

class peer_checks final : public state_checks {
public:
    peer_checks(space_context const& context, space_types& types, heads const& known, object_cache const& cache,
                space_runs& runs)
        : context_(context), types_(types.registry), schema_(types.schema), known_(known), cache_(cache), runs_(runs) {}

    /// Checks the delta of an entry. `of`: heads that include the earlier entries of its author.
    [[nodiscard]] bool check(entry const& e, entry_body const& body, heads const& of) const;

    // ---- for the pieces of a state
    bool accepts(heads const& of_state) override;
    bool accepts(entry const& e, entry_body const& body, heads const& before) override;
    void learn_schema(object const& schema) override { schema_.learn_all(schema); }
    bool has_room_for_state() const override { return cache_.bytes() <= 2 * context_.setup.memory_bytes; }

private:
    space_context const& context_;
    type_registry& types_;
    space_schema& schema_;
    heads const& known_;
    object_cache const& cache_;
    space_runs& runs_;
};

} // namespace dunlin
