// After a purge, no file of a member has the bytes of what was erased before it (docs/operating/cluster.md).
#include "decision_fixture.hpp"
#include "menu.hpp"

namespace purging {
namespace {

using namespace decided;
using sentences = std::vector<std::string>;

struct notebook {
    dunlin::text words;
    dunlin::list<std::string> lines;
    dunlin::map<std::string, dunlin::text> chapters;
};
DUNLIN_OBJECT(notebook, words, lines, chapters)

struct drive_file {
    dunlin::latest<std::string> name;
    dunlin::counter reads;
};
DUNLIN_OBJECT(drive_file, name, reads)
struct drive {
    dunlin::tree<drive_file> files;
};
DUNLIN_OBJECT(drive, files)

struct lounge {
    dunlin::map<std::string, dunlin::expiry> here;
};
DUNLIN_OBJECT(lounge, here)

bool has_bytes(cluster& c, std::size_t i, std::string const& bytes) {
    auto const disk = c.disk(i).contents();
    return std::ranges::any_of(disk.files, [&](auto const& f) { return f.second.find(bytes) != std::string::npos; });
}
void expect_gone(cluster& c, std::string const& bytes) {
    for (std::size_t i = 0; i < c.size(); ++i) EXPECT_FALSE(has_bytes(c, i, bytes)) << bytes << " at node " << i;
}
std::pair<error_code, sentences> purge(cluster& c, std::size_t i, nanoseconds deadline = 5min) {
    return call<sentences>(c, i, [&](dunlin::node& n, auto done) { n.purge(deadline, done); });
}

void write_secrets(cluster& c, std::size_t i) {
    change(c, i, "secret key", [](player& p) { p.name = "secret of an erased object", p.score += 1; });
    change(c, i, "ada", [](player& p) {
        p.name = "secret value";
        p.friends.insert("secret element");
        p.bag["secret map key"] += 1;
        p.score += 5;
    });
    c.advance(1s);
}
void erase_secrets(cluster& c, std::size_t i) {
    erase(c, i, "secret key");
    change(c, i, "ada", [](player& p) {
        p.name = "Ada";
        p.friends.erase("secret element");
        p.bag.erase("secret map key");
    });
}

TEST(purge, removes_erased_objects_elements_and_overwritten_values) {
    for (std::size_t const nodes : {1, 3}) {
        cluster c(nodes, seed(nodes), nodes == 1 ? make_lone : cluster::adjuster());
        write_secrets(c, 0);
        erase_secrets(c, nodes - 1);
        c.advance(15s);
        for (std::size_t i = 0; i < nodes; ++i) EXPECT_TRUE(has_bytes(c, i, "secret value"));
        EXPECT_EQ(value_of(purge(c, 0)), sentences());
        expect_gone(c, "secret");
        for (std::size_t i = 0; i < nodes; ++i) c.crash(i);
        expect_gone(c, "secret");
        for (std::size_t i = 0; i < nodes; ++i) c.restart(i);
        for (std::size_t i = 0; i < nodes; ++i) EXPECT_EQ(score(c, i, "ada"), 5);
    }
}

TEST(purge, removes_the_keys_of_counters_that_ended_runs_have_changed) {
    for (std::size_t const nodes : {1, 3}) {
        cluster c(nodes, seed(nodes), nodes == 1 ? make_lone : cluster::adjuster());
        for (std::size_t i = 0; i < nodes; ++i) write_secrets(c, i), c.stop(i), c.restart(i);
        c.advance(5s);
        erase_secrets(c, 0);
        EXPECT_EQ(value_of(purge(c, 0)), sentences());
        expect_gone(c, "secret");
        EXPECT_EQ(score(c, nodes - 1, "ada"), 5 * long(nodes));
    }
}

/// No other node can see that this run has ended, until its node writes again.
TEST(purge, removes_them_also_if_their_node_has_not_written_since_its_restart) {
    for (std::size_t writer = 0; writer < 3; ++writer) {
        cluster c(3, seed(12));
        write_secrets(c, writer);
        c.stop(writer);
        c.restart(writer);
        c.advance(5s);
        erase_secrets(c, (writer + 1) % 3);
        EXPECT_EQ(value_of(purge(c, 0)), sentences()) << writer;
        expect_gone(c, "secret");
    }
}

TEST(purge, says_that_keys_stay_for_a_node_that_is_cut_off) {
    cluster c(2, seed(9), [](std::size_t i, dunlin::options& o) { i ? void(o.data(":memory:")) : void(); });
    change(c, 1, "ada", [](player& p) { p.bag["secret"] += 1, p.score += 1; });
    c.advance(2s);
    c.partition({0}, {1});
    change(c, 0, "ada", [](player& p) { p.bag.erase("secret"); });
    auto const remains = value_of(purge(c, 0, 9min));
    ASSERT_EQ(remains.size(), 1u);
    EXPECT_NE(remains[0].find("are not freed yet"), std::string::npos) << remains[0];
    c.heal();
    c.advance(1min);
    EXPECT_EQ(value_of(purge(c, 0)), sentences());
    expect_gone(c, "secret");
}

TEST(purge, removes_erased_text_and_names_what_stays) {
    cluster c(2, seed(4));
    auto const edit = [&](auto f) {
        c.run(0, [&](dunlin::node& n) -> awaitable<void> {
            dunlin::ref<notebook> book = co_await n.open<notebook>("diary");
            f(*book);
        });
        c.advance(1s);
    };
    edit([](notebook& b) { b.words.insert(0, "a secret word"), b.lines.push_back("secret line"); });
    edit([](notebook& b) { b.words.erase(2, 7), b.lines.clear(), b.chapters["one"].insert(0, "x"); });
    auto const remains = value_of(purge(c, 1));
    expect_gone(c, "secret");
    ASSERT_EQ(remains.size(), 2u) << "one for each member";
    EXPECT_NE(remains[0].find("'notebook.chapters' keeps the keys"), std::string::npos) << remains[0];
}

void edit_drive(cluster& c, std::size_t i, std::function<void(decltype(drive::files)&)> const& f) {
    c.run(i, [&](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<drive> const d = co_await n.open<drive>("ours");
        f(d->files);
    });
    c.advance(1s);
}

TEST(purge, frees_the_erased_items_of_a_tree_but_not_one_that_was_moved_out) {
    for (bool const is_restarted : {false, true}) { // the nodes then do not know the struct
        cluster c(2, seed(13));
        edit_drive(c, 0, [](auto& t) {
            t.add("secret folder")->name = "secret name";
            t.add("secret file", "secret folder")->reads += 1;
            t.add("rescued", "secret folder")->name = "kept";
        });
        c.partition({0}, {1});
        edit_drive(c, 0, [](auto& t) { t.erase("secret folder"); });
        edit_drive(c, 1, [](auto& t) { t.move("rescued", ""); });
        EXPECT_EQ(purge(c, 0, 1min).first, node_errc::purge_failed);
        c.heal();
        for (std::size_t i = 0; i < 2 && is_restarted; ++i) c.stop(i), c.restart(i);
        c.advance(30s);
        EXPECT_EQ(value_of(purge(c, 0)), sentences());
        expect_gone(c, "secret");
        edit_drive(c, 1, [](auto& t) { EXPECT_EQ(t["rescued"]->name, "kept"); });
    }
}

TEST(purge, names_expired_elements_until_they_are_erased) {
    cluster c(2, seed(10));
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<lounge> l = co_await n.open<lounge>("lobby");
        l->here["secret"](500ms);
        l->here["ada"](24h);
    });
    c.advance(1s);
    auto const remains = value_of(purge(c, 0));
    ASSERT_TRUE(has_bytes(c, 0, "secret"));
    EXPECT_EQ(remains.size(), 2u);
    c.advance(1h);
    EXPECT_EQ(value_of(purge(c, 0)), sentences());
    expect_gone(c, "secret");
}

