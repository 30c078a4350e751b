// Create, get and erase, unique fields and cascades (docs/guides/rules.md), and fields that had another type
// (docs/guides/changes.md).
#include "decision_fixture.hpp"
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <dunlin/lib/decide/names.hpp>
#include <dunlin/lib/service/in_shards/shards_place.hpp>
#include <dunlin/lib/service/rules/names.hpp>
#include <dunlin/lib/space/features/cleanups.hpp>
#include <random>

namespace ruled {
namespace {

using namespace decided;
using dunlin::ref;
using text = std::string;

struct article {
    dunlin::unique<text> slug;
    dunlin::unique<std::optional<int>> number;
    dunlin::counter fans;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(article, slug, number, fans, life)

struct comment {
    dunlin::reference<article, dunlin::cascade> on;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(comment, on, life)

/// One call, by its words.
awaitable<void> act(dunlin::space in, text key, text what, text value) {
    if (what == "stopped") throw boost::system::system_error(node_errc::stopped);
    if (what == "create") {
        co_await in.create<article>(key, [&](article& a) { a.slug = value; });
    } else if (what == "comment") {
        // As if dunlin had chosen the key, so a node that is cut off can comment too.
        dunlin::service::write_request r{"comment", key, dunlin::service::write_action::create};
        r.change = dunlin::rules::filler_of<comment>([&](comment& c) { c.on = value; });
        r.declared = &dunlin::struct_of<comment>();
        r.has_new_key = true;
        dunlin::query_scope const scope(in);
        co_await dunlin::service::write(scope, std::move(r));
    } else {
        auto const found = co_await in.get<article>(key);
        if (what == "rename") co_await in.update(found, [&](article& a) { a.slug = value; });
        if (what == "favor") found->fans += 1;
        if (what == "erase") found.erase();
    }
}

using outcome = std::shared_ptr<std::optional<error_code>>;

awaitable<void> report(awaitable<void> work, outcome to) {
    try {
        co_await std::move(work);
        to->emplace();
    } catch (boost::system::system_error const& e) { *to = e.code(); }
}

/// Three voters. If it is sharded, the articles are, and the comments are not.
struct blog : cluster {
    bool const is_sharded;
    std::shared_ptr<boost::asio::cancellation_signal> last_call;
    std::map<std::size_t, std::pair<dunlin::sharded, dunlin::shard_function<void, text, text>>> shards;

    explicit blog(std::uint64_t of_seed, bool sharded = false, adjuster const& adjust = {}, std::size_t nodes = 3)
        : cluster(nodes, of_seed, adjust, false), is_sharded(sharded) {
        before_start([this](std::size_t i, dunlin::node& n) {
            n.declare<comment>();
            if (!is_sharded) return n.declare<article>();
            auto const all = n.sharded("articles", dunlin::shard_options().shards(3).copies(2));
            all.declare<article>();
            shards.insert_or_assign(i, std::pair(all, all.function("act", act)));
        });
        for (std::size_t i = 0; i < size(); ++i) restart(i);
        advance(3s);
        EXPECT_TRUE(claim(*this, 0, "first", "test"));
        advance(3s);
    }
    blog(blog const&) = delete;
    blog& operator=(blog const&) = delete;
    ~blog() {
        for (std::size_t i = 0; i < size(); ++i)
            if (running(i)) crash(i);
    }

    outcome begin(std::size_t i, text const& what, text const& key, text const& value = "") {
        bool const travels = is_sharded && what != "comment";
        return begin(i, travels ? shards.at(i).second(key, what, value) : act(node(i).space("main"), key, what, value));
    }
    outcome begin(std::size_t i, awaitable<void> work) {
        auto result = std::make_shared<std::optional<error_code>>();
        last_call = std::make_shared<boost::asio::cancellation_signal>();
        auto const ended = [kept = last_call](std::exception_ptr const& e) { EXPECT_FALSE(e); };
        boost::asio::co_spawn(node(i).executor(), report(std::move(work), result),
                              boost::asio::bind_cancellation_slot(last_call->slot(), ended));
        return result;
    }
    error_code end_of(outcome const& result) {
        EXPECT_TRUE(time().run_until([&] { return result->has_value(); }, 2min));
        return result->value_or(error_code());
    }
    error_code make(std::size_t i, text const& what, text const& key, text const& value = "") {
        return end_of(begin(i, what, key, value));
    }
    void cut_off(std::size_t i) { partition({i}, {(i + 1) % 3, (i + 2) % 3}); }

