// A cluster with a node of the first release: texts and lists cannot be changed, as that node would refuse the entries.
#include "enemy.hpp"
#include "papers.hpp"

using namespace clusters;

namespace {
/// The error message of `change` at node i; empty if it works.
std::string refusal(cluster& c, std::size_t i, void (*change)(papers&)) {
    return c.run(i, [change](dunlin::node& n) -> awaitable<std::string> {
        dunlin::ref<papers> p = co_await n.open<papers>("desk");
        try {
            change(*p);
            n.seal();
        } catch (boost::system::system_error const& e) { co_return e.what(); }
        co_return "";
    });
}
void all_changes_give(cluster& c, std::size_t i, std::string const& part) {
    std::vector<void (*)(papers&)> const changes{
        [](papers& p) { p.note += "x"; },
        [](papers& p) { p.notes["a"]->insert(0, "x"); },
        [](papers& p) { p.stops.push_back("x"); },
        [](papers& p) { p.chapters.push_back().title = "x"; },
    };
    for (std::size_t k = 0; k < changes.size(); ++k) {
        auto said = refusal(c, i, changes[k]);
        EXPECT_TRUE(part.empty() ? said.empty() : said.find(part) != said.npos) << k << ": " << said;
    }
}

struct draft {
    dunlin::latest<std::string> title;
    dunlin::text body;
    dunlin::map<std::string, papers> parts;
    dunlin::expiry until;
};
DUNLIN_OBJECT_AS("older.draft", draft, title, body, parts, until)

struct section {
    dunlin::text body;
    dunlin::expiry until;
};
struct book {
    dunlin::map<std::string, section> sections;
};
DUNLIN_OBJECT(section, body, until)
DUNLIN_OBJECT_AS("older.book", book, sections)

struct ticket {
    dunlin::latest<std::string> owner;
    dunlin::expiry until;
};
DUNLIN_OBJECT_AS("older.ticket", ticket, owner, until)

std::string draft_after(cluster& c, std::size_t i, void (*change)(dunlin::ref<draft>&)) {
    return c.run(i, [change](dunlin::node& n) -> awaitable<std::string> {
        dunlin::ref<draft> d = co_await n.open<draft>("a");
        try {
            change(d);
        } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code(), dunlin::node_errc::older_member); }
        n.seal();
        co_return d.json();
    });
}
} // namespace

// An erase changes all fields of an object. The node refuses to change the text, so it must leave the other fields too.
TEST(older_member, leaves_nothing_half_erased) {
    cluster c(2, seed(832));
    auto const whole = draft_after(c, 0, [](dunlin::ref<draft>& d) {
        d->title = "Title";
        d->body = "Body";
        d->parts["one"]->note = "Text";
        d->parts["one"]->stops.push_back("Stop");
    });
    ASSERT_SETTLES(c);
    enemy old(c);
    old.kinds = 0;
    old.call(0);
    c.advance(1s);
    EXPECT_EQ(draft_after(c, 0, [](dunlin::ref<draft>& d) { d.erase(); }), whole);
    EXPECT_EQ(draft_after(c, 0, [](dunlin::ref<draft>& d) { d->parts.erase("one"); }), whole);
    EXPECT_EQ(draft_after(c, 0, [](dunlin::ref<draft>& d) { d->parts.clear(); }), whole);
}

TEST(older_member, does_not_keep_other_objects_from_their_end) {
    cluster c(1, seed(833)); // only one node, so no other node can erase the objects
    draft_after(c, 0, [](dunlin::ref<draft>& d) {
        d->body = "Body";
        d->until(10s);
    });
    c.run(0, [](dunlin::node& n) -> awaitable<void> {
        dunlin::ref<ticket> t = co_await n.open<ticket>("t");
        t->owner = "Ann";
        t->until(2h); // later than the other deadlines
        dunlin::ref<book> b = co_await n.open<book>("b");
        b->sections["one"]->body = "Body";
        b->sections["one"]->until(11s);
        co_await n.seal().saved();
    });
    enemy old(c);
    old.kinds = 0;
    old.call(0);
    c.advance(1s);
    auto const before = entries(c, 0);
    // The old node may have extended the deadlines, so the sweeper waits before it erases (expiry_sweeper::free_at).
    c.advance(5h);
    EXPECT_EQ(entries(c, 0), before + 1) << "not exactly the ticket is erased";
}

TEST(older_member, prevents_changes_of_texts_and_lists_and_is_named) {
    cluster c(2, seed(831));
    ASSERT_SETTLES(c);
    all_changes_give(c, 0, "");
    std::string id;
    {
        enemy old(c);
        old.kinds = 0;
        id = dunlin::to_hex(dunlin::view_of(old.own.node()));
        old.call(0);
        c.advance(1s);
        all_changes_give(c, 0, "dunlin.node.older_member: enemy");
        all_changes_give(c, 1, "dunlin.node.older_member: enemy");
        EXPECT_EQ(refusal(c, 0, [](papers& p) { p.chapters.clear(); }).find("older_member"), 12u);
    }
    c.advance(5s);
    // The old node has gone, but it may come back. So the changes are still refused.
    all_changes_give(c, 1, "dunlin.node.older_member: enemy");
    change(c, 1, "alice", [](player& p) { p.score += 1; });
    ASSERT_SETTLES(c);
    c.run(0, [id](dunlin::node& n) -> awaitable<void> { co_await n.remove(id); });
    c.advance(1s);
    all_changes_give(c, 0, "");
    all_changes_give(c, 1, "");
    ASSERT_SETTLES(c);
}

// The slow disks make the members read the parts of the roster at different times, while the guest is still linked.
TEST(older_member, is_not_seen_in_a_node_without_a_file_that_has_left) {
    for (std::uint64_t k = 0; k < 60; ++k) {
        cluster c(2, seed(42157) + k);
        auto guest = c.add([](std::size_t, dunlin::options& o) { o.data(":memory:"); });
        c.restart(guest);
        c.advance(5s);
        for (std::size_t i = 0; i < 2; ++i) c.disk(i).timing.sync_mean = 300ms;
        c.spawn(0, [](dunlin::node& n) -> awaitable<void> { // reads wait behind these saves
            dunlin::ref<player> p = co_await n.open<player>("alice");
            for (int saves = 0; saves < 20; ++saves) {
                p->score += 1;
                co_await n.seal().saved();
            }
        });
        c.restart(c.add([](std::size_t, dunlin::options& o) { o.data(":memory:"); })); // the roster is read again
        c.advance(k % 12 * 200ms);
        c.stop(guest);
        c.advance(20s);
        for (std::size_t i = 0; i < 2; ++i) EXPECT_EQ(refusal(c, i, [](papers& p) { p.note += "x"; }), "") << k;
    }
}
