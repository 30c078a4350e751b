// Compares lists with their specification in random histories, and tests each function of a list.
#include "list_plan.hpp"
#include "list_spec.hpp"
#include <dunlin/crdt/map.hpp>

namespace list_test {
using namespace list_plan;
using list_spec::operation;

// ---- random histories -----------------------------------------------------------------------------------------------

struct play_lists {
    list_spec::history h;

    void act(replica& r, doing& now, chance& c) {
        auto& p = r.get<plan>();
        std::size_t list = draw(c, 2);
        auto size = list ? p.tasks.size() : p.words.size();
        operation o{operation::insert, list};
        o.turn = now.turn;
        o.clock = now.clock;
        o.author = r.id_of(r.self());
        std::optional<std::size_t> to;
        auto items = h.shown(list, now.seen, now.turn);
        must(items.size() == size, "another size than the specification's");
        auto at = size ? draw(c, unsigned(size)) : 0;
        auto what = size ? draw(c, 11) : 0;
        if (what == 10) return end_some(r, now, std::move(o), items);
        if (size) o.elements = {items[at].element};
        if (what < 4) {
            to = draw(c, unsigned(size) + 1);
            o.value = list ? "" : draw(c, 4) ? pick(c, "a", "b", "c") : std::string(20, 'x');
            list ? void(p.tasks.insert(*to)) : p.words.insert(*to, o.value);
        } else if (what < 6) {
            to = draw(c, unsigned(size));
            if (*to == at) return;
            o.kind = operation::move;
            list ? p.tasks.move(at, *to) : p.words.move(at, *to);
        } else if (what < 8) {
            o.kind = list ? operation::add : operation::set;
            o.value = list ? "" : draw(c, 4) ? pick(c, "p", "q") : std::string(30, 'y');
            o.amount = draw(c, 6);
            if (!o.amount && list)
                p.tasks[at].ends(std::chrono::milliseconds(draw(c, 20)));
            else
                list ? void(p.tasks[at].votes += o.amount) : void(p.words[at] = o.value);
        } else {
            o.kind = operation::erase;
            auto count = 1 + draw(c, unsigned(std::min<std::size_t>(size - at, 3)));
            for (auto k = at + 1; k < at + count; ++k) o.elements.push_back(items[k].element);
            list ? p.tasks.erase(at, count) : p.words.erase(at, count);
        }
        static char const* const names[] = {"insert", "move", "set", "add", "erase"};
        now.told.push_back("  " + std::string(names[o.kind]) + " in list " + std::to_string(list) + " at " +
                           std::to_string(at) + " to " + std::to_string(to.value_or(0)) + " " + o.value);
        h.note(std::move(o), now.seen, to);
        now.count = h.all.size();
    }
    bool was_used(std::size_t element, unsigned turn) const {
        return std::any_of(h.all.begin(), h.all.end(), [&](auto& o) { return o.turn == turn && o.is_of(element); });
    }
    /// Advances the time and erases the expired tasks, except those that this turn has used.
    void end_some(replica& r, doing& now, operation o, std::vector<list_spec::history::item> const& items) {
        rig::object::wall_ms += 5;
        auto& tasks = std::as_const(r.get<plan>().tasks);
        if (o.list != 1) return;
        o.kind = operation::erase;
        o.elements.clear();
        for (std::size_t n = 0; n < items.size(); ++n)
            if (tasks[n].ends.is_over() && !was_used(items[n].element, now.turn))
                o.elements.push_back(items[n].element);
        auto erased = sweep(r).erased;
        must(erased == o.elements.size(), "a sweep erases something else than what has expired");
        if (!erased) return;
        now.told.push_back("  " + std::to_string(erased) + " tasks are erased after their deadlines");
        h.note(std::move(o), now.seen, {});
        now.count = h.all.size();
    }
    void erase(replica& r, doing& now) {
        for (std::size_t list : {0, 1}) {
            operation o{operation::erase, list};
            for (auto& i : h.shown(list, now.seen, now.turn)) o.elements.push_back(i.element);
            o.turn = now.turn;
            o.author = r.id_of(r.self());
            h.note(std::move(o), now.seen, {});
        }
        now.count = h.all.size();
        r.erase();
    }
    void compare(replica& r, moment const& seen) const {
        auto& p = r.get<plan>();
        std::string words, should;
        for (auto word : p.words) words += std::string(word) + " ";
        for (auto& i : h.shown(0, seen)) should += i.value + " ";
        must(words == should, "the words differ from the specification", words + "instead of " + should);
        std::string votes;
        should.clear();
        for (auto& t : std::as_const(p.tasks)) votes += std::to_string(t.votes.value()) + " ";
        for (auto& i : h.shown(1, seen)) should += std::to_string(i.sum) + " ";
        must(votes == should, "the tasks differ from the specification", votes + "instead of " + should);
    }
};

std::string play_seeds(unsigned first, unsigned count) {
    if (auto chosen = std::getenv("DUNLIN_SEED")) {
        first = unsigned(std::atoi(chosen));
        count = 1;
    }
    play_lists all;
    dunlin::sim::rig::subject s{types, [&](replica& r, doing& now, chance& c) { all.act(r, now, c); },
                                [&](replica& r, moment const& seen) { all.compare(r, seen); },
                                [&] {
                                    all = {};
                                    rig::object::wall_ms = 0;
                                },
                                [&](replica& r, doing& now) { all.erase(r, now); }};
    s.steps = 40;
    auto failed = dunlin::sim::rig::play(s, first, count);
    return failed ? (std::ostringstream() << *failed).str() : std::string();
}

TEST(list, is_what_its_specification_says_in_random_histories) { EXPECT_EQ(play_seeds(1, 250), ""); }
TEST(heavy_list, is_what_its_specification_says_in_random_histories) { EXPECT_EQ(play_seeds(1000, 3000), ""); }

// ---- one replica ----------------------------------------------------------------------------------------------------

TEST(list, detached_is_a_plain_list) {
    dunlin::list<std::string> l;
    for (auto word : {"b", "c", "d"}) l.push_back(word);
    l.insert(0, "a");
    l[1] = "a word that is too long to stand inline";
    EXPECT_EQ(l[1], "a word that is too long to stand inline");
    l[1] = l[0];
    l.move(3, 1);
    EXPECT_EQ(all_of(l), "a d a c ");
    l.erase(1, 2);
    EXPECT_EQ(all_of(l), "a c ");
    l.insert_all(1, std::vector<std::string>{"x", "y"});
    EXPECT_EQ(l.front(), "a");
    EXPECT_EQ(l.back(), "c");
    EXPECT_EQ(std::ranges::distance(l.last(3)), 3);
    EXPECT_EQ(*l.last(2).begin(), "y");
    EXPECT_EQ(l.range(1, 3).size(), 2u);
    dunlin::list<std::string> moved(std::move(l));
    EXPECT_EQ(all_of(moved), "a x y c ");
    moved.clear();
    EXPECT_TRUE(moved.empty());
}

TEST(list, of_other_values) {
    dunlin::list<int> numbers;
    numbers.insert_all(0, std::vector{3, 1, 2});
    std::vector<int> copy(numbers.begin(), numbers.end());
    EXPECT_EQ(copy, (std::vector{3, 1, 2}));
    numbers[0] = numbers[1] + 10;
    EXPECT_EQ(numbers[0].value(), 11);
    dunlin::list<bool> flags;
    flags.push_back(true);
    EXPECT_TRUE(flags[0]);
    dunlin::list<std::vector<std::string>> rows;
    rows.push_back({"a", "b"});
    EXPECT_EQ(rows[0].value().size(), 2u);
}

TEST(list, refuses_positions_that_are_not_there) {
    dunlin::list<std::string> l;
    l.push_back("a");
    dunlin::list<task> tasks;
    for (auto& wrong : std::vector<std::function<void()>>{
             [&] { l.insert(2, "x"); }, [&] { l.erase(1); }, [&] { l.erase(0, 2); }, [&] { l.move(0, 1); },
             [&] { l.move(1, 0); }, [&] { (void)l[1]; }, [&] { l.push_back(std::string((1 << 20) + 1, 'x')); },
             [&] { (void)l.range(1, 0); }, [&] { (void)l.cursor(2); }, [&] { (void)tasks.back(); }}) {
        try {
            wrong();
            ADD_FAILURE() << "nothing is thrown";
        } catch (boost::system::system_error const& e) { EXPECT_EQ(e.code(), dunlin::crdt_errc::out_of_bound); }
    }
    EXPECT_EQ(all_of(l), "a ");
}

TEST(list, has_fields_that_are_changed_in_place) {
    dunlin::list<task> l;
    l.push_back().title = "Milk";
    l.insert(0).title = "Bread";
    auto& milk = l[1];
    l.move(1, 0);
    milk.done = true;
    EXPECT_TRUE(l[0].done);
    for (auto& t : l) t.votes += 2;
    EXPECT_EQ(std::as_const(l)[1].votes, 2);
    dunlin::list<dunlin::counter> sums;
    sums.push_back() += 3;
    EXPECT_EQ(sums[0], 3);
    dunlin::map<std::string, dunlin::list<std::string>> lists;
    lists["a"].push_back("x");
    EXPECT_EQ(lists["a"].size(), 1u);
    EXPECT_EQ((*lists["a"])[0], "x");
}

// ---- several replicas -----------------------------------------------------------------------------------------------

TEST(list, keeps_one_copy_when_two_move_an_element) {
    for (bool by_states : {false, true}) {
        two t{"a", "b", "c", "d"};
        auto move = [](std::size_t to) {
            return [to](plan& p) {
                p.words.move(0, to);
                p.tasks.move(0, to);
            };
        };
        t.b.clock = 5; // b's move gets the later stamp, so it wins
        t.at_once(move(1), move(3), by_states);
        EXPECT_EQ(all_of(t.y.words), "b c d a ");
        EXPECT_EQ(t.titles(), "b c d a ");
        EXPECT_TRUE(t.a.turn([&] { t.x.words.erase(3); }));
        EXPECT_EQ(all_of(t.x.words), "b c d ");
    }
}

TEST(list, an_element_that_is_changed_or_moved_survives_an_erase) {
    for (bool by_states : {false, true}) {
        two t{"a", "b", "c"};
        t.at_once(
            [](plan& p) {
                p.words[0] = "new";
                p.words.move(2, 1);
                p.tasks[0].done = true;
                p.tasks.move(2, 1);
            },
            [](plan& p) {
                p.words.clear();
                p.tasks.clear();
            },
            by_states);
        EXPECT_EQ(all_of(t.y.words), "new c ");
        EXPECT_EQ(t.titles(), "a c ") << "with everything that is in it";
        EXPECT_TRUE(t.y.tasks[0].done);
        t.a.absorb(*t.b.turn([&] { t.y.tasks.clear(); }));
        EXPECT_TRUE(t.x.tasks.empty()) << "this erase has seen all changes";
    }
}

TEST(list, does_not_mix_what_two_insert_at_one_place) {
    for (bool by_states : {false, true}) {
        two t{"a", "z"};
        auto insert = [](std::string const& word) {
            return [word](plan& p) {
                for (int n : {1, 2, 3}) p.words.insert(std::size_t(n), word + std::to_string(n));
            };
        };
        t.at_once(insert("x"), insert("y"), by_states);
        auto all = all_of(t.y.words);
        EXPECT_TRUE(all == "a x1 x2 x3 y1 y2 y3 z " || all == "a y1 y2 y3 x1 x2 x3 z ") << all;
    }
}

TEST(list, one_of_two_writes_wins) {
    two t{"a"};
    t.b.clock = 5;
    t.at_once([](plan& p) { p.words[0] = "one"; }, [](plan& p) { p.words[0] = "two"; }, false);
    EXPECT_EQ(all_of(t.x.words), "two ");
    t.a.clock = 1;
    t.b.absorb(*t.a.turn([&] { t.x.words[0] = "three"; }));
    EXPECT_EQ(all_of(t.y.words), "three ") << "a write replaces what its node had seen, whatever the clocks say";
}

TEST(list, a_cursor_stays_with_its_element) {
    two t{"a", "b", "c"};
    auto b = t.y.words.cursor(1), end = t.y.words.cursor(3);
    t.b.absorb(*t.a.turn([&] { t.x.words.insert(0, "new"); }));
    EXPECT_EQ(t.y.words.position(b), 2u);
    t.b.absorb(*t.a.turn([&] { t.x.words.move(2, 0); }));
    EXPECT_EQ(t.y.words.position(b), 0u);
    t.b.absorb(*t.a.turn([&] { t.x.words.move(0, 2); }));
    t.b.absorb(*t.a.turn([&] { t.x.words.erase(2); }));
    EXPECT_EQ(t.y.words.position(b), 2u) << "where it was";
    EXPECT_EQ(t.y.words.position(end), 3u);
}

TEST(list, a_cursor_of_the_first_turn_stays_valid) {
    two t{"a"};
    t.y.words.push_back("b");
    auto const b = t.y.words.cursor(1);
    EXPECT_EQ(t.y.words.position(b), 1u);
    t.a.absorb(*t.b.seal());
    t.b.absorb(*t.a.turn([&] { t.x.words.insert(0, "new"); }));
    EXPECT_EQ(t.y.words.position(b), 2u);
    EXPECT_TRUE(b == t.y.words.cursor(2));
    EXPECT_FALSE(b == t.y.words.cursor(0));
}

TEST(list, a_cursor_of_a_first_turn_that_was_undone_finds_no_other_element) {
    two t{"a"};
    dunlin::list_cursor undone;
    EXPECT_FALSE(t.b.atomic([&] {
        t.y.words.push_back("undone");
        undone = t.y.words.cursor(1);
        return false;
    }));
    t.y.words.push_back("other");
    EXPECT_FALSE(t.y.words.position(undone));
    EXPECT_FALSE(undone == t.y.words.cursor(1));
}

TEST(list, tells_the_edits_since_a_version) {
    using edits = std::vector<dunlin::list<std::string>::edit>;
    two t{"a", "b", "c", "d", "e"};
    auto const shown = t.y.words.seen();
    EXPECT_EQ(t.y.words.edits_since({}), (edits{{0, 0, 5}}));
    t.b.absorb(*t.a.turn([&] {
        t.x.words.move(3, 0);
        t.x.words.erase(2);
        t.x.words[2] = "C";
        t.x.words.push_back("f");
    }));
    ASSERT_EQ(all_of(t.y.words), "d a C e f ");
    EXPECT_EQ(t.y.words.edits_since(shown), (edits{{0, 0, 1}, {2, 1, 0}, {3, 1, 0}, {4, 0, 1}}));
    EXPECT_EQ(t.y.words.edits_since(t.y.words.seen()), edits());
}

TEST(list, an_element_can_be_set_to_a_part_of_itself) {
    two t{"a value that is too long to stand in its unit"};
    t.b.absorb(*t.a.turn([&] { t.x.words.set(0, (*t.x.words.begin()).substr(2)); }));
    EXPECT_EQ(all_of(t.y.words), "value that is too long to stand in its unit ");
}

TEST(list, says_which_position_it_does_not_have) {
    dunlin::list<std::string> words;
    auto problem = [](auto use) -> std::string {
        try {
            use();
        } catch (boost::system::system_error const& e) { return e.what(); }
        return "";
    };
    EXPECT_NE(problem([&] { (void)words.back(); }).find("the list is empty"), std::string::npos);
    words.push_back("one");
    EXPECT_NE(problem([&] { words.erase(3); }).find("no position 3: its size is 1"), std::string::npos);
    EXPECT_EQ(words.size(), 1u);
}

} // namespace list_test
