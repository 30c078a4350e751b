// Decisions: the handles for what needs one winner. node.hpp has the calls that return them, and
// docs/guides/decisions.md explains them.
//
// Each call takes a round trip to most voters. If its deadline passes, it fails with no_majority, which names the
// missing nodes, or with timed_out. It may have taken effect then. Every call is safe to repeat.
// Threads  Use the handles on the executor of the node. They may outlive the node, and then fail with `stopped`.
#pragma once
#include "../crdt/time_span.hpp"
#include "call/waiting.hpp"
#include <string>

namespace dunlin {

namespace deciding {
class decisions_body;
struct tenure;
} // namespace deciding

/// How long a call waits for a decision. An election takes about two seconds.
using decision_deadline = time_span<std::chrono::nanoseconds>;
inline constexpr std::chrono::seconds usual_decision_deadline{10};

/// Numbers that are unique in the cluster, from 1 up. Each node takes them in blocks, so they have gaps, and the
/// numbers of different nodes are not in the order of time.
class unique_numbers {
    std::shared_ptr<deciding::decisions_body> body_;
    std::string name_;

    call_start<std::uint64_t> taking(std::chrono::nanoseconds deadline) const;

public:
    unique_numbers(std::shared_ptr<deciding::decisions_body> body, std::string name)
        : body_(std::move(body)), name_(std::move(name)) {}

    /// Returns a number that no other call gets. It waits only when this node's block is used up.
    template <class Token = default_token>
    auto next(decision_deadline deadline = usual_decision_deadline, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::uint64_t)>(std::forward<Token>(token), taking(deadline));
    }
};

/// A count that never goes below zero. Each change has an id, by which a repeated call is recognised. Using an id again
/// with another amount fails with bad_call. An amount below 1 fails with bad_amount.
class decided_stock {
    std::shared_ptr<deciding::decisions_body> body_;
    std::string name_;

    call_start<nothing> adding(std::int64_t n, std::string_view id, std::chrono::nanoseconds deadline) const;
    call_start<bool> taking(std::int64_t n, std::string_view id, std::chrono::nanoseconds deadline) const;
    call_start<nothing> giving_back(std::string_view id, std::chrono::nanoseconds deadline) const;
    call_start<std::int64_t> counting(std::chrono::nanoseconds deadline) const;

public:
    decided_stock(std::shared_ptr<deciding::decisions_body> body, std::string name)
        : body_(std::move(body)), name_(std::move(name)) {}

    /// Adds n, once for each delivery.
    template <class Token = default_token> auto add(std::int64_t n, std::string_view delivery,
                                                    decision_deadline deadline = usual_decision_deadline,
                                                    Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), adding(n, delivery, deadline));
    }
    /// Takes n, once for each order. False if less is left, or if the order was given back. Nothing is taken then.
    template <class Token = default_token> auto take(std::int64_t n, std::string_view order,
                                                     decision_deadline deadline = usual_decision_deadline,
                                                     Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, bool)>(std::forward<Token>(token), taking(n, order, deadline));
    }
    /// Puts back what the order has taken, if anything. This order can take nothing afterwards.
    template <class Token = default_token> auto give_back(std::string_view order,
                                                          decision_deadline deadline = usual_decision_deadline,
                                                          Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), giving_back(order, deadline));
    }
    /// How much is left. It includes every change that was complete before this call, on any node.
    template <class Token = default_token>
    auto left(decision_deadline deadline = usual_decision_deadline, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code, std::int64_t)>(std::forward<Token>(token), counting(deadline));
    }
};

/// Says that this node owns a name. Copies share the ownership, and the last one releases it when it is destroyed.
class ownership {
    std::shared_ptr<deciding::tenure> tenure_;

    call_start<nothing> storing(std::string value, std::chrono::nanoseconds deadline) const;
    call_start<nothing> ending() const;
    call_start<nothing> releasing(std::chrono::nanoseconds deadline) const;

public:
    /// Owns nothing. valid() is false, and all other calls throw bad_call.
    ownership() = default;
    explicit ownership(std::shared_ptr<deciding::tenure> t) : tenure_(std::move(t)) {}

    /// True on at most one node at a time. Once false, it stays false. The process may be paused just after this call,
    /// so only a receiver that checks token() is safe from an old owner.
    bool valid() const;
    /// The fencing token. Each later owner of the name has a greater one.
    std::uint64_t token() const;
    /// What this or an earlier owner has stored last. Empty at first.
    std::string const& value() const;
    /// Stores up to 64 KiB for later owners. Fails with not_owner if the ownership has ended.
    template <class Token = default_token>
    auto store(std::string value, decision_deadline deadline = usual_decision_deadline, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token),
                                                         storing(std::move(value), deadline));
    }
    /// Waits until valid() is false.
    template <class Token = default_token> auto ended(Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), ending());
    }
    /// Ends the ownership at once, and waits until other nodes can have the name.
    template <class Token = default_token>
    auto release(decision_deadline deadline = usual_decision_deadline, Token&& token = Token()) const {
        return wait_for<void(boost::system::error_code)>(std::forward<Token>(token), releasing(deadline));
    }
};

} // namespace dunlin
