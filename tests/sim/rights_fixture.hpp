// A purse with a bounded counter, and functions that deposit and spend on a node.
#pragma once
#include "cluster_fixture.hpp"
#include <boost/asio/as_tuple.hpp>
#include <random>

namespace rights_tests {

struct purse {
    dunlin::bounded_counter balance;
    dunlin::latest<std::string> owner;
};
DUNLIN_OBJECT(purse, balance, owner)

using namespace clusters;

inline void deposit(cluster& c, std::size_t i, std::int64_t n, std::string key = "p") {
    c.run(i, [=](dunlin::node& node) -> awaitable<void> {
        dunlin::ref<purse> p = co_await node.open<purse>(key);
        p->balance.deposit(n);
        co_await node.seal().saved();
    });
}
enum class answer { spent, insufficient, timed_out };

inline awaitable<answer> spending(dunlin::node& node, std::int64_t n, nanoseconds deadline, std::string key) {
    dunlin::ref<purse> p = co_await node.open<purse>(key);
    auto [ec, paid] = co_await p.spend(p->balance, n, deadline, boost::asio::as_tuple(boost::asio::deferred));
    if (ec == dunlin::node_errc::timed_out) co_return answer::timed_out;
    if (ec == dunlin::crdt_errc::too_few_rights) co_return answer::insufficient;
    if (ec) throw boost::system::system_error(ec);
    EXPECT_TRUE(paid);
    co_return answer::spent;
}
inline answer spend(cluster& c, std::size_t i, std::int64_t n, nanoseconds deadline = 10s, std::string key = "p") {
    return c.run(i, [=](dunlin::node& node) { return spending(node, n, deadline, key); });
}
/// Calls `f` with the purse at node i, and returns the result.
template <class F> auto asked(cluster& c, std::size_t i, F f) {
    using said = std::invoke_result_t<F, dunlin::ref<purse>&>;
    return c.run(i, [f](dunlin::node& node) -> awaitable<said> {
        dunlin::ref<purse> p = co_await node.open<purse>("p");
        co_return f(p);
    });
}
inline bool try_spend(cluster& c, std::size_t i, std::int64_t n) {
    return asked(c, i, [n](auto& p) { return p->balance.try_spend(n); });
}
inline std::int64_t value(cluster& c, std::size_t i) {
    return asked(c, i, [](auto& p) { return p->balance.value(); });
}
inline std::int64_t available(cluster& c, std::size_t i) {
    return asked(c, i, [](auto& p) { return p->balance.available(); });
}

} // namespace rights_tests
