#include "number_blocks.hpp"
#include "decisions_body.hpp"

namespace dunlin::deciding {

void number_blocks::next(std::string const& key, instant deadline, number_handler handler) {
    constexpr std::size_t blocks_max = 10'000, callers_max = 100'000;
    // Forgetting a block only leaves a gap.
    if (blocks_.size() >= blocks_max && !blocks_.contains(key))
        std::erase_if(blocks_, [](auto const& one) { return !one.second.asked_until; });
    auto& b = blocks_[key];
    if (!b.asked_until || (deadline >= *b.asked_until && b.callers.size() < callers_max)) {
        b.callers.push_back({deadline, std::move(handler)});
        if (!b.asked_until) serve(key, b, {});
        return;
    }
    // This caller cannot wait for the block that is on its way.
    body_.ask({.operation = operation::take_numbers, .key = key, .amount = 1}, deadline,
              [to = body_.context().setup.executor, handler = std::move(handler)](auto ec, result const& r) mutable {
                  post_answer(to, std::move(handler), ec, r.number);
              });
}

void number_blocks::serve(std::string const& key, block& b, boost::system::error_code failed) {
    auto const& context = body_.context();
    bool const is_late = failed == node_errc::timed_out || failed == node_errc::no_majority;
    for (auto& one : std::exchange(b.callers, {})) {
        if (b.left) {
            --b.left;
            post_answer(context.setup.executor, std::move(one.handler), {}, b.next++);
        } else if (failed && (!is_late || one.deadline <= context.now() || body_.refusal())) {
            post_answer(context.setup.executor, std::move(one.handler), failed, std::uint64_t(0));
        } else {
            b.callers.push_back(std::move(one));
        }
    }
    if (!b.callers.empty()) take(key, b);
}

void number_blocks::take(std::string const& key, block& b) {
    using namespace std::chrono_literals;
    auto const now = body_.context().now();
    if (b.taken_at && now < *b.taken_at + 1s) b.size = std::min(2 * b.size, largest_block);
    if (b.taken_at && now > *b.taken_at + 1min) b.size = least_block;
    auto const amount = std::max<std::uint64_t>(b.size, b.callers.size());
    b.asked_until = std::ranges::min_element(b.callers, {}, &waiting::deadline)->deadline;
    body_.ask({.operation = operation::take_numbers, .key = key, .amount = amount}, *b.asked_until,
              [this, key, &b, amount](boost::system::error_code failed, result const& r) {
                  b.asked_until.reset();
                  if (!failed) {
                      b.next = r.number;
                      b.left = amount;
                      b.taken_at = body_.context().now();
                  }
                  serve(key, b, failed);
              });
}

} // namespace dunlin::deciding
