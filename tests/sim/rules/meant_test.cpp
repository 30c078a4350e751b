// A program reads and stores only what it has meant (docs/guides/rules.md).
#include "../decision_fixture.hpp"
#include <random>

namespace meant {
namespace {

using namespace decided;
using boost::system::system_error;
using text = std::string;

struct row {
    dunlin::counter n;
    dunlin::latest<text> name;
};
DUNLIN_OBJECT(row, n, name)

struct card {
    dunlin::unique<text> code;
    dunlin::latest<text> secret;
    dunlin::flag on;
    dunlin::disable_wins_flag open;
    dunlin::maximum<int> best;
    dunlin::counter uses;
    dunlin::set<int> few;
    dunlin::set<int, dunlin::remove_wins> strict;
    dunlin::map<int, row> rows;
    dunlin::list<int> order;
    dunlin::text note;
    dunlin::expiry expires;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(card, code, secret, on, open, best, uses, few, strict, rows, order, note, expires, life)

struct prepaid_card {
    dunlin::bounded_counter credit;
};
DUNLIN_OBJECT(prepaid_card, credit)

struct login {
    dunlin::with_default<bool, true> is_active;
    dunlin::counter failures;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(login, is_active, failures, expires)

dunlin::ref<card> make_card(cluster& c, text const& key, text const& code) {
    return c.run(0, [&](dunlin::node& n) { return n.create<card>(key, [&](card& k) { k.code = code; }); });
}

void change_at_random(card& k, std::mt19937 chance) {
    for (int step = 0; step < 12; ++step) {
        int const n = int(chance() % 4);
        auto const at = chance() % (k.order.size() + 1);
        bool const is_element = at < k.order.size();
        std::vector<std::function<void()>> const all{
            [&] { k.on = n > 1, k.open = n % 2 == 0; },
            [&] { n ? void(k.uses += n) : k.uses.reset(); },
            [&] { k.best.raise(n + step); },
            [&] { k.few.insert(n), k.strict.insert(n); },
            [&] { k.few.erase(n), k.strict.erase(n), k.rows.erase(n); },
            [&] { n ? void() : (k.few.clear(), k.strict.clear(), k.rows.clear(), k.secret.reset()); },
            [&] { k.rows[n]->n += 1, k.rows[int(at % 4)]->name = std::to_string(n); },
            [&] { k.order.insert(at, step), k.order.push_back(n); },
            [&] { is_element ? k.order.erase(at) : void(); },
            [&] { is_element ? k.order.move(at, std::size_t(n) % k.order.size()) : void(); },
            [&] { k.note.append(std::to_string(n)), k.secret = k.note.str(); }};
        all[chance() % all.size()]();
    }
}

TEST(meant, a_function_that_waits_runs_once_and_stores_what_an_atomic_would) {
    cluster c(2, seed(1));
    c.advance(5s);
    auto const waits = make_card(c, "waits", "w"), direct = make_card(c, "direct", "d");
    auto const total = c.node(0).open_now<row>("total");
    auto const without_code = [](text const& json) { return json.substr(json.find("\"secret\"")); };
    for (unsigned round = 0; round < 60; ++round) {
        int runs = 0;
        auto const change = [&](card& k) {
            ++runs;
            k.code = std::to_string(round);
            total->n += 1;
            change_at_random(k, std::mt19937(round));
        };
        c.run(0, [&](dunlin::node& n) { return n.update(waits, change); });
        c.node(0).atomic([&] { change_at_random(*direct, std::mt19937(round)); });
        ASSERT_EQ(runs, 1);
        ASSERT_EQ(without_code(waits.json()), without_code(direct.json())) << round;
    }
    EXPECT_EQ(total->n, 60);
    ASSERT_SETTLES(c);
}

/// Updates the card with a new code, for which the call must wait. `meanwhile` happens during that wait.
void update_beside(cluster& c, dunlin::ref<card> const& one, std::function<void(card&)> const& change,
                   std::function<void()> const& meanwhile) {
    int runs = 0;
    auto const whole = [&](card& k) {
        EXPECT_EQ(++runs, 1);
        boost::asio::post(c.node(0).executor(), meanwhile);
        k.code = k.code.value() + "+";
        change(k);
    };
    c.run(0, [&](dunlin::node& n) { return n.update(one, whole); });
}

TEST(meant, a_function_runs_once_and_its_changes_merge_with_those_made_while_it_waits) {
    cluster c(1, seed(2), make_lone);
    auto const one = make_card(c, "one", "a");
    text moved = "moved";
    update_beside(
        c, one, [&](card& k) { k.secret = std::exchange(moved, {}), k.uses += 2, k.few.insert(2), k.note.append("n"); },
        [&] { one->uses += 1, one->few.insert(1), one->order.push_back(1); });
    EXPECT_EQ(one->code.value() + one->secret.value() + one->note.str(), "a+movedn");
    EXPECT_EQ(one->uses, 3);
    EXPECT_EQ(one->few.size() + one->order.size(), 3U);
}

TEST(meant, a_call_that_waits_fails_rather_than_undo_an_edit_of_its_text) {
    cluster c(1, seed(2), make_lone);
    auto const one = make_card(c, "one", "a");
    auto const append = [](card& k) { k.note.append("mine"); };
    EXPECT_THROW(update_beside(c, one, append, [&] { one->note.append("theirs"); }), system_error);
    EXPECT_EQ(one->code.value() + one->note.str(), "atheirs");
    EXPECT_TRUE(make_card(c, "other", "a+").exists());
}

TEST(meant, a_function_that_deposits_and_spends_runs_once) {
    cluster c(2, seed(2)); // so that create() waits for its key
    c.advance(5s);
    int runs = 0;
    auto const fill = [&](prepaid_card& k) { ++runs, k.credit.deposit(5), k.credit.try_spend(2); };
    auto const one = c.run(0, [&](dunlin::node& n) { return n.create<prepaid_card>("a", fill); });
    EXPECT_EQ(runs, 1);
    EXPECT_EQ(one->credit.value(), 3);
}

TEST(meant, a_ref_from_create_changes_neither_its_erased_object_nor_the_next_one) {
    cluster c(1, seed(3), make_lone);
    auto const old = make_card(c, "one", "a");
    old.erase();
    EXPECT_THROW(old->uses += 1, system_error);
    auto const next = make_card(c, "one", "b");
    EXPECT_FALSE(old.exists());
    EXPECT_THROW(old->code.value(), system_error);
    EXPECT_THROW(old->rows[1]->n += 1, system_error);
    EXPECT_THROW(c.run(0, [&](dunlin::node& n) { return n.update(old, [](card& k) { k.uses += 1; }); }), system_error);
    old.erase();
    EXPECT_TRUE(next.exists());
    next->expires(1s);
    c.advance(2s);
    EXPECT_THROW(next->uses += 1, system_error);
}

TEST(meant, time_stands_still_in_an_atomic_and_an_expired_object_shows_no_default) {
    cluster c(1, seed(4), make_lone);
    auto const one = c.node(0).get_or_create_now<login>(
        "eve", [](login& l) { l.is_active = false, l.failures += 1, l.expires(2s); });
    c.node(0).atomic([&] {
        c.clock(0).jump(3s);
        EXPECT_EQ(++one->failures, 2);
    });
    EXPECT_FALSE(one.exists());
    EXPECT_THROW(one->is_active.value(), system_error);
}

awaitable<void> change_when_ready(dunlin::node& n, bool erases) {
    for (int k = 0; k < 3000; ++k) {
        auto const one = co_await n.open<row>("u" + std::to_string(k));
        co_await n.ready();
        erases ? one.erase() : void(one->name = "x");
    }
}

TEST(meant, a_change_right_after_ready_succeeds) {
    cluster c(2, seed(1), [](std::size_t, dunlin::options& o) { o.log_budget(64 << 10); });
    for (bool const erases : {false, true}) {
        EXPECT_NO_THROW(c.run(0, [&](dunlin::node& n) { return change_when_ready(n, erases); }));
        ASSERT_SETTLES(c);
    }
}

} // namespace
} // namespace meant
