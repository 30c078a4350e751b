#include "lone_object.hpp"
#include <dunlin/crdt/tree.hpp>
#include <dunlin/lib/sim/check_type.hpp>
#include <dunlin/lib/sim/random.hpp>

namespace tree_test {
namespace {
using keys = std::vector<std::string>;
using pages = dunlin::tree<dunlin::latest<std::int64_t>>;

constexpr auto npos = std::string::npos;

struct workspace {
    pages all;
};
DUNLIN_OBJECT(workspace, all)

/// The children of each item, on one machine.
struct plain_tree {
    std::map<std::string, keys> below{{"", {}}};

    plain_tree() = default;
    explicit plain_tree(pages const& of) {
        for (auto const& one : of.items()) put(one.key, one.parent, "");
    }
    bool operator==(plain_tree const&) const = default;

    bool is_within(std::string const& key, std::string const& top) const {
        return key == top || std::ranges::any_of(below.at(top), [&](auto const& one) { return is_within(key, one); });
    }
    void take_out(std::string const& key) {
        for (auto& [parent, children] : below) std::erase(children, key);
    }
    void put(std::string const& key, std::string const& parent, std::string const& before) {
        if (before == key) return;
        take_out(key);
        below[key];
        below[parent].insert(std::ranges::find(below[parent], before), key);
    }
    void erase(std::string const& key) {
        take_out(key);
        for (auto const& child : keys(below.at(key))) erase(child);
        below.erase(key);
    }
};

struct change {
    std::string key, parent;
    bool erases = false;
    bool was_plain = true; // it did at its own node what it does in a plain tree
};

/// With `may_erase`, keys are added again. Otherwise an item that is missing was lost.
std::optional<change> change_at_random(pages& t, dunlin::chance& c, bool may_erase) {
    plain_tree expected(t);
    auto const any_of = [&](keys all) { return all.emplace_back(), all[c.below(all.size())]; };
    change made{std::string(1, char('a' + c.below(6))), {}};
    keys shown;
    for (auto const& one : t.items()) shown.push_back(one.key);
    made.parent = any_of(shown);
    auto const before = any_of(expected.below.at(made.parent));
    if (!t.contains(made.key)) {
        made.was_plain = t.add(made.key, made.parent, before) == 0;
        t[made.key] = 7;
        expected.put(made.key, made.parent, before);
    } else if (may_erase && !c.below(5)) {
        made.erases = t.erase(made.key);
        expected.erase(made.key);
    } else if (!expected.is_within(made.parent, made.key)) {
        t.move(made.key, made.parent, before);
        expected.put(made.key, made.parent, before);
    } else {
        return std::nullopt;
    }
    made.was_plain = made.was_plain && plain_tree(t) == expected;
    return made;
}

std::string is_one_tree(pages const& t) {
    std::map<std::string, std::string> parents;
    for (auto const& one : t.items())
        if (!parents.emplace(one.key, one.parent).second) return one.key + " is listed twice";
    for (std::string const key : {"a", "b", "c", "d", "e", "f"}) {
        if (t.contains(key) != parents.contains(key)) return "contains() and items() differ about " + key;
        if (t.contains(key) && t.parent(key) != parents[key]) return "parent() and items() differ about " + key;
    }
    return "";
}

TEST(tree, keeps_the_laws_of_a_type) {
    auto const act = [](pages& t, dunlin::chance& c) { return change_at_random(t, c, true); };
    auto const is_plain = [](pages const&, dunlin::done<change> const& seen) {
        return std::ranges::all_of(seen.standing(), [](auto const& one) { return one->was_plain; });
    };
    EXPECT_TRUE(dunlin::check_type<pages>(act, is_one_tree, is_plain, dunlin::checks().seeds(1, 100).steps(100)));
}

struct site : rig::replica {
    explicit site(unsigned n) : replica(rig::writer(n), {&dunlin::struct_of<workspace>()}) {}
    pages& tree() { return get<workspace>().all; }
    template <class F> void edit(F f) {
        turn([&] { f(tree()); });
    }
    void meet(site& other) {
        join(other.save());
        other.join(save());
    }
};

TEST(tree, loses_no_item_by_concurrent_moves) {
    for (std::uint64_t seed = 1; seed <= 100; ++seed) {
        SCOPED_TRACE(seed);
        dunlin::sim::generator chance(seed, "tree");
        std::array<site, 3> sites{site(1), site(2), site(3)};
        std::map<std::string, std::set<std::string>> parents_ever;
        for (int step = 0; step < 80; ++step) {
            auto& one = sites.at(chance.below(3));
            auto const before = plain_tree(one.tree()).below;
            if (!chance.below(6)) one.join(sites.at(chance.below(3)).save());
            one.edit([&](pages& t) {
                auto const made = change_at_random(t, chance, false);
                if (made) parents_ever[made->key].insert(made->parent);
                EXPECT_TRUE(!made || made->was_plain);
            });
            ASSERT_EQ(is_one_tree(one.tree()), "");
            for (auto const& [key, children] : before) ASSERT_TRUE(key.empty() || one.tree().contains(key)) << key;
            for (auto const& item : one.tree().items()) ASSERT_TRUE(parents_ever[item.key].contains(item.parent));
        }
        for (auto const k : {1U, 2U, 1U}) sites[0].meet(sites.at(k));
        for (auto& one : sites) EXPECT_EQ(one.tree().items(), sites[0].tree().items());
        EXPECT_EQ(sites[0].tree().items().size(), parents_ever.size());
    }
}

// Both sites move one item, and erase others.
TEST(tree, keeps_an_item_if_one_of_its_moves_leads_to_a_parent_that_stays) {
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
        SCOPED_TRACE(seed);
        dunlin::sim::generator chance(seed, "tree");
        std::array<site, 2> sites{site(1), site(2)};
        for (int step = 0; step < 20; ++step) sites[0].edit([&](pages& t) { change_at_random(t, chance, false); });
        sites[0].meet(sites[1]);
        plain_tree const first(sites[0].tree());
        auto const items = sites[0].tree().items();
        auto const any = [&] { return items.at(chance.below(items.size())).key; };
        auto const item = any();
        keys targets, erased; // a target is that of the last move of a site
        for (auto& one : sites) {
            std::string target;
            for (auto moves = 1 + chance.below(3); moves--;) {
                target = any();
                if (first.is_within(target, item)) target.clear();
                one.edit([&](pages& t) { t.move(item, target); });
            }
            targets.push_back(target);
            auto const other = any();
            if (other != item) one.edit([&](pages& t) { t.erase(other), erased.push_back(other); });
        }
        sites[0].meet(sites[1]);
        auto const& merged = sites[0].tree();
        ASSERT_EQ(merged.items(), sites[1].tree().items());
        ASSERT_EQ(is_one_tree(merged), "");
        std::erase_if(targets, [&](auto const& target) {
            return std::ranges::any_of(erased, [&](auto const& top) { return first.is_within(target, top); });
        });
        ASSERT_EQ(merged.contains(item), !targets.empty()) << item;
        ASSERT_TRUE(targets.empty() || std::ranges::count(targets, merged.parent(item))) << item;
        for (int step = 0; step < 12; ++step) // no later add or erase lets the other move win
            sites[0].edit([&](pages& t) {
                auto const made = change_at_random(t, chance, true);
                EXPECT_TRUE(!made || made->was_plain);
            });
    }
}

class trees_at_two_sites : public testing::Test {
public:
    site a{1}, b{2};

