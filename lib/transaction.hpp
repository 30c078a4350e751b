// Transactions: a check and its change as one step, for objects whose struct has a `transactional` member.
// docs/guides/transactions.md explains them.
//
//   bool const paid = co_await node.transact([&](dunlin::transaction t) -> dunlin::awaitable<bool> {
//       auto ada = co_await t.get<account>("ada");
//       if (ada->balance < price) co_return false;
//       ada->balance -= price;
//       co_return true;
//   });
//
// The function may run several times, so it must have no other effects. An exception or `false` undoes its changes.
// Calls of the node that it awaits join it too (docs/reference/cpp_calls.md).
// Errors   After unknown_outcome or a cancellation, the transaction may have taken effect. After any other, it has not.
// Threads  Use it on the executor of the node.
#pragma once
#include "../crdt/transactional.hpp"
#include "rules.hpp"

namespace dunlin {

/// One run of the function. Its objects are private copies, which refuse changes once the function has returned.
/// Queries show its changes, and page() gives its copies.
class transaction : public object_calls<transaction> {
public:
    /// node::transact() calls this.
    explicit transaction(query_scope in) : scope_(std::move(in)) {}

    ///@{
    /// The same transaction, for the objects of another space than `main`.
    transaction in(space const& other) const { return transaction(query_scope(other).within(scope_.transaction())); }
    transaction in(sharded const& other) const { return transaction(other.scope().within(scope_.transaction())); }
    ///@}

    /// As job_queue::push(). The job exists only if the transaction commits.
    template <class... A> std::string push(job_queue const& to, A&&... a) const {
        return to.within(scope_.transaction()).push(std::forward<A>(a)...);
    }
    /// For bindings, and for queries of dynamic types.
    query_scope const& scope() const { return scope_; }
    /// The executor on which the calls for objects must be awaited.
    any_io_executor executor() const { return scope_.executor(); }

private:
    query_scope scope_;
};

namespace transacting {

/// Returns what a repeat with the same id should get, or nothing to undo the changes.
using body = std::function<awaitable<std::optional<std::string>>(transaction)>;
/// Returns the result of the earlier call with this id, if there was one. `in` is any space of the node.
awaitable<std::optional<std::string>> run(query_scope in, body f, std::optional<std::string> id,
                                          std::chrono::nanoseconds deadline, bool is_read_only = false);
/// The same, but the calls of the node that `f` awaits join the transaction. Inside of another one, it is a part of it.
awaitable<std::optional<std::string>> run_for_program(space in, body f, std::optional<std::string> id,
                                                      std::chrono::nanoseconds deadline, bool is_read_only);

/// True if F can be the function of a node's transaction. Otherwise it stops the compiler, with the reason.
template <class F> constexpr bool can_run() {
    constexpr bool can = requires { requires is_coroutine<std::invoke_result_t<F&, transaction>>; };
    static_assert(can, "node.transact() takes a coroutine: write [&](dunlin::transaction t) -> dunlin::awaitable<void> "
                       "{ ... }; only a threaded_node takes a plain function");
    return can;
}

/// A function that may change what it has captured runs as a copy, so that a later run finds that as it was.
template <class F> using function_of_run =
    std::conditional_t<std::copy_constructible<F> && !std::invocable<F const&, transaction>, F, F&>;

template <bool Keeps, class F, class Result>
awaitable<std::optional<std::string>> run_once(F& f, transaction t, std::optional<Result>& result) {
    function_of_run<F> own = f;
    auto running = own(t);
    if constexpr (std::same_as<Result, nothing>) {
        co_await std::move(running);
    } else {
        auto value = co_await std::move(running);
        result.emplace(std::move(value));
        if constexpr (std::same_as<Result, bool>)
            if (!*result) co_return std::nullopt;
        if constexpr (Keeps) co_return sharding::encoded(*result);
    }
    co_return std::string();
}

template <bool Keeps, class F> std::invoke_result_t<F&, transaction>
run_typed(space in, F f, std::optional<std::string> id, std::chrono::nanoseconds deadline, bool is_read_only = false) {
    using value = typename std::invoke_result_t<F&, transaction>::value_type;
    std::optional<std::conditional_t<std::is_void_v<value>, nothing, value>> result;
    auto running = run_for_program(
        in, [&](transaction t) { return run_once<Keeps>(f, std::move(t), result); }, std::move(id), deadline,
        is_read_only);
    auto const earlier = co_await std::move(running);
    if constexpr (!std::is_void_v<value>) {
        if constexpr (Keeps)
            if (earlier) co_return std::get<0>(sharding::decoded<value>(*earlier, sharding::throw_other_result));
        co_return std::move(*result);
    }
}

} // namespace transacting

template <class F> auto node::transact(F f, time_span<std::chrono::nanoseconds> deadline) const {
    if constexpr (transacting::can_run<F>())
        return transacting::run_typed<false>(main_, std::move(f), std::nullopt, deadline);
}
template <class F> auto node::transact_read_only(F f, time_span<std::chrono::nanoseconds> deadline) const {
    if constexpr (transacting::can_run<F>())
        return transacting::run_typed<false>(main_, std::move(f), std::nullopt, deadline, true);
}
template <class F> auto node::transact_once(std::string id, F f, time_span<std::chrono::nanoseconds> deadline) const {
    if constexpr (transacting::can_run<F>())
        return transacting::run_typed<true>(main_, std::move(f), std::move(id), deadline);
}

} // namespace dunlin
