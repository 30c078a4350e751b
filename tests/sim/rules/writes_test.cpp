// The write request and the rules of fields, for a program in C++ (docs/guides/schema.md, docs/guides/sharding.md).
#include "../decision_fixture.hpp"
#include <boost/asio/co_spawn.hpp>
#include <dunlin/crdt/json/duration_text.hpp>
#include <dunlin/lib/dynamic.hpp>
#include <dunlin/lib/service/write_request.hpp>
#include <dunlin/lib/space/core/schema/schema.hpp>
#include <dunlin/lib/space/space_body.hpp>
#include <dunlin/net/explain.hpp>
#include <random>

namespace writes {
using namespace decided;
using dunlin::latest, dunlin::with_rules, dunlin::crdt_errc;
using text = std::string;

struct crate {
    latest<text> label;
    dunlin::counter count;
};
DUNLIN_OBJECT(crate, label, count)

struct barge {
    with_rules<latest<int>, "min 0, max 1000"> level;
    with_rules<dunlin::maximum<int>, "max 99"> best;
    latest<std::chrono::minutes> shift;
    latest<std::variant<int, unsigned>> either;
    dunlin::optional_reference<barge> tug;
    dunlin::counter trips;
    dunlin::ephemeral<int> fuel;
    dunlin::flag is_new;
    dunlin::set<int> marks;
    dunlin::map<int, crate> hold;
    dunlin::map<text, latest<std::optional<int>>> notes;
    dunlin::list<crate> deck;
    dunlin::list<text> stops;
    dunlin::text log;
};
DUNLIN_OBJECT(barge, level, best, shift, either, tug, trips, fuel, is_new, marks, hold, notes, deck, stops, log)

namespace {
void change_at_random(barge& b, std::uint64_t of_seed) {
    std::mt19937_64 dice(of_seed);
    auto const sometimes = [&] { return dice() % 4 == 0; };
    int const n = int(dice() % 5);
    auto const word = std::to_string(n);
    if (sometimes()) b.level = b.level + n;
    if (sometimes()) b.best.reset();
    if (sometimes()) b.best.raise(n);
    if (sometimes()) b.shift = n * 1h;
    if (sometimes()) b.either = unsigned(n);
    if (sometimes()) b.tug = n ? std::optional(word) : std::nullopt;
    if (sometimes()) b.trips += n - 2;
    if (sometimes()) b.is_new = n > 2;
    if (sometimes()) b.marks.erase(n) || b.marks.insert(n);
    if (sometimes()) b.hold[n]->count += 1;
    if (sometimes()) b.hold.erase(4 - n);
    if (sometimes()) b.notes[word] = n % 2 ? std::optional(n) : std::nullopt;
    if (sometimes()) b.deck.push_back().label = word;
    if (sometimes() && !b.deck.empty()) b.deck[0].count += n;
    if (sometimes() && b.deck.size() > 2) b.deck.move(0, 2);
    if (sometimes()) b.stops.push_back(word);
    if (sometimes() && b.stops.size() > 2) b.stops.erase(1);
    if (sometimes()) b.log.insert(0, word);
}

template <class F> text refusal(error_code wanted, F f) {
    try {
        f();
    } catch (boost::system::system_error const& e) { return e.code() == wanted ? dunlin::subject_of(e) : e.what(); }
    return "it was not refused";
}

struct harbour : cluster {
    std::vector<dunlin::sharded> barges;

    harbour() : cluster(3, 1) {
        for (std::size_t i = 0; i < size(); ++i)
            barges.emplace_back(node(i).sharded("barges", dunlin::shard_options().shards(4).copies(1)))
                .declare<barge>();
        advance(30s);
    }

