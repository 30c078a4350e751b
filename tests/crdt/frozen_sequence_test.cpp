// Snapshots and unread states of texts and lists: they answer as a full copy does, but do not pay for the history.
#include "../heap_bytes.hpp"
#include "rig.hpp"
#include <dunlin/crdt/list.hpp>
#include <dunlin/crdt/type/copies.hpp>
#include <gtest/gtest.h>
#include <random>
#include <thread>

namespace frozen_sequence_test {
using namespace rig;
using namespace std::chrono_literals;
using dunlin::text;

struct card {
    text note;
    dunlin::counter votes;
    dunlin::expiry ends;
};
DUNLIN_OBJECT_AS("frozen_card", card, note, votes, ends)
struct board {
    text body;
    dunlin::list<std::string> words;
    dunlin::list<card> cards;
    dunlin::list<dunlin::map<int, dunlin::expiry>> rooms;
};
DUNLIN_OBJECT_AS("frozen_board", board, body, words, cards, rooms)

dunlin::refusing_owner refusing([] { throw std::logic_error("frozen"); });

/// A new field, which fill(address) has filled.
template <class T, class F> std::shared_ptr<T> made(F fill) {
    auto const one = dunlin::make_element(dunlin::ops_of<T>(), refusing);
    fill(one.get() + 1);
    return {one, reinterpret_cast<T*>(one.get() + 1)};
}
template <class T> std::shared_ptr<T> snapshot_of(T const& x) {
    return made<T>([&](void* to) { dunlin::ops_of<T>().freeze(&x, to, refusing); });
}
template <class T> std::shared_ptr<T> full_copy_of(T const& x) {
    return made<T>([&](void* to) { dunlin::copy_field(dunlin::ops_of<T>(), &x, to); });
}
template <class T> std::string bytes_of(T const& x) {
    dunlin::encoder state;
    dunlin::write_copy(dunlin::ops_of<T>(), &x, state);
    return state.take();
}
/// Decodes `from` into `to`, as a load from the file or the copy of a transaction does.
template <class T> void load(T const& from, void* to, std::uint32_t self = dunlin::writers::none) {
    dunlin::encoder state;
    auto const slots = dunlin::write_copy(dunlin::ops_of<T>(), &from, state);
    dunlin::decoder in(state.view());
    dunlin::state_reader l{in, slots, self};
    l.unread_bytes = 1;
    dunlin::ops_of<T>().decode(to, l);
    ASSERT_TRUE(in.finished());
}
template <class T> std::shared_ptr<T> loaded(T const& x) {
    return made<T>([&](void* to) { load(x, to); });
}
template <class T> std::string json_of(T const& x) { return dunlin::json_text(dunlin::ops_of<T>(), &x); }
template <class T> std::size_t heap_of(T const& x) { return dunlin::ops_of<T>().heap_bytes(&x); }

/// Cursors and versions from all times of a run.
struct places {
    std::vector<text::cursor> body;
    std::vector<dunlin::list_cursor> words, cards;
    text::version body_then, words_then;
};

std::string said(std::vector<text::edit> const& edits) {
    std::string all;
    for (auto const& e : edits)
        all += " " + std::to_string(e.at) + "-" + std::to_string(e.erased) + "+" + std::to_string(e.inserted);
    return all;
}
std::string answers(text const& x, places const& p) {
    auto all = json_of(x) + std::to_string(x.utf16_offset(x.size() / 2));
    for (auto const piece : x.pieces(x.size() / 3)) all += piece;
    for (auto c : p.body) all += " " + std::to_string(x.position(c)); // a copy, because a cursor remembers
    EXPECT_EQ(x.position(x.hold(x.size() / 2)), x.size() / 2);
    return all + said(x.edits_since(p.body_then));
}
template <class T>
std::string answers(dunlin::list<T> const& x, std::vector<dunlin::list_cursor> const& cursors, places const& p) {
    auto all = json_of(x);
    for (std::size_t k = 0; k < x.size(); ++k) all += " " + std::to_string(x.cursor(k).element().second);
    for (auto const& c : cursors) all += " " + std::to_string(x.position(c).value_or(9999));
    return all + said(x.edits_since(p.words_then));
}
std::string answers(board const& x, places const& p) {
    return answers(x.body, p) + answers(x.words, p.words, p) + answers(x.cards, p.cards, p);
}

struct frozen_sequence : testing::Test {
    replica a{writer(1), {&dunlin::struct_of<board>()}, 2}, b{writer(2), {&dunlin::struct_of<board>()}};
    board &x = a.get<board>(), &y = b.get<board>();
    std::mt19937 random{1};
    places held;

    void SetUp() override { TearDown(); }
    void TearDown() override { object::wall_ms = 0; }
    std::size_t below(std::size_t n) { return random() % n; }

