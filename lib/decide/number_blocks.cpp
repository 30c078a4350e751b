#include "number_blocks.hpp"
#include "../../net/explain.hpp"
#include "decisions_body.hpp"

namespace dunlin::deciding {

void number_blocks::next(std::string const& key, instant deadline, number_handler handler) {
    constexpr std::size_t callers_max = 100'000;
    if (blocks_.size() >= forget_at_) { // forgetting a block only leaves a gap
        std::erase_if(blocks_, [](auto const& one) { return !one.second.is_asked; });
        forget_at_ = std::max(blocks_kept, 2 * blocks_.size());
    }
    auto& b = blocks_[key];
    // Another group, or voters that are lost, may have given the same numbers to another node.
    if (b.left && b.epoch != body_.epoch()) b.left = 0;
    if (b.left) {
        --b.left;
        return answer(std::move(handler), {}, b.next++);
    }
    if (b.callers.size() >= callers_max)
        return answer(std::move(handler),
                      reworded(node_errc::overloaded, "100,000 calls wait for this sequence; try again later"));
    auto const it = b.callers.insert(b.callers.end(), {std::move(handler), body_.context().make_timer()});
    if (deadline != instant::max())
        it->deadline->expires_after(deadline - body_.context().now(), [this, &b, it] {
            answer(std::move(it->handler), body_.why_undecided());
            b.callers.erase(it);
        });
    if (!b.is_asked) take(key, b);
}

/// The request has no deadline, because later callers may need the block.
void number_blocks::take(std::string const& key, block& b) {
    using namespace std::chrono_literals;
    auto const now = body_.context().now();
    if (b.taken_at && now < *b.taken_at + 1s) b.size = std::min(2 * b.size, largest_block);
    if (b.taken_at && now > *b.taken_at + 1min) b.size = least_block;
    auto const amount = std::max<std::uint64_t>(b.size, b.callers.size());
    b.is_asked = true;
    body_.ask({.operation = operation::take_numbers, .key = key, .amount = amount}, instant::max(),
              [this, key, &b, amount](boost::system::error_code failed, result const& r) {
                  b.is_asked = false;
                  b.next = r.number;
                  b.left = failed ? 0 : amount;
                  b.epoch = body_.epoch();
                  b.taken_at = body_.context().now();
                  serve(key, b, failed);
              });
}

void number_blocks::serve(std::string const& key, block& b, boost::system::error_code failed) {
    for (; !b.callers.empty() && (failed || b.left); b.callers.pop_front()) {
        answer(std::move(b.callers.front().handler), failed, failed ? 0 : b.next++);
        if (!failed) --b.left;
    }
    if (!b.callers.empty()) take(key, b);
}

void number_blocks::answer(number_handler handler, boost::system::error_code ec, std::uint64_t number) const {
    post_answer(body_.context().setup.executor, std::move(handler), ec, number);
}

} // namespace dunlin::deciding
