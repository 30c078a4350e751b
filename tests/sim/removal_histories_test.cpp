// Random histories in which members are cut off, crash, are removed and come back as new nodes. Two nodes must never
// spend the same rights, so no node ever shows a negative balance.
#include "cluster_fixture.hpp"
#include <boost/asio/as_tuple.hpp>
#include <dunlin/crdt/bounded_counter.hpp>
#include <map>
#include <set>

namespace removal_tests {

using namespace clusters;

struct vault {
    dunlin::bounded_counter money;
};
DUNLIN_OBJECT_AS("removal.vault", vault, money)

struct history {
    static constexpr std::size_t nodes = 5;
    cluster c;
    dunlin::sim::generator chance;
    std::optional<std::size_t> cut;                // the node that is cut off from all others
    std::map<dunlin::node_id, std::int64_t> spent; // by node: the spends that were saved
    std::set<dunlin::node_id> removed;
    std::map<std::size_t, dunlin::node_id> ids;
    int removals = 0, refused = 0;

    explicit history(std::uint64_t s) : c(nodes, s), chance(s, "removals", 1) {
        for (std::size_t i = 0; i < nodes; ++i) ids[i] = c.node(i).id();
    }
    std::size_t any() { return std::size_t(chance.below(nodes)); }
    std::size_t running() {
        std::size_t n = 0;
        for (std::size_t i = 0; i < nodes; ++i) n += c.running(i);
        return n;
    }

    /// Deposits and spends at node i. Returns the balance there, or nothing if the node was removed.
    std::optional<std::int64_t> use(std::size_t i, std::int64_t deposit, std::int64_t spend) {
        auto counts = &spent[ids[i]];
        return c.run(i, [=](dunlin::node& n) -> awaitable<std::optional<std::int64_t>> {
            try {
                dunlin::ref<vault> v = co_await n.open<vault>("v", 100ms);
                if (deposit) v->money.deposit(deposit);
                if (spend && v->money.try_spend(spend)) {
                    dunlin::receipt r = n.seal();
                    co_await r.saved();
                    *counts += spend;
                } else if (spend) {
                    auto [ec, r] =
                        co_await v.spend(v->money, spend, 1500ms, boost::asio::as_tuple(boost::asio::deferred));
                    if (!ec && r) {
                        co_await r.saved();
                        *counts += spend;
                    }
                }
                co_return v->money.value();
            } catch (boost::system::system_error const& e) {
                if (e.code() != dunlin::node_errc::removed) throw;
            }
            co_return std::nullopt;
        });
    }

    void remove() {
        auto gone = any(), by = any();
        bool away = !c.running(gone) || cut == gone;
        if (!away || by == gone || !c.running(by) || cut == by || removed.contains(ids[by]) ||
            removed.contains(ids[gone]))
            return;
        auto ec = c.run(by, [id = ids[gone]](dunlin::node& n) -> awaitable<boost::system::error_code> {
            auto [failed] = co_await n.remove(id, boost::asio::as_tuple(boost::asio::deferred));
            co_return failed;
        });
        ec ? ++refused : (removed.insert(ids[gone]), ++removals);
    }

    /// Restarts node i if it has learned that it was removed, as its supervisor would.
    void renew(std::size_t i) {
        if (!c.running(i) || use(i, 0, 0)) return;
        c.stop(i);
        c.restart(i);
        ids[i] = c.node(i).id();
    }

    void step() {
        auto i = any();
        auto what = chance.below(12);
        if (what < 5 && c.running(i)) {
            auto balance = use(i, chance.below(4) ? 0 : 50, std::int64_t(chance.below(60)));
            if (balance) { EXPECT_GE(*balance, 0) << "node " << i << ", " << c.describe(); }
        } else if (what == 5 && running() > 3)
            c.running(i) ? c.crash(i) : void();
        else if (what == 6 && !c.running(i))
            c.restart(i), ids[i] = c.node(i).id();
        else if (what == 7 && !cut) {
            static constexpr std::size_t all[] = {0, 1, 2, 3, 4};
            auto other = [&](std::size_t k) { return all[(i + k) % nodes]; };
            c.partition({i}, {other(1), other(2), other(3), other(4)}), cut = i;
        } else if (what == 8 && cut)
            c.heal(), cut.reset();
        else if (what < 11)
            remove();
        else
            renew(i);
        c.advance(std::chrono::milliseconds(chance.below(chance.below(4) ? 2000 : 120'000)));
    }

    void end() {
        c.heal(), cut.reset();
        for (std::size_t i = 0; i < nodes; ++i)
            if (!c.running(i)) c.restart(i), ids[i] = c.node(i).id();
        c.advance(2min);
        for (std::size_t i = 0; i < nodes; ++i) renew(i);
        c.advance(2min);
        ASSERT_TRUE(c.settle(5min)) << c.describe();
        auto balance = use(0, 0, 0);
        ASSERT_TRUE(balance) << c.describe();
        EXPECT_GE(*balance, 0);
        EXPECT_NE(c.node(0).status().find("\"being_removed\":[]"), std::string::npos) << c.node(0).status();
        auto counted = c.run(0, [](dunlin::node& n) -> awaitable<std::int64_t> {
            dunlin::ref<vault> v = co_await n.open<vault>("v");
            co_return v->money.spent();
        });
        std::int64_t least = 0;
        for (auto& [id, sum] : spent) least += removed.contains(id) ? 0 : sum;
        EXPECT_GE(counted, least) << "what members have spent and saved counts";
    }
};

TEST(heavy_removals, never_let_two_spend_the_same) {
    int removals = 0;
    for (auto s = seed(1), n = s + 12; s < n && !testing::Test::HasFailure(); ++s) {
        SCOPED_TRACE("seed " + std::to_string(s));
        history h(s);
        h.use(0, 500, 0), h.use(1, 300, 0);
        for (int k = 0; k < 60 && !testing::Test::HasFailure(); ++k) h.step();
        h.end();
        removals += h.removals;
    }
    EXPECT_GT(removals, 6);
}

} // namespace removal_tests
