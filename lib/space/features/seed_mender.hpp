// Seed mender: if several nodes have turned one string into a text at once, it erases all copies but one as soon as
// they meet (crdt/type/struct_conversions.cpp). A cold object is mended when the program uses it.
// Threads  Used only on the executor of the space.
#pragma once
#include "space_parts.hpp"

namespace dunlin {

class seed_mender final : public space_observer {
public:
    explicit seed_mender(space_parts const& parts) : space_(parts) {}

    void object_changed(object& o, object_change const& change) override {
        if (!o.undeclared() || !o.made_by()->converts_to_text() || !change.remote) return;
        if (o.made_by()->seeding_of(o.value()) != struct_ops::seeding::doubled) return;
        space_.context.post([this, name = type_and_key{o.type(), o.key}] {
            if (auto* const found = space_.objects.find(*name.type, name.key)) space_.turns.seed_texts(*found);
        });
    }

private:
    space_parts const space_;
};

} // namespace dunlin
