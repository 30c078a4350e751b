// When the watches of a space are notified of a change.
#include "real_space.hpp"
#include <dunlin/crdt/counter.hpp>
#include <dunlin/lib/space/features/watch_notifier.hpp>
#include <gtest/gtest.h>

namespace watch_notifier_tests {

using namespace dunlin;

struct notified_bell {
    counter rings;
};
DUNLIN_OBJECT(notified_bell, rings)

TEST(watch_notifier, notifies_each_group_once) {
    /// watch_group::note() returns false while the group waits to be notified.
    struct probe final : space_observer {
        object_type* type = nullptr;
        int turns = 0;
        void turn_ended() override {
            ++turns;
            EXPECT_FALSE(type->watches->note({"a", 1, false, false, dot()}, true)) << "it waits to be notified";
        }
    };
    real::space s;
    auto& bell = s.get<notified_bell>("a");
    auto& bells = s.type<notified_bell>();
    int told = 0;
    object_watch watch(s.body, nullptr, &bells, object_watch::when::applied);
    for (int turn = 1; turn <= 2; ++turn) {
        watch.next([&](boost::system::error_code, std::optional<change_record> c) { told += c && c->key == "a"; });
        s.settle();
        auto in_turn = std::make_shared<probe>();
        in_turn->type = &bells;
        s->features().attach(in_turn);
        bell.rings += 1;
        s->seal();
        EXPECT_EQ(in_turn->turns, 1);
        in_turn.reset();
        EXPECT_EQ(told, turn - 1) << "not inside the seal";
        s.settle();
        EXPECT_EQ(told, turn);
    }
}

} // namespace watch_notifier_tests
