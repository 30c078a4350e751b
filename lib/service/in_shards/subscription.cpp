#include "subscription.hpp"
#include "../../../net/explain.hpp"
#include "../../call/awaited.hpp"
#include "../../node/node_body.hpp"
#include "../../shards/sharded_spaces.hpp"

namespace dunlin::sharding {

namespace {
/// How a handler refers to its subscription. An executor that ends destroys its handlers without calling them. The
/// waiting function is then destroyed too: it usually owns the subscription, so neither would ever be freed.
class subscription_guard {
    std::weak_ptr<subscription> of_;

public:
    explicit subscription_guard(std::weak_ptr<subscription> of) : of_(std::move(of)) {}
    subscription_guard(subscription_guard&&) noexcept = default;
    ~subscription_guard() {
        if (auto const abandoned = take()) abandoned->when_ready(nullptr);
    }
    std::shared_ptr<subscription> take() { return std::exchange(of_, {}).lock(); }
};
} // namespace

subscription::subscription(address in, std::string stream_name, std::string arguments,
                           std::chrono::milliseconds deadline)
    : in_(std::move(in)), name_(std::move(stream_name)), arguments_(std::move(arguments)), deadline_(deadline) {}

subscription::~subscription() { cancel_all(); }

std::shared_ptr<subscription> subscription::begin(address in, std::optional<std::uint32_t> shard, std::string stream,
                                                  std::string arguments, std::chrono::milliseconds deadline) {
    auto const node = in.node.lock();
    auto const first = shard.value_or(0), end = shard ? first + 1 : in.shards;
    auto made = std::make_shared<subscription>(std::move(in), std::move(stream), std::move(arguments), deadline);
    auto go = [guard = subscription_guard(made), first, end](boost::system::error_code failed) mutable {
        auto const self = guard.take();
        if (!self) return;
        if (failed) self->fail(failed);
        for (auto k = first; k < end && !self->error_; ++k) self->call(k);
    };
    node && !node->context.state.has_started() ? node->start(std::move(go)) : go(boost::system::error_code());
    return made;
}

/// The answer is posted, because the router may be in the middle of its work.
void subscription::call(std::uint32_t shard) {
    auto const node = in_.node.lock();
    if (!node) return fail(node_errc::stopped);
    auto answer = [weak = weak_from_this(), shard, to = in_.executor](boost::system::error_code ec, std::string bytes) {
        boost::asio::post(
            to, [guard = subscription_guard(weak), shard, ec = owned_error(ec), bytes = std::move(bytes)]() mutable {
                if (auto const self = guard.take()) self->receive(shard, ec, std::move(bytes));
            });
    };
    auto& s = streams_[shard];
    s.has_begun = false;
    s.call = node->sharded_spaces().calls().begin(
        {call_message::call, 0, arguments_, in_.name, name_, shard, std::uint32_t(deadline_.count())},
        std::move(answer));
}

void subscription::receive(std::uint32_t shard, boost::system::error_code ec, std::string bytes) {
    constexpr int failures_max = 3;
    if (error_) return;
    auto& s = streams_.at(shard);
    if (!ec) {
        s.failures = 0;
        parts_.emplace_back(part{shard, std::move(bytes), !std::exchange(s.has_begun, true)}, s.call);
        return notify();
    }
    // A stream that fails before its part is taken could otherwise fill the queue.
    std::erase_if(parts_, [&](auto const& one) { return one.first.shard == shard; });
    bool const has_lost_holder =
        ec == node_errc::unknown_outcome || ec == node_errc::closed || ec == node_errc::stopped;
    if ((s.has_begun || has_lost_holder) && ++s.failures <= failures_max) return call(shard);
    fail(with_details(ec, bytes));
}

void subscription::fail(boost::system::error_code ec) {
    error_ = ec;
    parts_.clear();
    cancel_all();
    notify();
}

void subscription::cancel_all() {
    auto const node = in_.node.lock();
    for (auto const& [shard, s] : std::exchange(streams_, {}))
        if (node) node->sharded_spaces().calls().cancel(s.call);
}

void subscription::notify() {
    if (waiting_ && (error_ || !parts_.empty())) boost::asio::post(in_.executor, std::exchange(waiting_, nullptr));
}

void subscription::when_ready(std::function<void()> then) {
    waiting_ = std::move(then);
    notify();
}

std::optional<subscription::part> subscription::take() {
    if (parts_.empty()) return std::nullopt;
    auto [first, id] = std::move(parts_.front());
    parts_.pop_front();
    if (auto const node = in_.node.lock()) node->sharded_spaces().calls().want_more(id);
    return std::move(first);
}

awaitable<subscription::part> subscription::next() {
    auto const wait = [this](auto done) { when_ready(std::bind_front(done, boost::system::error_code())); };
    while (!error_ && parts_.empty()) co_await awaited(wait);
    if (error_) throw boost::system::system_error(error_);
    co_return take().value();
}

} // namespace dunlin::sharding
