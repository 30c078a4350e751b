// Closed runs: no list of heads contains them any more, and all their entries count as seen.
#include <dunlin/net/gossip/heads.hpp>
#include <gtest/gtest.h>

namespace dunlin {
namespace {

using std::chrono::milliseconds;

writer_id run_of(std::uint8_t node, std::uint32_t run) {
    writer_id w;
    w.node.fill(node);
    w.run = run;
    return w;
}

struct known_space {
    writers table;
    heads known{table};

    void add(writer_id const& w, std::uint64_t n, id_vector const& depends = {}) {
        head h{n, n, hash128(std::string(1, char(w.run))), {}};
        for (auto& d : depends) h.dependencies.raise(table.intern(d.writer), d.number);
        known.adopt(table.intern(w), h);
    }
    void close(id_vector runs) {
        auto then = known.closed();
        then.close(std::move(runs), milliseconds(1000));
        known.adopt(then);
    }
    std::string bytes() const {
        encoder out;
        known.write_whole(out);
        return out.take();
    }
};

/// The next entry of writer `w` after those that `x` knows, with the given dependencies.
struct next_entry {
    std::string bytes;
    entry_body body;
    entry e;

    next_entry(known_space& x, writer_id const& w, id_vector const& depends) {
        entry_builder builder;
        builder.begin(x.table.intern(w));
        builder.delta().raw("delta");
        for (auto& d : depends) EXPECT_TRUE(builder.depend(x.table.intern(d.writer), d.number, x.table));
        encoder out;
        builder.finish(1, out);
        bytes = out.take();
        EXPECT_TRUE(body.read(bytes));
        auto& before = x.known.of(w);
        e = {w, before.number + 1, before.stamp + 1, bytes};
    }
};

TEST(closed_runs, are_those_up_to_the_latest_that_was_closed_of_their_node) {
    closed_runs c;
    EXPECT_FALSE(c.contains(run_of(1, 1)));
    c.close({{run_of(1, 3), 7}, {run_of(1, 5), 2}, {run_of(3, 1), 1}}, milliseconds(1));
    for (std::uint32_t run : {1u, 3u, 4u, 5u}) EXPECT_TRUE(c.contains(run_of(1, run))) << run;
    EXPECT_FALSE(c.contains(run_of(1, 6)));
    EXPECT_FALSE(c.contains(run_of(2, 1)));
    EXPECT_FALSE(c.is_retired(run_of(1, 3))) << "others may still name it";
    c.close({{run_of(2, 9), 1}}, milliseconds(2));
    EXPECT_TRUE(c.is_retired(run_of(1, 5)));
    EXPECT_FALSE(c.is_retired(run_of(1, 6)));
    EXPECT_TRUE(c.contains(run_of(2, 8)));
    EXPECT_TRUE(c.contains(run_of(3, 1)));
}

TEST(closed_runs, are_read_as_they_were_written) {
    closed_runs c, again;
    for (std::uint32_t k = 1; k < 20; ++k)
        c.close({{run_of(std::uint8_t(k % 5), k), k}, {run_of(9, k), 1}}, milliseconds(k));
    encoder out, other;
    c.write(out);
    decoder in(out.view());
    ASSERT_TRUE(again.read(in) && in.finished());
    again.write(other);
    EXPECT_EQ(out.view(), other.view());
    EXPECT_EQ(again.closing(), 19u);
    for (std::size_t n = 0; n < out.size(); ++n) {
        decoder cut(out.view().substr(0, n));
        EXPECT_FALSE(again.read(cut) && cut.finished()) << n;
    }
}

TEST(closed_runs, have_no_heads) {
    auto old = run_of(1, 1), now = run_of(1, 2), other = run_of(2, 1);
    known_space x;
    x.add(old, 7);
    x.add(now, 3, {{old, 7}, {other, 4}});
    x.add(other, 5, {{old, 6}});
    x.close({{old, 7}});
    EXPECT_EQ(x.known.of(old).number, 0u);
    EXPECT_EQ(x.known.of(now).dependencies.size(), 1u);
    EXPECT_EQ(x.known.of(other).dependencies.size(), 0u);
    EXPECT_TRUE(x.known.covers(old, 7));
    EXPECT_EQ(x.known.seen()[x.table.find(old)], dot::number_max);
}

TEST(closed_runs, count_as_seen_where_an_entry_or_a_list_names_them) {
    auto old = run_of(1, 1), other = run_of(2, 1);
    known_space ahead, behind;
    for (auto x : {&ahead, &behind}) {
        x->add(old, 7);
        x->add(other, 5);
    }
    next_entry e(behind, other, {{old, 7}}), late(behind, old, {});
    ahead.close({{old, 7}});
    EXPECT_EQ(ahead.known.check(e.e, e.body, ahead.known.of(other).prior()), verdict::connects);
    EXPECT_NE(ahead.known.advance(e.e, e.body), writers::none);
    EXPECT_EQ(ahead.known.of(other).dependencies.size(), 0u);
    EXPECT_EQ(ahead.known.check(late.e, late.body, 0), verdict::stale) << "it comes back";

    behind.known.advance(e.e, e.body);
    auto list = behind.bytes();
    decoder in(list);
    EXPECT_TRUE(ahead.known.read_whole(in));
    behind.close({{old, 7}});
    EXPECT_EQ(ahead.bytes(), behind.bytes());
    EXPECT_EQ(ahead.known.digest(), behind.known.digest());
}

// After a restart, a node has only the stored heads, which do not list the writers of closed runs. It meets these
// writers later, in objects and entries, and must still recognize them as closed.
TEST(closed_runs, are_known_from_a_list_before_anything_names_them) {
    auto old = run_of(1, 1), other = run_of(2, 1);
    known_space x, again;
    x.add(old, 7);
    x.add(other, 5);
    x.close({{old, 7}});
    auto list = x.bytes();
    decoder in(list);
    ASSERT_TRUE(again.known.read_whole(in));
    EXPECT_EQ(again.known.digest(), x.known.digest());
    next_entry e(again, other, {{old, 7}});
    EXPECT_EQ(again.known.check(e.e, e.body, again.known.of(other).prior()), verdict::connects);
    again.add(old, 9);
    EXPECT_EQ(again.known.of(old).number, 0u);
}

} // namespace
} // namespace dunlin
