// How an index follows the objects of a space, and when a query is answered.
#include "real_space.hpp"
#include <dunlin/crdt/counter.hpp>
#include <dunlin/crdt/indexed.hpp>
#include <dunlin/lib/space/features/indexes.hpp>
#include <gtest/gtest.h>

namespace indexes_tests {

using namespace dunlin;
using keys = std::vector<std::string>;

struct ranked_runner {
    indexed<counter> laps;
};
DUNLIN_OBJECT_AS("ranked runner", ranked_runner, laps)

struct kept_indexes : testing::Test {
    std::optional<keys> answer; // the keys in the answer to the last query
    boost::system::error_code error;
    index_page last;
    real::space s{{.file = true, .adjust = [](space_setup& setup) { setup.memory_bytes = 200'000; }}};
    real::space peer{{.node = 2}};
    indexes& all = s->features().indexes;
    field_index& by_laps = all.of(s.type<ranked_runner>(), {{laps()}});
    index_range const first_two{{}, {}, false, 0, 2};

    static indexed_field laps() {
        auto& member = struct_of<ranked_runner>().at_offset(0);
        return {0, member.number, member.type, [](void const* field, encoder& out) {
                    indexed<counter>::put_value(static_cast<indexed<counter> const*>(field)->value(), out);
                }};
    }
    static series run(real::space& at, std::string const& key, int laps) {
        auto made = at.change<ranked_runner>(key, [&](auto& runner) { runner.laps += laps; });
        at.settle();
        return made;
    }
    /// Queries the two runners with the fewest laps. With `since`, the answer comes only when the result differs.
    void ask(std::optional<index_page> const& since = {}) {
        answer.reset();
        all.read(by_laps, first_two, since, [this](boost::system::error_code ec, index_page page) {
            error = ec;
            last = page;
            answer.emplace();
            for (auto& row : page.rows) answer->push_back(row.key);
        });
        s.settle();
    }
};

TEST_F(kept_indexes, read_all_objects_once_and_again_when_they_are_outdated) {
    run(s, "ann", 3);
    run(s, "bob", 1);
    run(s, "cyd", 2);
    s.evict<ranked_runner>("cyd");
    ask();
    EXPECT_EQ(answer, (keys{"bob", "cyd"}));
    s.hold_disk(); // so the objects cannot be read again
    run(s, "bob", 9);
    ask();
    EXPECT_EQ(answer, (keys{"cyd", "ann"}));
    s.release_disk();
    run(peer, "dan", 1);
    s.take_state(peer);
    ASSERT_FALSE(s.find<ranked_runner>("dan"));
    ask();
    EXPECT_EQ(answer, (keys{"dan", "cyd"}));
}

TEST_F(kept_indexes, wake_a_watch_only_if_its_rows_have_changed) {
    for (auto key : {"ann", "bob", "cyd", "dan"}) run(s, key, 5);
    ask();
    ask(last);
    run(s, "dan", 1);
    EXPECT_FALSE(answer);
    run(s, "dan", -4);
    EXPECT_EQ(answer, (keys{"dan", "ann"}));
}

TEST_F(kept_indexes, answer_only_when_changed_cold_objects_are_loaded) {
    run(s, "ann", 1);
    run(s, "bob", 2);
    ask();
    s.evict<ranked_runner>("ann");
    s.hold_disk();
    auto const loads = s->context().counts.loads;
    ASSERT_TRUE(s.take(run(peer, "ann", 5)));
    ask();
    EXPECT_FALSE(answer);
    s.release_disk();
    EXPECT_EQ(answer, (keys{"bob", "ann"}));
    EXPECT_EQ(s->context().counts.loads, loads + 1);
}

TEST_F(kept_indexes, answer_from_the_file_and_free_their_rows_beyond_their_memory) {
    std::string const tail(400, 'x');
    for (int n = 0; n < 300; ++n)
        s.change<ranked_runner>(std::to_string(n) + tail, [&](auto& r) { r.laps += 300 - n; });
    ask();
    EXPECT_EQ(answer, (keys{"299" + tail, "298" + tail}));
    EXPECT_EQ(all.bytes(), 0u);
}

TEST_F(kept_indexes, answer_waiting_queries_at_a_stop) {
    run(s, "ann", 1);
    ask();
    ask(last);
    s->stop();
    s.settle();
    EXPECT_EQ(error, node_errc::stopped);
}

} // namespace indexes_tests
