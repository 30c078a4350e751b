// Offers: the code that a node runs for calls to its shards, by name. A function has one result. A stream sends results
// until it is cancelled, or its shard leaves the node.
// Threads  The code runs on the executor of the shard.
#pragma once
#include "../sharded.hpp"
#include <atomic>
#include <map>

namespace dunlin::sharding {

/// Sends one result, and waits until the caller wants the next.
using sink = std::function<awaitable<void>(std::string result)>;
using stream_code = std::function<awaitable<void>(space here, std::string arguments, sink send)>;

/// The terms of one call at its holder. Any thread may use it.
class call_ticket {
public:
    call_ticket(std::chrono::nanoseconds begin_by, std::size_t result_max)
        : begin_by_(begin_by), result_max_(result_max) {}

    /// Ask it behind each queue, with the time of the node's steady clock. If it is false, end without any effect: the
    /// caller is told that the function has not run.
    bool may_begin(std::chrono::nanoseconds now) {
        if (has_expired_ || now >= begin_by_) is_dropped_ = true;
        return !is_dropped_;
    }
    /// The bytes that the caller can take.
    std::size_t result_max() const { return result_max_; }

    void expire() { has_expired_ = true; }
    bool has_expired() const { return has_expired_; }
    bool is_dropped() const { return is_dropped_; }

private:
    std::chrono::nanoseconds const begin_by_;
    std::size_t const result_max_;
    std::atomic<bool> has_expired_ = false, is_dropped_ = false;
};

using ticket_code =
    std::function<awaitable<std::string>(space here, std::string arguments, std::shared_ptr<call_ticket> ticket)>;

/// Like sharded::function_of_bytes(), for code with a queue of its own.
void offer_with_ticket(address const& in, std::string const& name, ticket_code code);
/// The same for code that waits for the disk by itself.
void offer_without_wait(address const& in, std::string const& name, ticket_code code);

/// Like call(), but only this node may run it. Otherwise it fails at once with no_holder.
awaitable<std::string> call_at(std::optional<node_id> holder, address in, std::uint32_t shard, std::string function,
                               std::string arguments, std::chrono::nanoseconds deadline);

/// A function, which may take the ticket of its call.
struct offered_function {
    ticket_code code;

    offered_function() = default;
    template <std::invocable<space, std::string, std::shared_ptr<call_ticket>> F> offered_function(F f)
        : code(std::move(f)) {}
    template <std::invocable<space, std::string> F> offered_function(F f)
        : code([f = std::move(f)](space here, std::string arguments, auto const&) {
              return f(std::move(here), std::move(arguments));
          }) {}
};

struct offers {
    std::map<std::string, offered_function, std::less<>> functions;
    std::map<std::string, stream_code, std::less<>> streams;
};

} // namespace dunlin::sharding