    trees_at_two_sites() {
        a.edit([](pages& t) {
            for (auto const* const key : {"x", "y", "folder"}) t.add(key);
            t.add("page", "folder") = 1;
            t.add("note", "page") = 2;
            t.add("left", "folder") = 3;
        });
        a.meet(b);
    }
    pages& merged() {
        a.meet(b);
        EXPECT_EQ(a.tree().items(), b.tree().items());
        return a.tree();
    }
};

TEST_F(trees_at_two_sites, keep_one_of_two_crossed_moves) {
    a.edit([](pages& t) { t.move("x", "y"); });
    b.edit([](pages& t) { t.move("y", "x"); });
    auto const parents = merged().parent("x") + "," + merged().parent("y");
    EXPECT_TRUE(parents == "y," || parents == ",x") << parents;
}

TEST_F(trees_at_two_sites, keep_what_was_moved_out_of_an_erased_folder) {
    a.edit([](pages& t) { t.erase("folder"), t.erase("x"); });
    b.edit([](pages& t) { t.move("page", "y"), t.move("x", "y", "page"), t.add("late", "folder"); });
    EXPECT_EQ(merged().items(),
              (std::vector<dunlin::tree_item>{{"y", ""}, {"x", "y"}, {"page", "y"}, {"note", "page"}}));
    EXPECT_EQ(merged()["note"], 2);
}

TEST_F(trees_at_two_sites, keep_the_move_of_a_folder_and_one_into_it) {
    a.edit([](pages& t) { t.move("folder", "y"); });
    b.edit([](pages& t) { t.move("x", "note"); });
    EXPECT_EQ(merged().parent("folder"), "y");
    EXPECT_EQ(merged().parent("x"), "note");
}

TEST_F(trees_at_two_sites, have_room_between_concurrent_items) {
    a.edit([](pages& t) { t.add("a", "x"); });
    b.edit([](pages& t) { t.add("b", "x"); });
    auto const both = merged().children("x");
    a.edit([&](pages& t) { t.add("between", "x", both.at(1)); });
    EXPECT_EQ(merged().children("x"), (keys{both[0], "between", both[1]}));
}

TEST_F(trees_at_two_sites, refuse_a_wrong_call_as_a_whole) {
    auto const before = a.save();
    auto const refusal = [&](auto f) {
        std::string what;
        a.edit([&](pages& t) {
            try {
                f(t);
            } catch (boost::system::system_error const& e) { what = e.what(); }
        });
        EXPECT_EQ(a.save(), before);
        return what.substr(0, what.find(": dunlin"));
    };
    EXPECT_EQ(refusal([](pages& t) { t.move("folder", "note"); }),
              R"(the item "folder" cannot be moved below itself, to "note")");
    EXPECT_EQ(refusal([](pages& t) { t.add("page"); }), R"(the tree already has the item "page"; use move())");
    EXPECT_EQ(refusal([](pages& t) { t.add("new", "none"); }), R"(the tree has no item "none")");
    EXPECT_EQ(refusal([](pages& t) { t["none"] = 1; }), R"(the tree has no item "none")");
    EXPECT_NE(refusal([](pages& t) { t.move("x", "y", "page"); }).find(R"("page" is not a child of "y")"), npos);
    EXPECT_NE(refusal([](pages& t) { t.add(std::string(1025, 'k')); }).find("1,024 bytes"), npos);
}

TEST(tree, has_a_greatest_depth) {
    site one(1);
    for (int k = 0; k < 1000; ++k)
        one.edit([&](pages& t) { t.add(std::to_string(k), k ? std::to_string(k - 1) : ""); });
    EXPECT_THROW(one.tree().add("more", "999"), boost::system::system_error);
}

TEST(tree, does_not_grow_with_past_moves) {
    site one(1);
    dunlin::sim::generator chance(1, "tree");
    auto const any = [&] { return std::to_string(chance.below(100)); };
    for (int k = 0; k < 100; ++k) one.edit([&](pages& t) { t.add(std::to_string(k)); });
    auto const first = one.save().bytes();
    one.edit([](pages& t) { t.add("fixed"); });
    for (int k = 0; k < 20'000; ++k) one.edit([&](pages& t) { t.move(any(), "", k % 2 ? any() : "fixed"); });
    for (int k = 0; k < 20'000; ++k) one.edit([&](pages& t) { t.move(any(), "", any()); });
    EXPECT_LT(one.save().bytes(), 3 * first);
}

} // namespace
} // namespace tree_test
