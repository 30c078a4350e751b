// Transactions on objects whose lists have a long history.
#include "../decision_fixture.hpp"
#include <dunlin/crdt/list.hpp>

namespace old_sequences {
using namespace decided;
using dunlin::transaction;

struct account {
    dunlin::latest<std::int64_t> balance;
    dunlin::list<std::string> events;
    dunlin::transactional rule;
};
DUNLIN_OBJECT_AS("old_account", account, balance, events, rule)

namespace {

template <class F> awaitable<std::size_t> change_in(transaction t, F change) {
    auto one = co_await t.find<account>("a");
    auto const as_it_is = [](account&) {};
    if (!one) one = co_await t.create<account>("a", as_it_is);
    change(*one);
    co_return dunlin::list<std::string>::of().heap_bytes(&one->events);
}
/// Returns the memory of the list in the copy of the transaction.
template <class F> std::size_t transact(cluster& c, std::size_t i, F change) {
    c.advance(1s); // or its first run may see an older state
    return c.run(
        i, [&](dunlin::node& n) { return n.transact([&](transaction const& t) { return change_in(t, change); }); });
}
void note(account& one, int from, int to) {
    for (auto k = from; k < to; ++k) {
        one.events.insert(0, std::to_string(k));
        if (one.events.size() > 20) one.events.erase(20);
    }
}

TEST(a_transaction, decodes_the_history_of_a_list_only_to_change_it) {
    voting_cluster c(3, seed(1));
    for (int k = 0; k < 4000; k += 1000) transact(c, 0, [k](account& one) { note(one, k, k + 1000); });
    auto const deposit_after = [](std::string last) {
        return [last](account& one) {
            EXPECT_EQ(one.events.size(), 20U);
            EXPECT_EQ(one.events[0], last);
            one.balance = one.balance.value() + 1;
        };
    };
    auto const reading = transact(c, 0, deposit_after("3999"));
    auto const changing = transact(c, 1, [](account& one) { note(one, 4000, 4001); });
    EXPECT_LT(reading, changing / 5);
    for (std::size_t i = 0; i < 3; ++i) transact(c, i, deposit_after("4000"));
    transact(c, 2, [](account& one) { one.events.move(5, 0); });
    for (std::size_t i = 0; i < 3; ++i) transact(c, i, deposit_after("3995"));
    transact(c, 0, [](account& one) { EXPECT_EQ(one.balance.value(), 7); });
}

} // namespace
} // namespace old_sequences
