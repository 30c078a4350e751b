// Struct finder: when the schema names a type for which the program has a struct, it offers that struct to the space.
// So cascades and the expiry of elements go on after a restart, before the program has used the type.
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../crdt/type/program_structs.hpp"
#include "../core/schema/schema_check.hpp"
#include "space_parts.hpp"

namespace dunlin {

class struct_finder final : public space_observer {
public:
    struct_finder(space_parts const& parts, std::function<void(struct_ops const&)> offer)
        : space_(parts), offer_(std::move(offer)) {}

    void started() override { changes_ended(); }
    void rows_replaced() override { changes_ended(); }
    void changes_ended() override {
        if (lines_ != space_.types.registry.lines_added()) look();
    }

private:
    space_parts const space_;
    std::function<void(struct_ops const&)> const offer_;
    std::uint64_t lines_ = 0; // of the schema, at the last look

    /// A shard gets its types from its sharded space.
    void look() {
        auto& context = space_.context;
        auto const& registry = space_.types.registry;
        if (!context.state.is(start_stage::done)) return;
        lines_ = registry.lines_added();
        if (context.setup.is_shard || context.setup.name.starts_with("dunlin")) return;
        for (auto const& one : program_structs()) {
            auto const* const used = registry.find(one.name);
            if (!one.home && !one.dynamic && registry.kinds().knows(one.name) && !(used && used->known))
                context.post([this, one] { offer(one); }); // declaring may end the turn, which an event must not do
        }
    }

    /// A struct that does not fit may be meant for another space. If it is not, its first use is refused.
    void offer(program_struct const& one) const {
        try {
            auto const* const lines = space_.types.schema.lines();
            if (!lines || schema_check{*lines, space_.types.registry.cluster()}.of(one.ops()).empty())
                offer_(one.ops());
        } catch (boost::system::system_error const& e) { space_.context.setup.alarm({alarm_kind::setting, e.what()}); }
    }
};

} // namespace dunlin
