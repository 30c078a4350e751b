// When a listing reads rows, and that it is answered exactly once.
#include "stored_lamps.hpp"

namespace dunlin {
namespace {

struct listed_objects : stored_lamps {
    using errors = std::vector<boost::system::error_code>;
    errors answers;
    keys found;

    void ask(real::space& of) {
        of->lister().list(&of.type<stored_lamp>(), -1, 10, [this](auto ec, auto const& page, auto, bool) {
            answers.push_back(ec);
            for (auto& o : page) found.push_back(o->key);
        });
    }
    void end_join() {
        space.state().end_join();
        objects().resume();
        space.settle();
    }
};

TEST_F(listed_objects, come_at_once_if_there_is_no_file) {
    light(peer, "a");
    ask(peer);
    EXPECT_EQ(found, keys{"a"});
    peer->stop();
    peer.settle();
    EXPECT_EQ(answers, errors(1));
}

TEST_F(listed_objects, are_read_again_if_a_join_begins_while_their_rows_are_read) {
    add_row("a");
    ask(space);
    space.state().begin_join();
    space.settle();
    EXPECT_TRUE(answers.empty());
    write_row(name_of("b"), row("a").state);
    end_join();
    EXPECT_EQ(answers, errors(1));
    EXPECT_EQ(found, by_hash({"a", "b"}));
}

TEST_F(listed_objects, are_answered_only_once) {
    space.state().begin_join();
    ask(space);
    space->lister().stop();
    ask(space);
    space->file().fail(store_errc::reopen_needed);
    end_join();
    EXPECT_EQ(answers, (errors{node_errc::stopped, store_errc::reopen_needed}));
}

TEST_F(listed_objects, come_with_an_error_if_one_row_is_damaged) {
    add_row("a");
    add_row("b");
    damage("b");
    ask(space);
    space.settle();
    EXPECT_EQ(answers, errors{node_errc::object_unknown});
    EXPECT_EQ(found, keys{"a"});
    EXPECT_TRUE(cold().is_unknown({&lamps(), "b"}));
}

TEST_F(listed_objects, are_not_whole_for_a_peer_if_one_row_is_damaged) {
    add_row("a");
    damage("a");
    EXPECT_FALSE(wants_state());
    std::optional<bool> is_whole;
    space->lister().list_states(-1, 10, [&](state_page&& page) { is_whole = page.whole; });
    space.settle();
    EXPECT_EQ(is_whole, false);
    EXPECT_TRUE(wants_state());
}

} // namespace
} // namespace dunlin
