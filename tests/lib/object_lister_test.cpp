// When a listing reads rows, and that it is answered exactly once.
#include "scattered_lamps.hpp"
#include <dunlin/lib/error.hpp>
#include <dunlin/lib/space/object_lister.hpp>

namespace dunlin {
namespace {

struct listed_objects : scattered_lamps<lister_host> {
    using errors = std::vector<boost::system::error_code>;
    object_lister lister{*this, file, cold, codec};
    boost::system::error_code broken;
    bool is_joining = false, wants_state = false;
    std::vector<std::function<void()>> waiting;
    errors answers;
    keys found, unknown;

    void end_running_turn() override {}
    boost::system::error_code rows_error() const override { return broken; }
    bool rebuilding() const override { return is_joining; }
    void when_rows_have_moved(std::function<void()> f) override { waiting.push_back(std::move(f)); }
    void make_room() override {}
    void now_unknown(object_type&, std::string const& key) override { unknown.push_back(key); }
    void want_state() override { wants_state = true; }

    void ask(object_lister& of) {
        of.list(&lamps, -1, 10, [this](auto ec, auto const& objects, auto, bool) {
            answers.push_back(ec);
            for (auto& o : objects) found.push_back(o->key);
        });
    }
    void end_join() {
        is_joining = false;
        for (auto& f : std::exchange(waiting, {})) f();
        file.run();
    }
};

TEST_F(listed_objects, come_at_once_if_there_is_no_file) {
    object_codec without_file{nullptr, types, table, owner};
    object_lister in_memory_only(*this, file, cold, without_file);
    add_resident("a");
    ask(in_memory_only);
    EXPECT_EQ(found, keys{"a"});
    EXPECT_TRUE(in_memory_only.stop().empty());
}

TEST_F(listed_objects, are_read_again_if_a_join_begins_while_their_rows_are_read) {
    add_row("a");
    ask(lister);
    is_joining = true;
    file.run();
    EXPECT_TRUE(answers.empty());
    add_row("b");
    end_join();
    EXPECT_EQ(answers, errors(1));
    EXPECT_EQ(found, by_hash({"a", "b"}));
}

TEST_F(listed_objects, are_answered_only_once) {
    is_joining = true;
    ask(lister);
    EXPECT_EQ(lister.stop().size(), 1u) << "the caller of stop() answers this one";
    ask(lister);
    broken = store_errc::reopen_needed;
    end_join();
    EXPECT_EQ(answers, errors{broken});
}

TEST_F(listed_objects, come_with_an_error_if_one_row_is_damaged) {
    add_row("a");
    add_row("b", row_presence::damaged);
    ask(lister);
    file.run();
    EXPECT_EQ(answers, errors{node_errc::object_unknown});
    EXPECT_EQ(found, keys{"a"});
    EXPECT_EQ(unknown, keys{"b"});
}

TEST_F(listed_objects, are_not_whole_for_a_peer_if_one_row_is_damaged) {
    add_row("a", row_presence::damaged);
    std::optional<bool> is_whole;
    lister.list_states(-1, 10, [&](state_page&& page) { is_whole = page.whole; });
    file.run();
    EXPECT_EQ(is_whole, false);
    EXPECT_TRUE(wants_state);
}

} // namespace
} // namespace dunlin
