// An object may expire between any two lines of a call. The call then finds it whole, or does not find it.
#include "decision_fixture.hpp"
#include <set>

namespace expiry_in_a_call {
namespace {

using namespace decided;
using dunlin::node, dunlin::ref;

struct ticket {
    dunlin::indexed<dunlin::latest<std::string>> holder;
    dunlin::counter uses;
    dunlin::expiry expires;
};
DUNLIN_OBJECT(ticket, holder, uses, expires)
struct voucher {
    dunlin::indexed<dunlin::latest<std::string>> holder;
    dunlin::counter uses;
    dunlin::expiry expires;
    dunlin::erase_wins rule;
};
DUNLIN_OBJECT(voucher, holder, uses, expires, rule)
struct seat {
    dunlin::indexed<dunlin::latest<std::string>> holder;
    dunlin::counter uses;
    dunlin::expiry expires;
    dunlin::transactional rule;
};
DUNLIN_OBJECT(seat, holder, uses, expires, rule)

using outcome = awaitable<std::string>;

template <class T> std::string shown(T const& one) {
    return std::string(one.holder.value()) + " " + std::to_string(one.uses.value());
}

template <class T> outcome by_load(node& n, std::string key) {
    std::vector<std::string> const keys{key};
    auto const found = co_await n.load<T>(keys);
    co_return found.at(0) ? shown(*found[0]) : "none";
}
template <class T> outcome by_page(node& n, std::string /*key*/) {
    auto const page = co_await n.all<T>().page();
    co_return page.empty() ? "none" : shown(*page[0]);
}
template <class T> outcome by_snapshot(node& n, std::string key) {
    dunlin::snapshot<T> const found = co_await n.open<T>(key);
    co_return found ? shown(*found) : "none";
}
template <class T> outcome by_transaction(node& n, std::string key) {
    std::vector<std::string> const keys{key};
    auto const read = [&keys](dunlin::transaction t) -> outcome {
        auto const found = co_await t.load<T>(keys);
        co_return found.at(0) ? shown(*found[0]) : "none";
    };
    co_return co_await n.transact(read);
}
/// An update that comes too late must not leave a part of the object behind.
template <class T> outcome by_update(node& n, std::string key) {
    std::string seen = "none";
    auto const change = [&seen](T& one) { seen = shown(one), one.uses += 1; };
    try {
        auto const found = co_await n.get<T>(key);
        co_await n.update(found, change);
    } catch (boost::system::system_error const& e) {
        if (e.code() != dunlin::node_errc::not_found) throw;
        seen = "none";
    }
    co_return seen;
}
template <class T> outcome by_get_or_create(node& n, std::string key) {
    auto const fill = [](T& one) { one.holder = "Bo", one.expires(90min); };
    auto const found = co_await n.all<T>().get_or_create(key, fill);
    co_return found.second ? "none" : "Ann 1";
}

/// Lets the object expire at each reading of the clock in turn.
template <class T> std::set<std::string> outcomes_of(outcome (*call)(node&, std::string)) {
    cluster c(1, seed(1));
    std::set<std::string> all;
    for (std::size_t readings = 0; c.clock(0).has_jumped(); ++readings) {
        auto const key = std::to_string(readings);
        c.clock(0).jump(2h);
        c.advance(1s);
        c.run(0, [&](node& n) -> awaitable<void> {
            auto const fill = [](T& one) { one.holder = "Ann", one.uses += 1, one.expires(30min); };
            co_await n.create<T>(key, fill);
        });
        all.insert(c.run(0, [&](node& n) {
            c.clock(0).jump_after(readings, 1h);
            return call(n, key);
        }));
        if (!c.clock(0).has_jumped()) break;
        auto const left = c.run(0, [&](node& n) { return by_load<T>(n, key); });
        EXPECT_TRUE(left == "none" || left == "Bo 0") << left << " is left after " << readings << " readings";
    }
    return all;
}

template <class T> class an_object_that_expires_in_a_call : public testing::Test {
protected:
    std::set<std::string> const whole_or_missing{"Ann 1", "none"};
};
using kinds = testing::Types<ticket, voucher, seat>;
TYPED_TEST_SUITE(an_object_that_expires_in_a_call, kinds);

TYPED_TEST(an_object_that_expires_in_a_call, of_load) {
    EXPECT_EQ(outcomes_of<TypeParam>(by_load<TypeParam>), this->whole_or_missing);
}
TYPED_TEST(an_object_that_expires_in_a_call, of_page) {
    EXPECT_EQ(outcomes_of<TypeParam>(by_page<TypeParam>), this->whole_or_missing);
}
TYPED_TEST(an_object_that_expires_in_a_call, of_snapshot) {
    EXPECT_EQ(outcomes_of<TypeParam>(by_snapshot<TypeParam>), this->whole_or_missing);
}
TYPED_TEST(an_object_that_expires_in_a_call, of_transact) {
    EXPECT_EQ(outcomes_of<TypeParam>(by_transaction<TypeParam>), this->whole_or_missing);
}
TYPED_TEST(an_object_that_expires_in_a_call, of_update) {
    EXPECT_EQ(outcomes_of<TypeParam>(by_update<TypeParam>), this->whole_or_missing);
}
TYPED_TEST(an_object_that_expires_in_a_call, of_get_or_create) {
    EXPECT_EQ(outcomes_of<TypeParam>(by_get_or_create<TypeParam>), this->whole_or_missing);
}

} // namespace
} // namespace expiry_in_a_call