    template <class T> dunlin::objects_of<T> all(std::size_t i) {
        return is_sharded && std::same_as<T, article> ? shards.at(i).first.all<T>() : node(i).all<T>();
    }
    /// The value of the field, by the key.
    template <class T, class M> std::map<text, text> values(std::size_t i, M T::*field) {
        auto const query = all<T>(i).order_by(field).limit(10'000);
        std::map<text, text> found;
        for (auto const& row : run(i, [&](dunlin::node&) { return query.read(boost::asio::use_awaitable); }))
            found[row.key] = row.value;
        return found;
    }
    std::map<text, text> slugs(std::size_t i) { return values(i, &article::slug); }
    std::map<text, text> comments(std::size_t i) { return values(i, &comment::on); }
    std::size_t notes(std::size_t i) {
        dunlin::key_query const keys(node(i).space("main"), "dunlin.cleanup");
        return run(i, [&](dunlin::node&) { return keys.count(boost::asio::use_awaitable); });
    }
    std::vector<dunlin::rules::holding> holdings(std::size_t i, text const& slug) {
        auto const& m =
            *std::ranges::find(dunlin::struct_of<article>().members(), "slug", &dunlin::struct_ops::member::name);
        auto const key = dunlin::deciding::hashed_key(
            "unique/", "main", dunlin::sharding::encoded(text("article"), text("slug"), dunlin::hash_of_name(m, slug)));
        dunlin::deciding::request const read{dunlin::deciding::operation::read, key};
        auto const until = node(i).space("main").body()->context().now() + 1min;
        auto const record =
            run(i, [&](dunlin::node& n) { return dunlin::rules::decide(n.space("main"), read, until); });
        return dunlin::rules::read_holdings(record.value);
    }
};

using names = std::map<text, text>;
error_code const works;

TEST(rules, an_erase_wins_takes_the_comments_along_and_leaves_nothing) {
    blog c(seed(1));
    ASSERT_EQ(c.make(0, "create", "a", "hello"), works);
    ASSERT_EQ(c.make(0, "comment", "early", "a"), works);
    ASSERT_SETTLES(c);
    c.cut_off(2);
    ASSERT_EQ(c.make(2, "favor", "a"), works);
    ASSERT_EQ(c.make(2, "comment", "concurrent", "a"), works);
    ASSERT_EQ(c.make(0, "erase", "a"), works);
    EXPECT_EQ(c.make(0, "comment", "late", "a"), node_errc::not_found);
    ASSERT_EQ(c.make(0, "create", "a", "hello"), works);
    ASSERT_EQ(c.make(0, "comment", "new", "a"), works);
    c.advance(5min);
    EXPECT_GT(c.notes(0), 0U);
    c.kill(2);
    c.heal();
    c.restart(2);
    c.advance(2min);
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_EQ(c.comments(i), (names{{"new", "a"}}));
        EXPECT_EQ(c.node(i).open_now<article>("a").json(), R"({"slug":"hello","number":null,"fans":0})");
        EXPECT_EQ(c.notes(i), 0U);
    }
    EXPECT_EQ(c.holdings(0, "hello").size(), 1U);
    ASSERT_EQ(c.make(1, "rename", "a", "bye"), works);
    ASSERT_EQ(c.make(1, "erase", "a"), works);
    c.advance(2min);
    EXPECT_EQ(c.holdings(0, "hello").size() + c.holdings(0, "bye").size() + c.comments(2).size() + c.notes(2), 0U);
}

TEST(rules, a_name_needs_a_majority_and_a_direct_write_is_refused) {
    blog c(seed(2));
    ASSERT_EQ(c.make(0, "create", "a", "hello"), works);
    EXPECT_EQ(c.make(1, "create", "b", "hello"), node_errc::taken);
    EXPECT_EQ(c.slugs(1), (names{{"a", "hello"}}));
    EXPECT_THROW(c.node(1).open_now<article>("a")->slug = "other", boost::system::system_error);
    EXPECT_THROW(c.node(1).open_now<article>("b")->fans += 1, boost::system::system_error);
    c.cut_off(1);
    EXPECT_EQ(c.make(1, "rename", "a", "other"), node_errc::no_majority);
    EXPECT_EQ(c.make(1, "rename", "a", "hello"), works);
    EXPECT_EQ(c.run(1, [](dunlin::node& n) { return n.get(&article::slug, "hello"); }).key(), "a");
}

enum class strike : std::uint8_t { kill, pause, cut, cancel, stop, destroy };

void strike_node_2(blog& c, strike how) {
    if (how == strike::kill) c.kill(2);
    if (how == strike::pause) c.hold(2);
    if (how == strike::cut) c.cut_off(2);
    if (how == strike::cancel) c.last_call->emit(boost::asio::cancellation_type::terminal);
    if (how == strike::stop) c.node(2).stop([](error_code ec) { EXPECT_EQ(ec, works); });
    if (how == strike::destroy) dunlin::node const gone(std::move(c.node(2)));
}

void mend_node_2(blog& c, strike how) {
    if (how == strike::pause) c.release(2);
    if (how == strike::cut) c.heal();
    if (how == strike::stop || how == strike::destroy) c.kill(2);
    if (!c.running(2)) c.restart(2);
}

constexpr int at_its_write = -1; // this moment is too short to be hit by counting steps

/// Strikes node 2 after so many steps of its call. Returns false if the call has ended before.
bool strike_at(int steps, text const& what, strike how, bool is_sharded) {
    blog c(seed(3), is_sharded);
    EXPECT_EQ(c.make(0, "create", "x", "old"), works);
    c.advance(1s);
    auto const first = c.begin(2, what, what == "create" ? "y" : "x", "wanted");
    auto const has_written = [&] {
        auto const made = c.node(2).local<article>("y");
        return made && made.exists();
    };
    steps == at_its_write ? void(c.time().run_until(has_written, 1s)) : c.advance(steps * 700us);
    if (first->has_value()) return false;
    strike_node_2(c, how);
    c.advance(how == strike::cut ? 1s : 8s); // after a short cut, the first call has not given up yet
    auto second = c.make(1, "create", "z", "wanted");
    if (second == node_errc::timed_out || second == node_errc::unknown_outcome)
        second = c.make(1, "create", "z2", "wanted");
    EXPECT_TRUE(how < strike::cancel || first->has_value()) << "no answer after " << steps << " steps";
    mend_node_2(c, how);
    c.advance(1min);
    auto const found = c.slugs(0);
    auto const wanted = std::ranges::count_if(found, [](auto const& one) { return one.second == "wanted"; });
    EXPECT_EQ(wanted, 1) << steps << " steps: " << second.message();
    EXPECT_TRUE(second == node_errc::taken || found.contains("z") || found.contains("z2")) << steps << second.message();
    EXPECT_FALSE(*first == works && !second) << steps;
    EXPECT_TRUE(found.contains("x"));
    EXPECT_EQ(c.slugs(2), found);
    return true;
}

TEST(rules, a_call_that_is_struck_at_any_step_neither_keeps_nor_doubles_its_name) {
    for (text const what : {"create", "rename"})
        for (auto const how : {strike::kill, strike::pause, strike::cut, strike::cancel, strike::stop, strike::destroy})
            for (bool const is_sharded : {false, true}) {
                SCOPED_TRACE(what + " " + std::to_string(int(how)) + (is_sharded ? " sharded" : ""));
                int steps = 0;
                while (strike_at(steps, what, how, is_sharded) && !HasFailure()) ++steps;
                EXPECT_GT(steps, 3);
            }
    for (auto const how : {strike::pause, strike::cut}) EXPECT_TRUE(strike_at(at_its_write, "create", how, false));
    expect_paths_reached("names:");
    expect_paths_reached("cleanup:");
}

awaitable<void> publish(dunlin::sharded in, text key) {
    auto const fill = [&](article& a) { a.slug = key; };
    co_await in.create<article>(key, fill);
}

/// Node 2 stops while it makes articles for another node. Returns how their calls have ended.
std::set<error_code> outcomes_of_a_stop(std::size_t caller, int steps, bool has_voters) {
    blog c(seed(23 + steps), true);
    std::vector<outcome> calls(12);
    for (std::size_t k = 0; k < calls.size(); ++k)
        calls[k] = c.begin(caller, publish(c.shards.at(caller).first, std::to_string(k)));
    c.advance(steps * 400us);
    if (!has_voters) c.kill(1 - caller);
    strike_node_2(c, strike::stop);
    std::set<error_code> all;
    for (auto const& call : calls) all.insert(c.end_of(call));
    return all;
}

TEST(rules, a_holder_that_stops_finishes_its_running_writes) {
    for (std::size_t const caller : {0, 1})
        for (int steps = 0; steps < 20; ++steps)
            EXPECT_EQ(outcomes_of_a_stop(caller, steps, true), std::set{works}) << caller << " " << steps;
}

TEST(rules, a_holder_that_cannot_finish_a_write_does_not_tell_the_caller_that_it_has_stopped) {
    std::set<error_code> all;
    for (std::size_t const caller : {0, 1})
        for (int steps = 0; steps < 20; ++steps) all.merge(outcomes_of_a_stop(caller, steps, false));
    EXPECT_TRUE(all.contains(node_errc::unknown_outcome));
    EXPECT_FALSE(all.contains(node_errc::stopped));
}

/// A method as Python has them. It opens another space, which a node refuses once it has begun to stop.
awaitable<text> visit_another_space(dunlin::node* holder, dunlin::space here) {
    co_await dunlin::rules::pause(here, 500ms);
    co_await holder->space("other").find<comment>("any");
    co_return text();
}

awaitable<void> call_visit(dunlin::sharded in, text key) {
    dunlin::service::write_request r{"article", std::move(key), dunlin::service::write_action::call};
    r.change = dunlin::service::method_request{"visit"};
    r.declared = &dunlin::struct_of<article>();
    co_await dunlin::service::write(in.scope(), std::move(r));
}

TEST(rules, a_method_that_fails_because_its_holder_stops_has_an_unknown_outcome) {
    std::set<error_code> all;
    for (std::size_t const caller : {0, 1, 2}) {
        std::optional<std::size_t> other_holder; // a shard has two copies, so at least one caller needs one
        blog c(seed(24), true);
        for (std::size_t i = 0; i < c.size(); ++i) {
            auto const visit = [&, i](dunlin::service::method_call const& call) {
                if (i != caller) other_holder = i;
                return visit_another_space(&c.node(i), call.here);
            };
            dunlin::service::offer_method(c.shards.at(i).first.address(), "article", "visit", visit);
        }
        auto const& articles = c.shards.at(caller).first;
        std::vector<outcome> calls(12);
        for (std::size_t k = 0; k < calls.size(); ++k)
            EXPECT_EQ(c.end_of(c.begin(caller, publish(articles, std::to_string(k)))), works);
        for (std::size_t k = 0; k < calls.size(); ++k)
            calls[k] = c.begin(caller, call_visit(articles, std::to_string(k)));
        c.advance(100ms);
        if (other_holder) c.node(*other_holder).stop([](error_code ec) { EXPECT_EQ(ec, works); });
        for (auto const& call : calls) all.insert(c.end_of(call));
    }
    EXPECT_EQ(all, (std::set<error_code>{works, node_errc::unknown_outcome}));
}

struct jar {
    dunlin::latest<std::int64_t> coins;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(jar, coins, rule)

struct lamp {
    dunlin::latest<std::int64_t> level;
};
DUNLIN_OBJECT(lamp, level)

/// Adds a coin to the jars a and b, and tells what they have then.
awaitable<void> add_to_jars(dunlin::transaction t, std::vector<std::int64_t>& seen) {
    seen.clear();
    auto const all = t.all<jar>().keys();
    co_await all.count();
    auto const as_it_is = [](jar&) {};
    for (char const* const key : {"a", "b"}) {
        auto one = co_await t.find<jar>(key);
        if (!one) one = co_await t.create<jar>(key, as_it_is);
        one->coins = one->coins.value() + 1;
        seen.push_back(one->coins.value());
    }
}

awaitable<void> fill_jars(blog& c, std::size_t i, std::vector<std::int64_t>& seen) {
    auto const add = [&c, i, &seen](dunlin::transaction const& t) {
        return add_to_jars(c.is_sharded ? t.in(c.shards.at(i).first) : t, seen);
    };
    return c.node(i).transact(add);
}

/// Returns false if the transaction has ended before the strike.
bool strike_transaction(int steps, strike how, bool is_sharded) {
    std::vector<std::int64_t> seen, struck;
    blog c(seed(22), is_sharded);
    c.discard_first_runs(false); // each step should be one of the real run
    auto const declare = [&](std::size_t i) {
        is_sharded ? c.shards.at(i).first.declare<jar>() : c.node(i).declare<jar>();
    };
    for (std::size_t i = 0; i < 3; ++i) declare(i);
    c.advance(2s);
    EXPECT_EQ(c.end_of(c.begin(0, fill_jars(c, 0, seen))), works);
    auto const first = c.begin(2, fill_jars(c, 2, struck));
    c.advance(steps * 700us);
    if (first->has_value()) return false;
    strike_node_2(c, how);
    c.advance(12s);
    EXPECT_TRUE(first->has_value()) << "no answer";
    mend_node_2(c, how);
    declare(2);
    c.advance(20s);
    EXPECT_EQ(c.end_of(c.begin(2, fill_jars(c, 2, seen))), works);
    bool const has_counted = seen == std::vector<std::int64_t>{3, 3};
    EXPECT_TRUE(has_counted || (*first != works && seen == std::vector<std::int64_t>{2, 2}))
        << testing::PrintToString(seen);
    return true;
}

TEST(rules, a_transaction_that_is_struck_at_any_step_is_applied_whole_or_not_at_all) {
    for (auto const how : {strike::cancel, strike::stop, strike::destroy})
        for (bool const is_sharded : {false, true}) {
            int steps = 0;
            for (; !HasFailure(); ++steps) {
                SCOPED_TRACE(testing::Message() << int(how) << (is_sharded ? " sharded " : " ") << steps);
                if (!strike_transaction(steps, how, is_sharded)) break;
            }
            EXPECT_GT(steps, 2);
        }
}

/// Turns on the lamps that are off, and reads all of them in three ways.
awaitable<void> light_lamps(dunlin::objects_of<lamp> all, std::size_t count) {
    auto const turn_on = [](lamp& l) { l.level = l.level.value() + 1; };
    auto const off = all.scan().where(dunlin::the(&lamp::level) < 2);
    co_await off.update(turn_on);
    auto const on = all.scan().where(dunlin::the(&lamp::level) > 1).order_by(&lamp::level);
    auto const page = co_await on.page();
    auto const levels = co_await on.aggregate(&lamp::level);
    auto const first = co_await on.first();
    EXPECT_EQ(page.size(), count);
    EXPECT_EQ(levels.maximum(), 2);
    EXPECT_TRUE(first);
}

awaitable<void> make_lamps(dunlin::node& n, std::size_t count) {
    for (std::size_t k = 0; k < count; ++k) {
        auto const one = co_await n.open<lamp>(std::to_string(k));
        one->level = 1;
    }
}

TEST(rules, queries_and_a_bulk_update_that_are_struck_at_any_step_end_and_can_be_repeated) {
    constexpr std::size_t count = 5;
    for (auto const how : {strike::cancel, strike::stop, strike::destroy}) {
        int events = 1;
        for (; !HasFailure(); events += 1 + events / 8) {
            SCOPED_TRACE(testing::Message() << int(how) << " " << events);
            blog c(seed(23));
            EXPECT_EQ(c.end_of(c.begin(0, make_lamps(c.node(0), count))), works);
            c.advance(2s);
            auto const first = c.begin(2, light_lamps(c.node(2).all<lamp>(), count));
            int left = events;
            c.time().run_until([&] { return first->has_value() || left-- == 0; }, 1min);
            if (first->has_value()) break;
            strike_node_2(c, how);
            c.advance(12s);
            EXPECT_TRUE(first->has_value()) << "no answer";
            mend_node_2(c, how);
            c.advance(5s);
            EXPECT_EQ(c.end_of(c.begin(2, light_lamps(c.node(2).all<lamp>(), count))), works);
        }
        EXPECT_GT(events, 3);
    }
}

TEST(rules, a_lone_node_does_not_wait_for_the_confirmation_of_a_name) {
    blog c(seed(20), false, {}, 1);
    EXPECT_EQ(c.make(0, "create", "first", "first"), works);
    c.advance(1s);
    auto const before = c.disk(0).counts.syncs;
    for (int k = 0; k < 50; ++k) EXPECT_EQ(c.make(0, "create", std::to_string(k), std::to_string(k)), works);
    EXPECT_LE(c.disk(0).counts.syncs - before, 105U); // a caller that commits by itself needs half as many
    expect_paths_reached("alone:");
}

TEST(rules, a_power_cut_at_a_lone_node_neither_keeps_nor_doubles_a_name) {
    for (bool const erases : {false, true})
        for (int steps = 0, ended = 0; ended < 3 && !HasFailure(); ++steps) {
            SCOPED_TRACE(steps);
            blog c(seed(21) + unsigned(steps), false, {}, 1);
            auto const first = c.begin(0, "create", "x", "wanted");
            c.advance(steps * 300us);
            bool const was_made = *first == works;
            ended += first->has_value();
            c.crash(0);
            c.restart(0);
            bool const exists = c.slugs(0).contains("x");
            EXPECT_TRUE(exists || !was_made);
            auto const began = c.time().now();
            EXPECT_EQ(exists && erases ? c.make(0, "erase", "x") : works, works);
            EXPECT_EQ(c.make(0, "create", "y", "wanted"), exists && !erases ? error_code(node_errc::taken) : works);
            EXPECT_TRUE(!was_made || c.time().now() < began + 3s);
            EXPECT_EQ(c.slugs(0).size(), 1U);
        }
}

TEST(rules, a_cascade_ends_although_its_node_is_stopped_or_destroyed_at_any_step) {
    for (auto const how : {strike::stop, strike::destroy})
        for (int steps = 0; steps < 16 && !HasFailure(); ++steps) {
            blog c(seed(8));
            ASSERT_EQ(c.make(0, "create", "a", "hello"), works);
            ASSERT_EQ(c.make(0, "comment", "first", "a"), works);
            c.advance(1s);
            ASSERT_EQ(c.make(2, "erase", "a"), works);
            c.advance(5ms + steps * steps * 2ms);
            strike_node_2(c, how);
            c.advance(8s);
            mend_node_2(c, how);
            c.advance(3min);
            EXPECT_EQ(c.comments(2).size() + c.notes(2) + c.holdings(0, "hello").size(), 0U) << steps;
        }
}

TEST(rules, the_stop_of_a_holder_is_an_unknown_outcome_for_other_nodes) {
    blog c(seed(7), true);
    std::multiset<error_code> told;
    for (std::size_t i = 0; i < 3; ++i) told.insert(c.make(i, "stopped", "a"));
    EXPECT_GE(told.count(node_errc::unknown_outcome), 1U); // one node holds no copy
}

void expect_no_duplicates(names const& slugs) {
    std::set<text> seen;
    for (auto const& [key, slug] : slugs) EXPECT_TRUE(!slug.empty() && seen.insert(slug).second) << key << " " << slug;
}

void play_history(std::uint64_t of_seed, bool is_sharded) {
    SCOPED_TRACE(of_seed);
    blog c(of_seed, is_sharded, [](std::size_t, dunlin::options& o) { o.log_budget(1 << 20); });
    std::mt19937_64 chance(of_seed);
    std::array const calls{"create", "create", "rename", "rename", "erase", "favor", "comment", "comment"};
    for (int step = 0; step < 120; ++step) {
        auto const i = chance() % 3;
        text const what = calls.at(chance() % calls.size());
        auto const key = "k" + std::to_string(chance() % 4), slug = "s" + std::to_string(chance() % 4);
        what == "comment" ? c.begin(i, what, "c" + std::to_string(step), key) : c.begin(i, what, key, slug);
        c.advance(std::chrono::microseconds(chance() % (chance() % 2 ? 8'000 : 400'000)));
        auto const fault = chance() % 30;
        if (fault < 2) c.kill(i), c.advance(1s), c.restart(i);
        if (fault == 2) c.hold(i), c.begin((i + 1) % 3, "create", "late", slug), c.advance(9s), c.release(i);
        if (fault == 3) c.cut_off(i);
        if (fault > 26) c.heal();
        if (!is_sharded) expect_no_duplicates(c.slugs(i));
    }
    c.heal();
    c.advance(3min);
    ASSERT_SETTLES(c);
    auto const slugs = c.slugs(0);
    expect_no_duplicates(slugs);
    for (auto const& [key, on] : c.comments(1)) EXPECT_TRUE(slugs.contains(on)) << key << " is an orphan of " << on;
    for (int k = 0; k < 4; ++k) { // no name is stuck
        auto const slug = "s" + std::to_string(k);
        for (auto const& key : {"k0", "k1", "k2", "k3", "late"}) c.make(0, "erase", key), c.advance(1s);
        EXPECT_EQ(c.make(1, "create", "last " + slug, slug), works);
    }
}

TEST(rules, histories_with_faults_have_no_duplicate_and_no_orphan) {
    auto const* const wanted = std::getenv("DUNLIN_RULE_HISTORIES"); // NOLINT(concurrency-mt-unsafe)
    std::uint64_t const first = seed(100), count = wanted ? std::stoull(wanted) : 6;
    for (auto one = first; one < first + count && !HasFailure(); ++one) play_history(one, one % 3 == 0);
}

// ---- fields that had another type

struct old_item {
    dunlin::latest<text> name, notes, price;
    dunlin::latest<std::int64_t> sold;
};
DUNLIN_OBJECT_AS("item", old_item, name, notes, price, sold)

std::int64_t cents_in(text const& price) { return std::llround(100 * std::strtod(price.c_str(), nullptr)); }

struct item {
    dunlin::indexed<dunlin::changed_from<text, dunlin::latest<std::optional<text>>>> name;
    dunlin::changed_from<text, dunlin::text> notes;
    dunlin::changed_from<text, dunlin::latest<std::int64_t>, cents_in> price;
    dunlin::changed_from<std::int64_t, dunlin::counter> sold;
};
DUNLIN_OBJECT(item, name, notes, price, sold)

TEST(changed_from, two_nodes_that_convert_at_once_double_nothing) {
    cluster c(3, seed(4));
    auto const old = [&] { return c.node(0).open_now<old_item>("mug"); };
    auto const now = [&](std::size_t i) { return c.node(i).open_now<item>("mug"); };
    old()->name = "mug", old()->notes = "a blue mug", old()->price = "12.5", old()->sold = 5;
    ASSERT_SETTLES(c);
    c.partition({0}, {1}, {2});
    now(1)->notes.erase(0, 2), now(1)->sold += 1, now(1)->name = "cup";
    now(2)->notes.erase(6), now(2)->sold += 1;
    c.advance(1s);
    c.heal();
    ASSERT_SETTLES(c);
    for (int run = 0; run < 2; ++run) {
        for (std::size_t const i : {1U, 2U}) {
            dunlin::any_objects const by_name(c.node(i).space("main"));
            auto const json =
                c.run(i, [&](dunlin::node&) { return by_name.open("item", "mug", boost::asio::use_awaitable); }).json();
            EXPECT_EQ(json, R"({"name":"cup","notes":"blue","price":1250,"sold":7})");
            EXPECT_EQ(now(i).snapshot().price, 1250);
            EXPECT_EQ(now(i).frozen()->sold, 7);
        }
        ASSERT_SETTLES(c);
        c.stop(2);
        c.restart(2);
        c.node(2).declare<item>();
    }
    EXPECT_EQ(old()->name, "cup");
    EXPECT_FALSE(has_alarm(c, 2, "another type than"));
}

TEST(changed_from, the_check_names_what_would_be_hidden) {
    auto const before = dunlin::fields_json({&dunlin::struct_of<old_item>()});
    EXPECT_EQ(dunlin::check_types<item>(before), "");
    EXPECT_EQ(dunlin::check_types<old_item>(dunlin::fields_json({&dunlin::struct_of<item>()}, before)), "");
    auto const other = dunlin::check_types<old_item>(R"({"item": {"price": {"Ri": []}}})");
    EXPECT_NE(other.find("item.price was stored as latest<int>"), text::npos) << other;
    EXPECT_NE(other.find("dunlin::changed_from<int, ...>"), text::npos) << other;
    EXPECT_EQ(dunlin::check_types<comment>(before), "");
}

struct counted_wait {
    dunlin::latest<std::int64_t> length;
};
DUNLIN_OBJECT_AS("wait", counted_wait, length)

struct timed_wait {
    dunlin::latest<std::chrono::seconds> length;
};
DUNLIN_OBJECT_AS("wait", timed_wait, length)

TEST(changed_from, the_check_tells_a_number_from_a_duration) {
    auto const before = dunlin::fields_json({&dunlin::struct_of<counted_wait>()});
    EXPECT_EQ(dunlin::check_types<counted_wait>(before), "");
    auto const said = dunlin::check_types<timed_wait>(before);
    EXPECT_TRUE(said.starts_with("wait.length held the type int, and would read it as duration")) << said;
    EXPECT_EQ(dunlin::check_types<timed_wait>(R"({"wait": {"length": {"Ri": "0123456789abcdef"}}})"), "");
}

// ---- the examples of the manual

namespace manual {
struct writer {
    dunlin::unique<std::string> email;
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(writer, email, life)

struct story {
    dunlin::reference<writer, dunlin::cascade> by; // or dunlin::reference<writer>
    dunlin::erase_wins life;
};
DUNLIN_OBJECT(story, by, life)

dunlin::awaitable<void> publish(dunlin::node& node, std::string email) {
    dunlin::ref<writer> ada = co_await node.create<writer>([&](writer& w) { w.email = email; });
    co_await node.create<story>("first", [&](story& s) { s.by = ada; });
    co_await node.update(ada, [&](writer& w) { w.email = "ada@example.com"; });
    ada = co_await node.get(&writer::email, "ada@example.com");
    ada.erase();
}

inline std::int64_t cents_in(std::string const& price) { return std::llround(100 * std::atof(price.c_str())); }

struct product {
    dunlin::changed_from<std::string, dunlin::latest<std::optional<std::string>>> maker;
    dunlin::changed_from<std::string, dunlin::text> notes;
    dunlin::indexed<dunlin::changed_from<std::string, dunlin::latest<std::int64_t>, cents_in>> price;
};
DUNLIN_OBJECT(product, maker, notes, price)

TEST(rules, the_examples_of_the_manual_work_on_a_node_alone) {
    cluster c(1, seed(5), make_lone);
    c.run(0, [](dunlin::node& n) { return publish(n, "ada@example.org"); });
    c.advance(1s);
    EXPECT_EQ(listed<story>(c, 0).size() + listed<writer>(c, 0).size(), 0U);
    EXPECT_EQ(c.node(0).get_or_create_now<product>("mug", [](product&) {}).json(),
              R"({"maker":null,"notes":"","price":null})");
    EXPECT_EQ(listed<product>(c, 0).size(), 1U);
}
} // namespace manual

} // namespace
} // namespace ruled
