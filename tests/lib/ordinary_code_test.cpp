// Ordinary C++ works, throws, or does not compile (docs/reference/types.md). ASan sees what the values cannot show.
#include "folder.hpp"
#include "lone_space.hpp"
#include "satchel.hpp"
#include <boost/asio/strand.hpp>
#include <gtest/gtest.h>
#include <ranges>

namespace satchels {
using namespace std::chrono_literals;
using dunlin::crdt_errc, dunlin::node_errc;

static_assert(std::ranges::forward_range<decltype(satchel::named)> &&
              std::ranges::forward_range<decltype(satchel::tags)>);
static_assert(std::ranges::forward_range<decltype(satchel::named)::ordered_view>);
static_assert(std::ranges::random_access_range<decltype(satchel::lines)> &&
              std::ranges::input_range<dunlin::text::piece_range>);

/// Each call moves on, and reads the loop's variable of the call before. It returns false at the end.
using waiting_loop = std::function<bool()>;

/// A loop meets each element once that has been there all the time, and none that is not there.
template <class Collection, class Range, class Key>
waiting_loop loop_by_key(Collection const& of, Range const& range, Key key) {
    std::set<std::string> due;
    for (auto const& one : range) due.emplace(key(one));
    if (due.empty()) return [] { return false; };
    auto it = range.begin();
    return [&of, key, due, it, end = range.end(), variable = std::make_shared<decltype(*it)>(*it),
            name = std::string(key(*it)), met = std::set<std::string>()]() mutable {
        EXPECT_EQ(key(*variable), name);
        EXPECT_TRUE(met.insert(name).second) << name;
        std::erase_if(due, [&](auto const& one) { return one == name || !of.contains(one); });
        if (++it == end) {
            EXPECT_EQ(due, std::set<std::string>());
            return false;
        }
        variable = std::make_shared<decltype(*it)>(*it);
        name = key(*variable);
        EXPECT_TRUE(of.contains(name));
        return true;
    };
}

/// A loop over a list or a text sees what was there at its beginning.
template <class Range> waiting_loop loop_by_position(Range const& range) {
    std::string rest;
    for (auto const one : range) rest += one;
    if (rest.empty()) return [] { return false; };
    return [rest, it = range.begin(), end = range.end(), variable = *range.begin()]() mutable {
        EXPECT_EQ(variable, rest.substr(0, variable.size()));
        rest.erase(0, variable.size());
        if (++it != end) variable = *it;
        EXPECT_EQ(it == end, rest.empty());
        return it != end;
    };
}

waiting_loop any_loop(satchel& s, std::uint64_t choice) {
    auto const pair_key = [](auto const& one) { return content_of(one.second), one.first; };
    switch (choice % 8) {
    case 0:
        return loop_by_key(s.tags, s.tags, std::identity());
    case 1:
        return loop_by_key(s.bans, s.bans, std::identity());
    case 2:
        return loop_by_key(s.named, s.named, pair_key);
    case 3:
        return loop_by_key(s.named, s.named.from("2"), pair_key);
    case 4:
        return loop_by_position(s.lines.last(choice % 61));
    case 5:
        return loop_by_position(s.story.pieces(s.story.size() / 3));
    case 6:
        return loop_by_position((*s.named[word_of(choice / 8 % 120)]).notes);
    default:
        return [it = s.stacked.begin(), end = s.stacked.end(), variable = static_cast<pouch*>(nullptr)]() mutable {
            if (variable) content_of(*variable);
            return it != end && (variable = &*it++);
        };
    }
}

TEST(ordinary_code, random_loops_and_snapshots_outlast_the_changes_of_two_nodes) {
    for (std::uint64_t seed = 0; seed < 3 && !HasFailure(); ++seed) {
        SCOPED_TRACE(seed);
        std::mt19937_64 dice(seed);
        lone::space here(1), there(2);
        dunlin::ref<satchel> const ours(here.body, &here.of<satchel>()), theirs(there.body, &there.of<satchel>());
        std::vector<waiting_loop> loops;
        std::array<std::pair<dunlin::ref<satchel>, std::string>, 3> snapshots;
        auto const go_on = [&] {
            std::erase_if(loops, [](auto& one) { return !one(); });
            if (dice() % 4 == 0) loops.push_back(any_loop(*ours, dice()));
        };
        for (int step = 0; step < 300 && !HasFailure(); ++step) {
            if (dice() % 8 == 0) {
                dunlin::space(here.body, {}).atomic([&] { return shake(*ours, dice), go_on(), false; });
                go_on();
            }
            shake(*ours, dice);
            go_on();
            auto const mine = here.seal();
            step&& dice() % 150 == 0 ? theirs.erase() : shake(*theirs, dice);
            auto const other = there.seal();
            ASSERT_TRUE(here.take(other) && there.take(mine));
            go_on();
            if (dice() % 8) continue;
            auto& [snapshot, content] = snapshots[dice() % 3];
            EXPECT_EQ(snapshot ? content_of(snapshot.snapshot()) : "", content);
            snapshot = ours.frozen();
            content = content_of(*ours);
            EXPECT_EQ(content_of(*snapshot), content);
            EXPECT_EQ(snapshot.json(), ours.json());
        }
        EXPECT_EQ(here.digest(), there.digest());
    }
}

struct ordinary_node : testing::Test {
    boost::asio::io_context io;
    dunlin::node node{io.get_executor(), dunlin::options().data(":memory:")};
    dunlin::ref<satchel> s = node.local<satchel>("a");
};

TEST_F(ordinary_node, snapshots_share_what_has_not_changed) {
    for (unsigned k = 0; k < 5000; ++k) s->named[word_of(k)]->coins += 1, s->tags.insert(word_of(k));
    s->story = "once";
    s->stacked.push_back().coins += 1;
    auto const before = s.frozen();
    s->named["7"]->coins += 1;
    s->tags.erase("7");
    auto const after = s.frozen();
    EXPECT_EQ(before->named["7"]->coins + 1, after->named["7"]->coins);
    EXPECT_EQ(after->named["nobody"]->coins, 0);
    EXPECT_TRUE(before->tags.contains("7") && !after->tags.contains("7"));
    EXPECT_EQ(before->named.find("9"), after->named.find("9"));
    EXPECT_TRUE((*before->tags.begin()).data() == (*after->tags.begin()).data());
    EXPECT_TRUE((*before->story.pieces().begin()).data() == (*after->story.pieces().begin()).data());
    EXPECT_EQ(&before->stacked[0], &after->stacked[0]);
    for (auto const& change : std::vector<std::function<void()>>{
             [&] { after->tags.erase("9"); }, [&] { after->tags.clear(); }, [&] { after->named.erase("9"); },
             [&] { after->named.clear(); }, [&] { after->named["9"]->coins += 1; },
             [&] { after->named["new"]->coins += 1; }, [&] { after->stacked[0].coins += 1; },
             [&] { after->story += "!"; }})
        EXPECT_EQ(error_from(change), node_errc::bad_call);
}

TEST_F(ordinary_node, a_loop_outlasts_its_temporary) {
    for (unsigned k = 0; k < 40; ++k) s->tags.insert(word_of(k)), s->lines.push_back(word_of(k));
    std::multiset<std::string> met;
    for (auto const tag : s.frozen()->tags) s->tags.erase(tag), s.frozen()->uses.value(), met.emplace(tag);
    for (auto const line : s.frozen()->lines) s->lines.set(39, "x"), s.frozen()->uses.value(), met.emplace(line);
    for (auto const tag : node.local<satchel>("nobody")->tags) met.emplace(tag);
    EXPECT_EQ(met.size(), 80U);
    EXPECT_EQ(met.count("39"), 2U);

    s->named["a"]->marks.insert("b");
    auto copy = std::make_unique<satchel>(s.snapshot());
    auto named = copy->named.begin();
    copy.reset();
    auto mark = (*named).second.marks.begin();
    named = {};
    EXPECT_EQ(*mark++, "b");
    EXPECT_TRUE(mark == s->tags.end());
}

TEST_F(ordinary_node, a_handle_knows_that_its_element_is_gone) {
    s->named["a"]->notes.push_back("b");
    auto const note = s->named["a"]->notes[0];
    auto const part = s->stacked.push_back().parts[1];
    s.erase();
    node.seal();
    EXPECT_EQ(error_from([&] { note = "c"; }), crdt_errc::out_of_bound);
    EXPECT_EQ(error_from([&] { part += 1; }), crdt_errc::out_of_bound);
    EXPECT_FALSE(part.exists());
}

TEST_F(ordinary_node, a_loop_that_asks_for_the_end_again_follows_its_list) {
    auto& all = s->lines;
    for (auto const* const one : {"a", "b", "c"}) all.push_back(one);
    std::string met;
    for (auto it = all.begin(); it != all.end();) {
        auto const one = *it;
        if (one == "a") all.push_back("d");
        one == "b" ? all.erase(std::size_t(it - all.begin())) : void(++it);
        met += one;
    }
    EXPECT_EQ(met, "abcd");
    EXPECT_EQ(all.size(), 3U);
}

struct eager {
    dunlin::counter level;
    eager() { level += 1; }
};
DUNLIN_OBJECT(eager, level)

TEST_F(ordinary_node, nothing_is_ignored) {
    s->tags.insert("a");
    EXPECT_EQ(error_from([&] { auto const taken = std::move(s->tags); }), crdt_errc::bad_operation);
    EXPECT_TRUE(s->tags.contains("a"));
    s->named["a"]->label = "first";
    std::swap(s->named["a"]->label, s->named["b"]->label);
    EXPECT_EQ(s.frozen()->named["b"]->label, "first");
    EXPECT_EQ(error_from([&] { node.declare<eager>(); }), crdt_errc::bad_struct);
    using day = std::chrono::sys_days;
    day const never = 9999y / 12 / 31;
    EXPECT_EQ(error_from([&] { dunlin::latest<std::optional<day>>() = never; }), crdt_errc::out_of_bound);
    EXPECT_EQ(error_from([&] { dunlin::set<day>().insert(never); }), crdt_errc::out_of_bound);
    EXPECT_EQ(error_from([&] { dunlin::map<day, dunlin::counter>()[never] += 1; }), crdt_errc::out_of_bound);
    EXPECT_EQ(error_from([&] { dunlin::list<std::chrono::hours>().push_back(3'000'000h); }), crdt_errc::out_of_bound);
}

TEST_F(ordinary_node, the_exception_of_a_handler_leaves_run) {
    int answered = 0;
    for (int k = 0; k < 3; ++k)
        node.open<satchel>("a", [&](auto, auto const&) {
            if (++answered == 1) throw std::logic_error("of the program");
        });
    EXPECT_THROW(io.run(), std::logic_error);
    io.run();
    EXPECT_EQ(answered, 3);
}

TEST(ordinary_code, a_ref_outlives_its_loop_and_the_node_says_what_it_has_not_saved) {
    dunlin::test::temporary_folder const folder;
    dunlin::ref<satchel> kept;
    testing::internal::CaptureStderr();
    {
        boost::asio::io_context io;
        dunlin::node const node{boost::asio::make_strand(io), dunlin::options().data(folder.file())};
        node.open<satchel>("a", [&](auto, auto const& found) { kept = found; });
        io.run();
        kept->uses += 3;
    }
    EXPECT_NE(testing::internal::GetCapturedStderr().find("without stop()"), std::string::npos);
    EXPECT_EQ(kept.frozen()->uses + kept.snapshot().uses + dunlin::ref(kept)->uses, 9);
    EXPECT_EQ(error_from([&] { kept->uses += 1; }), node_errc::stopped);
}

} // namespace satchels