TEST(purge, needs_few_commits_for_the_objects_in_a_replayed_log) {
    cluster c(1, seed(11), make_lone);
    for (int k = 0; k < 5000; ++k)
        change(
            c, 0, key_of(k), [](player& p) { p.score += 1; }, k == 4999);
    c.kill(0);
    auto const before = c.disk(0).counts.syncs;
    c.restart(0);
    EXPECT_EQ(value_of(purge(c, 0)), sentences());
    EXPECT_LT(c.disk(0).counts.syncs - before, 500u);
}

TEST(purge, removes_finished_jobs) {
    voting_cluster c(3, seed(5));
    int runs = 0;
    c.node(1).queue("mails").work([&](dunlin::queued_job) -> awaitable<void> { co_return void(++runs); });
    c.run(0,
          [](dunlin::node& n) -> awaitable<void> { co_return void(n.queue("mails").push("to secret@example.org")); });
    c.advance(10s);
    ASSERT_EQ(runs, 1);
    EXPECT_TRUE(has_bytes(c, 2, "secret@"));
    EXPECT_EQ(value_of(purge(c, 2)), sentences());
    expect_gone(c, "secret@");
}

TEST(purge, names_an_absent_member_and_goes_on_when_it_returns) {
    cluster c(3, seed(6));
    write_secrets(c, 0);
    c.stop(2);
    erase_secrets(c, 0);
    auto const late = purge(c, 0, 1min).first;
    EXPECT_EQ(late, node_errc::purge_failed);
    EXPECT_SAYS(late, "'n2' at n2:1 is not linked");
    c.restart(2);
    c.advance(2min);
    expect_gone(c, "secret");
}

