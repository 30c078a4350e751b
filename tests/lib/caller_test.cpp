// The caller of decisions: when it sends requests again, and which replies count.
#include <dunlin/lib/decide/caller.hpp>
#include <gtest/gtest.h>

namespace dunlin::deciding {
namespace {

struct calling : testing::Test {
    caller calls;
    caller::route const first{{1, {}}, 1};
    int answers = 0;

    void add(std::string value = {}) {
        calls.add({operation::claim, "key", {}, std::move(value)}, instant::max(),
                  [this](auto, auto const&) { ++answers; }, {});
    }
    call_message send(caller::route const& to, instant now = {}) {
        return calls.next_message(to, now, {}).value_or(call_message());
    }
    void reply_to(call_message const& m, std::size_t k, instant now = {}) {
        calls.receive({m.attempt, {{m.requests.at(k).first, result()}}}, now);
    }
};

TEST_F(calling, ignores_a_reply_while_a_copy_of_the_request_is_on_its_way) {
    add();
    auto const old = send(first), again = send({first.term, 2});
    reply_to(old, 0);
    EXPECT_EQ(answers, 0);
    reply_to(again, 0);
    EXPECT_EQ(answers, 1);
}

TEST_F(calling, repeats_a_dropped_request_although_later_ones_are_answered) {
    using namespace std::chrono_literals;
    add();
    add();
    reply_to(send(first), 1, 2s);
    EXPECT_TRUE(send(first, 2s).requests.empty());
    EXPECT_EQ(send(first, 3s).requests.size(), 1U);
}

TEST_F(calling, sends_only_what_a_link_can_queue) {
    for (int k = 0; k < 100; ++k) add(std::string(value_bytes_most, 'x'));
    auto const m = send(first);
    EXPECT_LT(m.bytes().size(), wire_bounds::chunk_max);
    EXPECT_TRUE(send(first).requests.empty());
    reply_to(m, 0);
    EXPECT_EQ(send(first).requests.size(), 1U);
}

} // namespace
} // namespace dunlin::deciding
