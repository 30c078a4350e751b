// Many writers, and hostile ones: how many writers an entry and the table of writers can hold, and what is refused.
#include "../heap_bytes.hpp"
#include "forged_entry.hpp"
#include "golden_space.hpp"
#include <dunlin/crdt/list.hpp>
#include <dunlin/lib/space/core/entries/entry_delta.hpp>

using namespace golden;

namespace {

writer_id stranger(std::uint32_t n) {
    writer_id w;
    w.node.fill(0xEE);
    w.run = n;
    w.nonce = ~n;
    return w;
}

using stranger_entry = forged::entry_of;

bool takes(golden_space& s, series const& one) {
    entry_body read;
    series_cursor c(one);
    if (!c.next() || !read.read(c.entry().body)) return false;
    return s.body->known().check(c.entry(), read, one.prior) == verdict::connects && s.body->absorb(c.entry(), read);
}

series inserting(std::uint32_t n) {
    encoder set;
    set.u(2);
    set.bytes(std::to_string(n));
    set.u(1);
    return stranger_entry(stranger(n)).says("golden.sets", "k", "names", "Ss", set.view()).made();
}

/// Returns the entries in the log of a space from this position on, one series per entry.
std::vector<series> log_from(golden_space& s, std::uint64_t position) {
    std::vector<series> all;
    for (; position < s.body->log().entries().next_position(); ++position) {
        auto& e = s.body->log().entries().at(position);
        auto& one = all.emplace_back();
        one.writer = s.body->table().id(e.at.slot());
        one.first = e.at.number();
        one.first_stamp = e.stamp;
        one.prior = e.prior;
        one.add(e.body);
    }
    return all;
}

constexpr std::uint32_t crowd = 10'000;

struct shared_lines {
    list<std::string> lines;
};
DUNLIN_OBJECT_AS("many_writers.lines", shared_lines, lines)

} // namespace

TEST(many_writers, are_all_named_as_dependencies_of_what_has_seen_them) {
    golden_space a(1), b(2);
    a.know_types();
    b.know_types();
    for (std::uint32_t n = 0; n < crowd; ++n) ASSERT_TRUE(takes(a, inserting(n)));
    auto before = a.body->log().entries().next_position();
    a.get<sums>().sum += 1;
    EXPECT_GT(a.body->seal(), 0u);
    auto said = log_from(a, before);
    std::size_t named = 0;
    for (auto& s : said) {
        entry_body read;
        series_cursor c(s);
        ASSERT_TRUE(c.next() && read.read(c.entry().body));
        named += read.dependencies.size();
        EXPECT_EQ(read.delta.empty(), &s != &said.back()) << "the effect comes after all of its causes";
    }
    EXPECT_EQ(named, crowd);
    // A node that lacks even one dependency does not see the change.
    for (std::uint32_t n = 0; n + 1 < crowd; ++n) ASSERT_TRUE(takes(b, inserting(n)));
    bool all = true;
    for (auto& s : said) all = all && takes(b, s);
    EXPECT_FALSE(all);
    EXPECT_EQ(b.get<sums>().sum, 0);
    ASSERT_TRUE(takes(b, inserting(crowd - 1)));
    for (auto& s : said)
        if (b.body->known().of(s.writer).number < s.first) { EXPECT_TRUE(takes(b, s)); }
    EXPECT_EQ(b.get<sums>().sum, 1);
    EXPECT_EQ(a.digest(), b.digest());
}

TEST(many_writers, do_not_make_a_turn_that_changes_nothing_an_entry) {
    golden_space a(1);
    a.know_types();
    a.get<sums>().sum += 1;
    a.seal(); // the schema has the type now
    for (std::uint32_t n = 0; n < crowd; ++n) ASSERT_TRUE(takes(a, inserting(n)));
    a.get<sums>().sum += 1;
    a.get<sums>().sum -= 1;
    auto before = a.body->log().entries().next_position();
    EXPECT_EQ(a.body->seal(), 0u);
    EXPECT_EQ(a.body->log().entries().next_position(), before);
}

TEST(many_writers, are_all_taken_away_by_one_clear) {
    for (bool atomic : {false, true}) {
        golden_space a(1), b(2);
        a.know_types();
        b.know_types();
        for (std::uint32_t n = 0; n < crowd; ++n) ASSERT_TRUE(takes(a, inserting(n)) && takes(b, inserting(n)));
        auto before = a.body->log().entries().next_position();
        if (atomic) a.body->turns().begin_atomic();
        a.get<sets>().names.clear();
        a.get<sets>().names.insert("after");
        atomic ? a.body->turns().commit_atomic() : a.body->seal();
        for (auto& s : log_from(a, before)) EXPECT_TRUE(takes(b, s)) << (b.alarms.empty() ? "" : b.alarms.back());
        EXPECT_EQ(b.get<sets>().names.size(), 1u);
        EXPECT_EQ(a.digest(), b.digest());
    }
}

