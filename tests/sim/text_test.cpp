// Texts in a cluster: people type on several nodes, with partitions, restarts, watches, and states instead of entries.
#include "../crdt/sequence_rig.hpp"
#include "cluster_fixture.hpp"
#include <dunlin/crdt/text.hpp>

using namespace clusters;

namespace {
struct page {
    dunlin::text body;
    dunlin::map<std::string, dunlin::text> notes;
    dunlin::counter saves;
};
DUNLIN_OBJECT(page, body, notes, saves)

/// Changes the page at node i, and waits until that is saved.
template <class F> void edit(cluster& c, std::size_t i, F f) {
    c.run(i, [f](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<page> p = co_await n.open<page>("p");
        f(*p);
        auto r = n.seal();
        co_await r.saved();
    });
}
std::string read(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<std::string> {
        dunlin::ref<page> p = co_await n.open<page>("p");
        co_return p.json();
    });
}
std::string body(cluster& c, std::size_t i) {
    return c.run(i, [](dunlin::node& n) -> awaitable<std::string> {
        dunlin::ref<page> p = co_await n.open<page>("p");
        co_return p->body.str();
    });
}
} // namespace

TEST(texts, that_two_nodes_type_while_they_are_cut_off_stay_whole) {
    cluster c(2, seed(61));
    edit(c, 0, [](page& p) { p.body = "Shopping: ."; });
    ASSERT_SETTLES(c);
    c.partition({0}, {1});
    for (char letter : std::string("milk, "))
        edit(c, 0, [letter](page& p) { p.body.insert(p.body.size() - 1, {&letter, 1}); });
    for (char letter : std::string("eggs, "))
        edit(c, 1, [letter](page& p) { p.body.insert(p.body.size() - 1, {&letter, 1}); });
    edit(c, 1, [](page& p) { p.notes["x"] = "two pounds"; });
    c.heal();
    ASSERT_SETTLES(c);
    auto all = body(c, 0);
    EXPECT_TRUE(all == "Shopping: milk, eggs, ." || all == "Shopping: eggs, milk, .") << all;
    EXPECT_EQ(read(c, 0), read(c, 1));
    EXPECT_NE(read(c, 0).find(R"("notes":{"x":"two pounds"})"), std::string::npos) << read(c, 0);
}

TEST(texts, a_recorded_session_ends_as_it_did_at_every_node) {
    auto const session = sequence_rig::trace::read("sequential-friendsforever_flat.json.gz");
    if (!session) GTEST_SKIP() << "the recorded session is not in " << sequence_rig::material();
    cluster c(3, seed(66));
    constexpr std::size_t each = 2000; // edits per node; then that node is killed and the next one continues
    for (std::size_t from = 0, i = 0; from < session->all.size(); from += each, i = (i + 1) % c.size()) {
        c.run(i, [&](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<page> p = co_await n.open<page>("p");
            for (auto k = from; k < std::min(from + each, session->all.size()); ++k) {
                for (auto& patch : session->all[k].patches) p->body.replace(patch.at, patch.erased, patch.text);
                n.seal();
            }
        });
        ASSERT_SETTLES(c);
        c.kill(i);
        c.restart(i);
    }
    for (std::size_t i = 0; i < c.size(); ++i) EXPECT_TRUE(body(c, i) == session->end) << "node " << i;
}

TEST(texts, go_on_after_a_crash) {
    cluster c(2, seed(62));
    edit(c, 0, [](page& p) { p.body = "before"; });
    edit(c, 0, [](page& p) { p.body.replace(0, 2, "there"); });
    for (std::size_t i : {0u, 1u}) {
        ASSERT_SETTLES(c);
        c.crash(i);
        c.restart(i);
        EXPECT_EQ(body(c, i), i ? "therefore, 0" : "therefore");
        edit(c, i, [i](page& p) { p.body += ", " + std::to_string(i); });
    }
    ASSERT_SETTLES(c);
    EXPECT_EQ(body(c, 0), "therefore, 0, 1");
    EXPECT_EQ(body(c, 1), "therefore, 0, 1");
}

TEST(texts, reach_a_node_whose_entries_are_gone_as_a_state) {
    cluster c(2, seed(63), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); });
    edit(c, 0, [](page& p) { p.body = "A"; });
    edit(c, 1, [](page& p) { p.body += "B"; });
    ASSERT_SETTLES(c);
    edit(c, 1, [](page& p) { p.body += "C"; });
    ASSERT_SETTLES(c);
    c.partition({0}, {1});
    edit(c, 1, [](page& p) { p.body.insert(1, "<mine>"); }); // so each node has changes that the other lacks
    for (int k = 0; k < 20; ++k)
        edit(c, 0, [k](page& p) {
            p.body.insert(1, std::to_string(k % 10));
            if (k % 3 == 0) p.body.erase(0, 1);
        });
    fill_log(c, 0);
    ASSERT_GT(cut_entries(c, 0), 100u);
    c.heal();
    ASSERT_SETTLES(c);
    EXPECT_EQ(body(c, 0), body(c, 1));
    EXPECT_NE(body(c, 1).find("<mine>"), std::string::npos) << body(c, 1);
    edit(c, 0, [](page& p) { p.body += "."; });
    edit(c, 1, [](page& p) { p.body += "!"; });
    ASSERT_SETTLES(c);
    EXPECT_EQ(read(c, 0), read(c, 1));
}

TEST(texts, that_are_long_come_back_from_the_file) {
    cluster c(2, seed(65), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); });
    std::string words;
    for (int k = 0; k < 4000; ++k) words += std::to_string(k * k % 1000) + " words ";
    edit(c, 0, [&](page& p) { p.body = words; });
    ASSERT_SETTLES(c);
    c.partition({0}, {1});
    edit(c, 0, [](page& p) { p.body.erase(0, 2); });
    fill_log(c, 0);
    ASSERT_GT(cut_entries(c, 0), 100u);
    c.heal();
    ASSERT_SETTLES(c); // node 1 has got the state
    for (std::size_t i : {0u, 1u}) {
        c.crash(i);
        c.restart(i);
        EXPECT_TRUE(body(c, i) == words.substr(2)) << i;
    }
    edit(c, 1, [](page& p) { p.body.insert(0, "0 "); });
    ASSERT_SETTLES(c);
    EXPECT_TRUE(body(c, 0) == words);
}

TEST(texts, tell_an_editor_what_others_have_typed) {
    cluster c(2, seed(64));
    edit(c, 0, [](page& p) { p.body = "the cat"; });
    ASSERT_SETTLES(c);
    std::string shown; // the text that an editor at node 1 shows
    c.spawn(1, [&shown](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<page> p = co_await n.open<page>("p");
        auto changes = p.watch();
        dunlin::text::version seen;
        for (;;) {
            auto one = co_await changes.next();
            if (!one) break;
            for (auto& e : p->body.edits_since(seen)) shown.replace(e.at, e.erased, p->body.slice(e.at, e.inserted));
            seen = p->body.seen();
        }
    });
    c.advance(1s);
    edit(c, 0, [](page& p) { p.body.insert(0, "Look at "); });
    edit(c, 0, [](page& p) { p.body += "!"; });
    ASSERT_SETTLES(c);
    edit(c, 1, [](page& p) { p.body.replace(12, 3, "dog"); });
    ASSERT_SETTLES(c);
    c.advance(1s);
    EXPECT_EQ(shown, "Look at the dog!");
}