    template <class List> void move_or_erase(List& list) {
        if (list.size() > 1 && below(2)) list.move(below(list.size()), below(list.size()));
        if (list.size() > below(40)) list.erase(below(list.size()));
    }
    void edit(board& on) {
        auto const at = below(on.body.size() + 1);
        auto const erased = below(std::min<std::size_t>(on.body.size() - at, below(50) ? 3 : 200) + 1);
        on.body.replace(at, erased, std::array{"", "a", "bc", "é😀d"}[below(4)]);
        for (auto k = below(4); k; --k) on.body.insert(on.body.size(), "t");
        if (below(2)) on.words.insert(below(on.words.size() + 1), std::string(below(30), char('a' + below(26))));
        if (!on.words.empty() && !below(4)) on.words.set(below(on.words.size()), std::to_string(below(99)));
        move_or_erase(on.words);
        if (below(2)) on.cards.insert(below(on.cards.size() + 1));
        if (!on.cards.empty()) on.cards[below(on.cards.size())].note.append("n");
        move_or_erase(on.cards);
    }
    /// Both replicas edit, undo, and exchange deltas or states.
    void play_round() {
        std::vector<entry> ours, theirs;
        for (auto k = below(4); k; --k)
            if (auto e = a.atomic([&] { return edit(x), below(5) != 0; })) ours.push_back(*e);
        for (auto k = below(3); k; --k)
            if (auto e = b.turn([&] { edit(y); })) theirs.push_back(*e);
        if (!below(3)) snapshot_of(x);
        if (!below(40)) a.join(b.save());
        for (auto const& e : theirs) a.absorb(e);
        for (auto const& e : ours) b.absorb(e);
        held.body.push_back(x.body.hold(below(x.body.size() + 1), text::keeps(below(2))));
        held.words.push_back(x.words.cursor(below(x.words.size() + 1)));
        held.cards.push_back(x.cards.cursor(below(x.cards.size() + 1)));
        if (!below(30)) held.body_then = x.body.seen(), held.words_then = x.words.seen();
    }
    /// One more edit for each field, which keeps its size.
    void renew() {
        a.turn([&] {
            x.body.replace(below(x.body.size()), 1, "y");
            x.words.move(below(20), below(20));
            x.words.insert(0, "word");
            x.words.erase(20);
            x.cards.insert(0).votes += 1;
            x.cards.erase(20);
        });
    }
    void grow_history(int edits) {
        a.turn([&] {
            if (x.body.empty()) x.body = std::string(200, 'x');
            while (x.words.size() < 20) x.words.push_back("word"), x.cards.push_back();
        });
        for (; edits; --edits) renew();
    }
};

TEST_F(frozen_sequence, answers_as_a_full_copy_does_whatever_happens_later) {
    std::vector<std::pair<std::shared_ptr<board>, std::shared_ptr<board>>> all;
    for (int round = 0; round < 1200; ++round) {
        play_round();
        if (round > 30 && below(25)) continue;
        auto const one = snapshot_of(x);
        if (!below(3)) bytes_of(*one);
        all.emplace_back(below(3) ? one : snapshot_of(*one), full_copy_of(x));
    }
    for (auto const& [one, copy] : all) {
        ASSERT_EQ(answers(*one, held), answers(*copy, held));
        ASSERT_EQ(bytes_of(one->body), bytes_of(copy->body));
        ASSERT_EQ(bytes_of(one->words), bytes_of(copy->words));
        ASSERT_EQ(bytes_of(one->cards), bytes_of(copy->cards));
    }
}

TEST_F(frozen_sequence, is_encoded_alike_whether_or_not_it_was_encoded_before) {
    for (int round = 0; round < 300; ++round) {
        play_round();
        ASSERT_EQ(json_of(*full_copy_of(x)), json_of(x)); // this numbers the writers differently
        if (!below(3)) continue;
        ASSERT_EQ(a.save().objects, b.save().objects) << round;
        ASSERT_EQ(a.save(), join_states(a.save(), b.save(), {&dunlin::struct_of<board>()})) << round;
    }
}

TEST_F(frozen_sequence, can_be_read_by_several_threads_while_the_object_changes) {
    for (int round = 0; round < 200; ++round) play_round();
    for (int round = 0; round < 5; ++round) {
        auto const then = held;
        auto const copy = full_copy_of(x);
        auto const expected = answers(*copy, then) + bytes_of(*copy);
        auto const first = snapshot_of(x), second = snapshot_of(x);
        std::vector<std::thread> readers;
        for (auto const& one : {first, first, second})
            readers.emplace_back([&, one] { EXPECT_EQ(answers(*one, then) + bytes_of(*one), expected); });
        for (int k = 0; k < 10; ++k) heap_of(x), play_round(), snapshot_of(x);
        for (auto& one : readers) one.join();
    }
}

TEST_F(frozen_sequence, needs_no_more_memory_after_a_long_history) {
    auto const cost = [&] {
        std::vector<std::shared_ptr<board>> all{snapshot_of(x)};
        auto const before = heap_bytes();
        for (int k = 0; k < 50; ++k) renew(), json_of(*all.emplace_back(snapshot_of(x)));
        return heap_bytes() - before;
    };
    grow_history(200);
    auto const young = cost();
    grow_history(8500); // the vectors of the history do not grow during the next edits
    EXPECT_LE(cost(), 2 * young);
}

TEST_F(frozen_sequence, counts_what_it_keeps_for_the_next_snapshot_and_the_next_state) {
    grow_history(2000);
    auto const plain = heap_of(x.body), cards = heap_of(x.cards);
    auto const state = bytes_of(x.body).size();
    EXPECT_GT(heap_of(x.body), plain + state / 2);
    snapshot_of(x);
    renew();
    EXPECT_GT(heap_of(x.body), plain + 2000 * 48);
    EXPECT_GT(heap_of(x.cards), cards + 2000 * 100);
}

TEST_F(frozen_sequence, leaves_the_markers_of_a_loaded_state_unread_until_they_are_needed) {
    for (int round = 0; round < 400; ++round) play_round();
    auto const body = loaded(x.body);
    auto const words = loaded(x.words);
    auto const body_before = snapshot_of(*body);
    auto const words_before = snapshot_of(*words);
    EXPECT_EQ(json_of(*body), json_of(x.body));
    EXPECT_EQ(words->size(), x.words.size());
    EXPECT_LT(heap_of(*body), heap_of(x.body) / 3);
    EXPECT_LT(heap_of(*words), heap_of(x.words) / 3);
    for (auto const& one : {body, body_before, snapshot_of(*body)})
        EXPECT_EQ(answers(*one, held) + bytes_of(*one), answers(x.body, held) + bytes_of(x.body));
    for (auto const& one : {words, words_before, snapshot_of(*words)})
        EXPECT_EQ(answers(*one, held.words, held) + bytes_of(*one),
                  answers(x.words, held.words, held) + bytes_of(x.words));
}

TEST_F(frozen_sequence, takes_changes_after_it_was_loaded) {
    grow_history(300);
    a.turn([&] { x.words.clear(); });
    replica twin{writer(1), {&dunlin::struct_of<board>()}, 2};
    auto& z = twin.get<board>();
    for (auto k = a.vector()[a.self()]; k; --k) twin.turn([&] { z.cards.push_back(); }); // the same entry number
    load(x.body, &z.body, a.self());
    load(x.words, &z.words, a.self());
    EXPECT_TRUE(z.words.empty());
    auto const before = x.body.str();
    auto const loop = z.body.pieces();
    auto const piece = *loop.begin();
    for (auto* const one : {&x, &z}) one->body.insert(5, (*one->body.pieces().begin()).substr(0, 2));
    for (auto* const one : {&x, &z}) one->words.push_back("next");
    EXPECT_EQ(piece, before);
    EXPECT_EQ(z.body, x.body);
    EXPECT_EQ(twin.seal()->deltas, a.seal()->deltas);
}

TEST_F(frozen_sequence, shares_elements_that_expire_until_the_next_deadline) {
    a.turn([&] { x.cards.push_back().ends(10s), x.cards.push_back().ends(20s); });
    auto const first = snapshot_of(x);
    object::wall_ms = 9'999;
    auto const second = snapshot_of(x);
    EXPECT_EQ(&first->cards[0], &second->cards[0]);
    EXPECT_EQ(second->cards[0].ends.left(), 1ms);
    EXPECT_THROW(second->cards[0].votes += 1, std::logic_error);
    EXPECT_THROW(second->cards.erase(0), std::logic_error);
    object::wall_ms = 10'000;
    auto const third = snapshot_of(x);
    EXPECT_TRUE(third->cards[0].ends.is_over());
    EXPECT_FALSE(first->cards[0].ends.is_over());
    object::wall_ms = 19'999;
    EXPECT_EQ(&snapshot_of(x)->cards[1], &third->cards[1]);
    object::wall_ms = 20'000;
    EXPECT_TRUE(snapshot_of(x)->cards[1].ends.is_over());
    object::wall_ms = 0; // the clock was set back
    EXPECT_FALSE(snapshot_of(x)->cards[0].ends.is_over());
}

TEST_F(frozen_sequence, shows_the_deadlines_inside_its_elements) {
    a.turn([&] { x.rooms.push_back()[1](10s); });
    auto const first = snapshot_of(x);
    object::wall_ms = 10'000;
    EXPECT_FALSE(snapshot_of(x)->rooms[0].contains(1));
    EXPECT_TRUE(first->rooms[0].contains(1));
}

} // namespace frozen_sequence_test