TEST(heavy_many_writers, beyond_what_one_entry_can_name_are_taken_away_by_several) {
    for (bool whole_object : {false, true}) {
        golden_space a(1), b(2);
        a.know_types();
        b.know_types();
        for (std::uint32_t n = 0; n < 70'000; ++n) ASSERT_TRUE(takes(a, inserting(n)) && takes(b, inserting(n)));
        ASSERT_TRUE(takes(b, inserting(70'000)));
        auto before = a.body->log().entries().next_position();
        whole_object ? a.body->turns().erase(a.of<sets>()) : a.get<sets>().names.clear();
        a.get<sets>().names.insert("after");
        a.body->seal();
        for (auto& s : log_from(a, before)) ASSERT_TRUE(takes(b, s));
        ASSERT_TRUE(takes(a, inserting(70'000)));
        EXPECT_EQ(b.get<sets>().names.size(), 2u) << "the new element, and the one that was not seen";
        EXPECT_EQ(a.digest(), b.digest());
    }
}

TEST(heavy_many_writers, of_a_counter_are_all_cancelled_by_one_reset) {
    golden_space a(1), b(2);
    a.know_types();
    b.know_types();
    encoder one_more;
    one_more.u(3);
    one_more.i(1);
    for (std::uint32_t n = 0; n < 70'000; ++n) {
        auto adding = stranger_entry(stranger(n)).says("golden.sums", "k", "sum", "C", one_more.view()).made();
        ASSERT_TRUE(takes(a, adding) && takes(b, adding));
    }
    auto before = a.body->log().entries().next_position();
    a.get<sums>().sum.reset();
    a.get<sums>().sum += 5;
    a.body->seal();
    for (auto& s : log_from(a, before)) ASSERT_TRUE(takes(b, s));
    EXPECT_EQ(b.get<sums>().sum, 5);
    EXPECT_EQ(a.digest(), b.digest());
}

TEST(heavy_many_writers, of_the_elements_of_a_list_are_all_erased_by_one_clear) {
    constexpr std::uint32_t count = 70'000;
    golden_space a(1), b(2);
    for (auto s : {&a, &b}) (void)s->of<shared_lines>();
    a.get<shared_lines>().lines.insert_all(0, std::vector<std::string>(count));
    auto const inserted = a.seal();
    b.absorb(inserted);
    auto const number = a.body->known().of(inserted.writer).number;
    // Each writer sets one element. The delta is written by hand, in the grammar at the top of crdt/list.hpp.
    for (std::uint32_t n = 0; n < count; ++n) {
        stranger_entry e(stranger(n));
        e.depends(inserted.writer, number);
        encoder sets;
        for (std::uint64_t x : {std::uint64_t(4), std::uint64_t(e.index(inserted.writer) + 1), number}) sets.u(x);
        sets.i(n);
        sets.u(2); // the operation: set
        sets.u(1); // the version
        sets.i(0);
        sets.bytes("set");
        auto const made = e.says("many_writers.lines", "k", "lines", "Ls", sets.view()).made();
        ASSERT_TRUE(takes(a, made) && takes(b, made));
    }
    ASSERT_EQ(b.get<shared_lines>().lines.back(), "set");
    auto const before = a.body->log().entries().next_position();
    a.get<shared_lines>().lines.clear();
    a.body->seal();
    auto const entries = log_from(a, before);
    EXPECT_LT(entries.size(), 100u);
    for (auto& s : entries) ASSERT_TRUE(takes(b, s));
    EXPECT_TRUE(b.get<shared_lines>().lines.empty());
    EXPECT_EQ(a.digest(), b.digest());
}

TEST(many_writers, beyond_what_one_entry_can_name_make_an_atomic_refused_and_undone) {
    golden_space a(1);
    a.know_types();
    std::uint32_t n = 0;
    for (; n <= 1u << 15; ++n) ASSERT_TRUE(takes(a, inserting(n)));
    auto before = a.body->log().entries().next_position();
    a.body->turns().begin_atomic();
    a.get<sets>().names.clear();
    a.get<sums>().sum += 1;
    boost::system::error_code why;
    try {
        a.body->turns().commit_atomic();
    } catch (boost::system::system_error const& e) { why = e.code(); }
    EXPECT_EQ(why, make_error_code(node_errc::turn_too_large));
    EXPECT_EQ(a.get<sets>().names.size(), n);
    EXPECT_EQ(a.get<sums>().sum, 0);
    EXPECT_EQ(a.body->log().entries().next_position(), before);
}

// A space without a file frees an object that has become empty. If an entry had two deltas for one object, the first
// could empty it, and the second would use the freed object. So the space refuses such an entry.
TEST(hostile_entries, that_name_an_object_twice_are_refused_whole) {
    golden_space a(1), b(2);
    a.know_types();
    b.know_types();
    b.body->unpin(b.of<flags>());
    b.body->unpin(b.of<flags>()); // only the space holds the object now
    a.get<flags>().on = true;
    auto said = a.seal();
    ASSERT_TRUE(takes(b, said));
    stranger_entry twice(stranger(1));
    twice.depends(said.writer, said.first);
    encoder off;
    off.u(2);
    off.u(twice.index(said.writer));
    off.u(said.first); // the delta removes the change that set the flag, and writes nothing new
    for (int k = 0; k < 2; ++k) twice.says("golden.flags", "k", "on", "F", off.view());
    EXPECT_FALSE(takes(b, twice.made()));
    for (bool repeats : {true, false}) { // the same after many other objects
        stranger_entry many(stranger(repeats ? 1 : 2));
        many.depends(said.writer, said.first);
        ASSERT_EQ(many.index(said.writer), 1u);
        for (int k = 0; k < 20; ++k) many.says("golden.flags", std::to_string(k), "on", "F", off.view());
        if (repeats) many.says("golden.flags", "19", "on", "F", off.view());
        EXPECT_EQ(takes(b, many.made()), !repeats);
    }
    EXPECT_EQ(b.body->known().of(stranger(1)).number, 0u);
    EXPECT_EQ(a.digest(), b.digest());
    stranger_entry once(stranger(1));
    once.depends(said.writer, said.first);
    ASSERT_EQ(once.index(said.writer), 1u);
    EXPECT_TRUE(takes(b, once.says("golden.flags", "k", "on", "F", off.view()).made()));
    EXPECT_FALSE(b.get<flags>().on);
}

// Regression: a type name with a brace was not a valid kind, so it made a type without operations.
TEST(hostile_entries, may_call_an_object_anything_that_is_utf8) {
    golden_space b(2);
    std::uint32_t n = 1;
    for (std::string type : {"a}b", "}", "{", "{}", "a{b}", "M", "\xc3\xa9"}) {
        EXPECT_FALSE(takes(b, stranger_entry(stranger(n++)).says(type, "k", "on", "F", "\1").made()))
            << "without its line: " << type;
        EXPECT_TRUE(b.body->types().registry.kinds().add(type, "on", "F"));
        EXPECT_TRUE(takes(b, stranger_entry(stranger(n++)).says(type, "k", "on", "F", "\1").made())) << type;
    }
    golden_space c(3);
    for (std::string type : {"a}b", "}", "{", "{}", "a{b}", "M", "\xc3\xa9"})
        c.body->types().registry.kinds().add(type, "on", "F");
    EXPECT_TRUE(c.take_state(b));
    EXPECT_EQ(c.digest(), b.digest());
    EXPECT_FALSE(takes(b, stranger_entry(stranger(n++)).says("\xff", "k", "on", "F", "\1").made()));
}

TEST(hostile_entries, that_name_writers_whom_their_author_has_not_seen_are_refused) {
    golden_space a(1), b(2);
    a.know_types();
    b.know_types();
    a.get<sums>().sum += 1;
    auto said = a.seal();
    ASSERT_TRUE(takes(b, said));
    auto before = b.body->table().size();
    stranger_entry unseen(stranger(1));
    for (std::uint32_t n = 2; n < 60'000; ++n) unseen.index(stranger(n));
    EXPECT_FALSE(takes(b, unseen.made()));
    // This entry names a writer without depending on it. So b refuses it, although b itself knows that writer.
    stranger_entry known(stranger(1));
    known.index(said.writer);
    EXPECT_FALSE(takes(b, known.made()));
    EXPECT_EQ(b.body->table().size(), before);
    stranger_entry seen(stranger(1));
    seen.depends(said.writer, said.first);
    EXPECT_TRUE(takes(b, seen.made()));
    // This entry may name the writer without a dependency, because the previous entry, `seen`, has that dependency.
    stranger_entry later(stranger(1));
    later.index(said.writer);
    EXPECT_TRUE(takes(b, later.made(b.body->known().of(stranger(1)))));
}

/// Gives b an entry that changes `sums`, and returns the entry. b knows the type only from the schema.
series takes_sums(golden_space& b) {
    golden_space a(1);
    a.know_types();
    a.get<sums>().sum += 1;
    auto said = a.seal();
    EXPECT_TRUE(takes(b, said));
    return said;
}

// Lines of the schema must stay, because a node that restarts learns the types of other nodes from them.
TEST(hostile_entries, that_take_away_what_the_schema_says_are_refused) {
    golden_space b(2);
    auto said = takes_sums(b);
    encoder one_line, all_lines, everything;
    one_line.u(2);
    one_line.bytes(std::string("golden.sums\0sum\0C", 17));
    one_line.u(2);
    one_line.u(1);
    one_line.u(said.first);
    all_lines.u(1);
    all_lines.u(1);
    all_lines.u(1);
    all_lines.u(said.first);
    everything.u(1);
    everything.u(1);
    everything.u(1);
    everything.u(said.first);
    stranger_entry line(stranger(1)), lines(stranger(2)), object(stranger(3));
    for (auto e : {&line, &lines, &object}) e->depends(said.writer, said.first);
    EXPECT_FALSE(takes(b, line.says("dunlin.schema", "schema", "lines", "Ss", one_line.view()).made()));
    EXPECT_FALSE(takes(b, lines.says("dunlin.schema", "schema", "lines", "Ss", all_lines.view()).made()));
    EXPECT_FALSE(takes(b, object.names("dunlin.schema", "schema", everything.view()).made()));
}

TEST(hostile_entries, about_types_that_nobody_has_described_are_refused_and_leave_nothing_behind) {
    golden_space b(2);
    auto said = takes_sums(b);
    std::uint32_t run = 1;
    for (std::string type : {"nowhere", "a}b", "}", "{"}) {
        encoder gone; // a delta that erases everything seen, for an object of an unknown type
        gone.u(1);
        gone.u(1);
        gone.u(1);
        gone.u(said.first);
        stranger_entry e(stranger(run++));
        e.depends(said.writer, said.first);
        EXPECT_FALSE(takes(b, e.names(type, "k", gone.view()).made())) << type;
        EXPECT_FALSE(b.body->find_type(type)) << type;
    }
}

// Each entry has a new writer, and depends only on the previous writer. The memory that the space needs for an entry
// must grow with the entry's size, not with the number of earlier writers.
TEST(heavy_hostile_entries, cost_no_more_memory_than_they_are_long) {
    golden_space b(2);
    auto before = heap_bytes();
    std::size_t bytes = 0;
    constexpr std::uint32_t count = 60'000;
    for (std::uint32_t n = 1; n <= count; ++n) {
        stranger_entry e(stranger(n));
        if (n > 1) e.depends(stranger(n - 1), 1);
        auto s = e.made();
        bytes += s.size();
        ASSERT_TRUE(takes(b, s));
    }
    auto grown = std::size_t(heap_bytes() - before);
    EXPECT_LT(grown, 12 * bytes) << grown / count << " bytes a writer, for " << bytes / count << " on the wire";
}

// A member can fill the table of writers. Writers that are already known, and the node itself, can still write.
TEST(heavy_hostile_entries, that_fill_the_table_of_writers_stop_nobody_who_is_known_already) {
    golden_space a(1), b(2);
    a.know_types();
    b.know_types();
    a.get<sums>().sum += 1;
    ASSERT_TRUE(takes(b, a.seal()));
    for (std::uint32_t n = 1; takes(b, stranger_entry(stranger(n)).made()); ++n) {}
    EXPECT_EQ(b.body->table().size(), writers::foreign_max);
    EXPECT_FALSE(b.alarms.size()) << b.alarms.back();
    a.get<sums>().sum += 2;
    EXPECT_TRUE(takes(b, a.seal())) << "who is known is heard";
    b.get<sums>().sum += 4;
    b.get<sets>().names.insert("x");
    EXPECT_GT(b.body->seal(), 0u) << "and we write";
    EXPECT_EQ(b.get<sums>().sum, 7);
    encoder heads;
    b.body->known().write(heads);
    writers again;
    dunlin::heads read(again);
    decoder in(heads.view());
    EXPECT_TRUE(read.read(in)) << "and start again from the file";
    EXPECT_NE(again.intern(writer_of(9)), writers::none);
}
