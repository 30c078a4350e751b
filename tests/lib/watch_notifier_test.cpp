// When the watches of a space are notified of a change.
#include <dunlin/lib/sim/world.hpp>
#include <dunlin/lib/space/watch_notifier.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

TEST(watch_notifier, notifies_each_group_once) {
    sim::world world{1};
    object_type type;
    type.watches = new watch_group(world.make_process("one").get_executor(), usual_thresholds);
    change_record change;
    watch_notifier watches;
    watches.note(type, change, true);
    EXPECT_FALSE(type.watches->note(change, true)) << "it waits to be notified";
    watches.notify();
    EXPECT_TRUE(type.watches->note(change, true));
}

} // namespace
} // namespace dunlin
