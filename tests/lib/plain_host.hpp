// A host of objects without a space: every change is allowed, and none makes an entry.
#pragma once
#include <dunlin/lib/space/core/object/object.hpp>
#include <dunlin/net/system/seams.hpp>

namespace dunlin {

struct plain_host : object_host {
    dunlin::clock const* time = nullptr; // if null, the time is wall_ms
    std::int64_t wall_ms = 1'700'000'000'000;
    std::vector<object*> changed; // in the order of their first changes
    undo_log changes;
    writers known;

    void touched(object& o) override { take_in_turn(o); }
    void take_in_turn(object& o) override {
        if (!o.in_turn) changed.push_back(&o);
        o.in_turn = true;
    }
    bool may_begin_anew(object&) const override { return true; }
    void rights_changed(object&) override {}
    std::int64_t now_ms() const override { return time ? time->wall_now().count() : wall_ms; }
    std::int64_t lease_ms(std::uint32_t, std::uint64_t) const override { return never_ms; }
    void announced() override {}
    writers& table() override { return known; }
    void show_undeclared_ephemerals(object const&, boost::json::object&) const override {}

    /// From now on, changes can be undone.
    void begin_atomic() { undo_to_ = &changes; }
};

} // namespace dunlin
