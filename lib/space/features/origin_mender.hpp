// Origin mender: if several nodes have created one object, it retracts the initial values of all but one as soon as
// they meet (crdt/type/origins.hpp). A cold object is mended when it is loaded. Different lives do not merge, so it
// warns of those.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../crdt/erase_wins.hpp"
#include "../../../crdt/type/origins.hpp"
#include "../../../net/explain.hpp"
#include "../../../net/system/rare_path.hpp"
#include "space_parts.hpp"

namespace dunlin {

class origin_mender final : public space_observer {
public:
    explicit origin_mender(space_parts const& parts) : space_(parts) {}

    void object_changed(object& o, object_change const& change) override {
        if (change.remote) object_loaded(o);
    }
    void object_loaded(object& o) override {
        if (auto const* const life = o.made_by()->life_in(o.value()); life && life->has_hidden()) warn_of_rival(o);
        if (!o.undeclared() || !origins(*o.made_by(), o.value()).are_several()) return;
        space_.context.post([this, name = type_and_key{o.type(), o.key}] { mend(name); });
    }

private:
    space_parts const space_;

    void warn_of_rival(object const& o) const {
        if (o.type()->name.starts_with("dunlin")) return;
        space_.turns.warn_once("one key of '" + printable(o.type()->name) +
                               "' was created twice at once, by an import, by create() beside get_or_create(), or by "
                               "release 0.6. Only one of the objects is shown; create each class in one way");
    }

    /// If the space takes no change now, the next change or load of the object tries again.
    void mend(type_and_key const& name) const {
        auto* const o = space_.objects.find(*name.type, name.key);
        if (!o || !o->shows() || o->type()->is_transactional || !space_.turns.may_housekeep()) return;
        rare_path<"origins: a creation is retracted">();
        space_.objects.pin(*o);
        try {
            space_.turns.retract_origins(*o);
        } catch (boost::system::system_error const&) {} // overloaded
        space_.objects.unpin(*o);
    }
};

} // namespace dunlin