    template <class F> auto create(F f) {
        return run(0, [&](dunlin::node&) { return barges[0].create<barge>("b", f); });
    }
    template <class F> auto update(std::size_t i, dunlin::ref<barge> const& b, F f) {
        return run(i, [&](dunlin::node&) { return barges[i].update(b, f); });
    }
    auto get() {
        return run(0, [&](dunlin::node&) { return barges[0].get<barge>("b"); });
    }
};

void set_by_name(cluster& c, std::size_t i, text const& type, text const& field, text const& json) {
    dunlin::service::write_request r{type, "b"};
    r.change = dunlin::service::json_operations{R"({"op":"set","path":")" + field + R"(","value":)" + json + "}"};
    c.run(i, [&](dunlin::node& n) { return dunlin::service::write(n.space("main"), r); });
    c.advance(1s);
}

TEST(sharded_writes, a_function_has_the_same_effect_as_in_main) {
    harbour h;
    auto const first = [](barge& b) { change_at_random(b, 0); };
    auto const sharded = h.create(first), plain = h.run(0, [&](dunlin::node&n) { return n.create<barge>("b", first); });
    for (std::uint64_t step = 1; step < 150; ++step) {
        auto const change = [&](barge& b) { change_at_random(b, step); };
        h.run(0, [&](dunlin::node& n) { return n.update(plain, change); });
        auto const after = h.update(step % 3, sharded, change);
        ASSERT_EQ(after.json(), plain.json()) << "step " << step;
        ASSERT_EQ(after->either.value(), plain->either.value());
    }
}

TEST(sharded_writes, concurrent_updates_see_each_other) {
    harbour h;
    auto const b = h.create([](barge&) {});
    h.discard_first_runs(false);
    int runs = 0, done = 0;
    auto const raise = [&](barge& one) { one.level = one.level + 1, ++runs; };
    for (std::size_t k = 0; k < 60; ++k)
        boost::asio::co_spawn(h.node(k % 3).executor(), h.barges[k % 3].update(b, raise),
                              [&](std::exception_ptr const& thrown, auto const&) { done += !thrown; });
    h.advance(1min);
    EXPECT_EQ(done, 60);
    EXPECT_EQ(h.get()->level, 60);
    EXPECT_GT(runs, 60);
    decided::expect_paths_reached("write:");
}

TEST(sharded_writes, what_is_refused_changes_nothing) {
    harbour h;
    auto const b = h.create([](barge& one) { one.level = 1; });
    EXPECT_EQ(refusal(node_errc::taken, [&] { h.create([](barge&) {}); }), "barge 'b'");
    EXPECT_FALSE(h.update(1, b, [](barge& one) { return one.trips += 1, false; }));
    EXPECT_EQ(refusal(crdt_errc::invalid_value,
                      [&] { h.update(1, b, [](barge& one) { one.trips += 1, one.best.raise(100); }); }),
              "barge.best = 100: it must be at most 99");
    EXPECT_TRUE(refusal(node_errc::bad_call, [&] {
                    h.update(1, b, [](barge& one) { one.fuel = 1; });
                }).starts_with("this change of barge.fuel"));
    EXPECT_EQ(h.get().json(), b.json());
    for (bool const existed : {true, false})
        EXPECT_EQ(h.run(2, [&](dunlin::node&) { return h.barges[2].erase(b); }), existed);
    EXPECT_EQ(refusal(node_errc::not_found, [&] { h.update(1, b, [](barge&) {}); }), "barge 'b'");
}

TEST(field_rules, hold_at_a_node_without_the_struct_also_after_its_restart) {
    cluster c(2, 1);
    auto const b = c.run(0, [](dunlin::node& n) { return n.create<barge>("b", [](barge&) {}); });
    c.advance(5s);
    c.stop(1);
    c.restart(1);
    c.advance(5s);
    text const said = "barge.level = -1: it must be at least 0";
    EXPECT_EQ(refusal(crdt_errc::invalid_value, [&] { b->level = -1; }), said);
    for (std::size_t i = 0; i < 2; ++i)
        EXPECT_EQ(refusal(crdt_errc::invalid_value, [&] { set_by_name(c, i, "barge", "level", "-1"); }), said);
    set_by_name(c, 1, "barge", "shift", R"("PT8H")");
    set_by_name(c, 1, "barge", "tug", R"("b")");
    EXPECT_EQ(b->shift, 8h);
    EXPECT_EQ(b->tug, "b");
}

TEST(field_rules, follow_a_rollout_and_its_rollback_and_the_schema_stays_small) {
    cluster c(3, 1);
    std::array const versions{dunlin::dynamic_type("t", {{"n", "int max 9"}}),
                              dunlin::dynamic_type("t", {{"n", "int min 5"}})};
    auto const deploy = [&](std::size_t i) {
        c.stop(0);
        c.restart(0);
        c.advance(5s);
        c.node(0).space("main").body()->type_of(versions.at(i));
        set_by_name(c, 0, "t", "n", i ? "20" : "1");
    };
    auto const refuses = [&](text const& n) {
        return refusal(crdt_errc::invalid_value, [&] { set_by_name(c, 2, "t", "n", n); }).starts_with("t.n");
    };
    auto const lines = [&] {
        return static_cast<dunlin::schema_object*>(c.node(2).space("main").body()->types().schema.get()->value())
            ->lines.size();
    };
    for (std::size_t const i : {0, 1, 0}) { // a rollout, and its rollback
        deploy(i);
        EXPECT_EQ(std::pair(refuses("1"), refuses("20")), std::pair(i == 1, i == 0));
    }
    for (std::size_t k = 1; k < 20; ++k) deploy(k % 2);
    auto const before = lines();
    for (std::size_t k = 0; k < 5; ++k) deploy(k % 2);
    EXPECT_EQ(lines(), before);
    EXPECT_TRUE(refuses("20"));
}

TEST(field_rules, durations_are_read_as_other_programs_write_them) {
    std::pair<char const*, std::chrono::nanoseconds> const known[] = {{"P1W1DT2H3M4.5S", 194h + 3min + 4500ms},
                                                                      {"-PT1M", -1min},
                                                                      {"-1 23:59:59.999999", -1us},
                                                                      {"-0:00:01.5", -1500ms},
                                                                      {"-1 days +23:00:00", -1h},
                                                                      {"1 day -01:00:00", 23h},
                                                                      {"3 days", 72h},
                                                                      {"100:00:00", 100h}};
    for (auto const& [written, time] : known) EXPECT_EQ(dunlin::duration_from_text(written), time.count()) << written;
    for (auto const* const other :
         {"", "P", "PT", "P1M", "P1Y", "8:30", "5", "0:60:00", "P999999D", "1 mon", "PT1.S", "0:0:0.1234567891"})
        EXPECT_FALSE(dunlin::duration_from_text(other)) << other;
}

} // namespace
} // namespace writes