TEST(purge, is_refused_by_a_node_without_a_file) {
    cluster c(2, seed(7), [](std::size_t i, dunlin::options& o) { i ? void(o.data(":memory:")) : void(); });
    c.advance(2s);
    EXPECT_SAYS(purge(c, 1).first, "no data file");
    EXPECT_EQ(value_of(purge(c, 0)), sentences());
}

TEST(purge, waits_for_a_full_disk_and_says_so) {
    cluster c(2, seed(8));
    write_secrets(c, 0);
    for (int k = 0; k < 300; ++k) change(c, 0, key_of(k), [](player& p) { p.name = std::string(1000, 'n'); });
    erase_secrets(c, 0);
    c.advance(1s);
    c.disk(1).set_room(c.disk(1).used_bytes() / 4);
    auto const late = purge(c, 0, 1min).first;
    EXPECT_EQ(late, node_errc::purge_failed);
    EXPECT_SAYS(late, "'n1'");
    c.disk(1).set_room(UINT64_MAX);
    EXPECT_EQ(value_of(purge(c, 0)), sentences());
    expect_gone(c, "secret");
}

/// While the purge runs, nodes write, and two of them lose power.
void purge_with_crashes(std::uint64_t of_seed) {
    SCOPED_TRACE(of_seed);
    dunlin::sim::generator draw(of_seed, "purge");
    cluster c(
        3, of_seed, [](std::size_t, dunlin::options& o) { o.memory(256 << 10); }, false);
    c.set_thresholds(draw_thresholds(draw));
    for (std::size_t i = 0; i < 3; ++i) c.restart(i);
    c.advance(2s);
    long added = 0;
    auto const add = [&] {
        change(
            c, draw.below(3), "total", [](player& p) { p.score += 1; }, true),
            ++added;
    };
    write_secrets(c, draw.below(3));
    for (auto k = draw.below(200); k--;)
        change(c, draw.below(3), key_of(int(k)), [](player& p) { p.name = std::string(2000, 'n'); });
    if (draw.happens(0.5)) c.stop(1), c.restart(1);
    c.advance(2s);
    erase_secrets(c, 0);
    std::optional<std::pair<error_code, sentences>> result;
    c.node(0).purge(10min, [&](error_code ec, sentences remains) { result.emplace(ec, std::move(remains)); });
    for (auto crashes = draw.below(4); crashes-- && !result;) {
        c.advance(std::chrono::milliseconds(draw.below(500)));
        add();
        std::size_t const victim = 1 + draw.below(2);
        c.crash(victim);
        c.restart(victim);
    }
    ASSERT_TRUE(c.time().run_until([&] { return result.has_value(); }, 11min));
    EXPECT_EQ(value_of(*result), sentences());
    expect_gone(c, "secret");
    add();
    c.restart(c.add());
    ASSERT_SETTLES(c);
    EXPECT_EQ(score(c, 3, "total"), added);
    EXPECT_EQ(score(c, 3, "ada"), 5);
    expect_gone(c, "secret");
}

TEST(purge, survives_crashes_and_loses_nothing_else) {
    for (std::uint64_t s = seed(1), end = s + 12; s < end; ++s) purge_with_crashes(s);
    purge_with_crashes(141); // an object loses its marks between the two walks of a collection
}

TEST(heavy_purge, survives_crashes_and_loses_nothing_else) {
    for (std::uint64_t s = seed(100), end = s + 200; s < end; ++s) purge_with_crashes(s);
}

} // namespace
} // namespace purging
