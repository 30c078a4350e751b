// Threaded node: a node with a thread of its own, for programs without an event loop (docs/guides/threads.md).
//
//   dunlin::threaded_node db{dunlin::options().data("state.db")};
//   db.change<page>("home", [](page& p) { p.visits += 1; });
//   if (auto home = db.find<page>("home")) std::cout << home->visits;
//
// Calls block. The functions of transactions, jobs and watches run without the lock of the node, and may block too.
// All others run under that lock, so keep them short.
// Errors   A call throws what its function throws. Under the lock, a call that would wait for itself throws bad_call.
// Threads  Any thread may make any call. None may begin after the destructor has.
#pragma once
#include "threaded_queue.hpp"
#include "threaded_space.hpp"

namespace dunlin {

/// Its calls on objects are those of the space `main`.
class threaded_node : public threaded_space {
public:
    /// Starts the node, and throws if that fails. `prepare` runs before: it can set handlers, or name sharded spaces.
    explicit threaded_node(options const& o = {}, std::function<void(node&)> const& prepare = {});
    /// Calls stop(), and writes its error to standard error.
    ~threaded_node();
    threaded_node(threaded_node const&) = delete;
    threaded_node& operator=(threaded_node const&) = delete;

    /// The space with this name, see node::space().
    threaded_space space(std::string const& name, space_options const& o = {}) const;

    // ---- transactions

    ///@{
    /// Calls f() on this thread as a transaction, and returns its result: see transaction.hpp. Each call of this node
    /// that `f` makes is a part of it, or throws bad_call. `f` may also be a coroutine that takes a transaction.
    template <class F>
    auto transact(F&& f, time_span<std::chrono::nanoseconds> deadline = std::chrono::seconds(10)) const {
        return transacted<false>(std::forward<F>(f), {std::nullopt, deadline, false});
    }
    template <class F>
    auto transact_read_only(F&& f, time_span<std::chrono::nanoseconds> deadline = std::chrono::seconds(10)) const {
        return transacted<false>(std::forward<F>(f), {std::nullopt, deadline, true});
    }
    template <class F>
    auto transact_once(std::string id, F&& f,
                       time_span<std::chrono::nanoseconds> deadline = std::chrono::seconds(10)) const {
        return transacted<true>(std::forward<F>(f), {std::move(id), deadline, false});
    }
    ///@}

    // ---- jobs

    /// The queue of jobs with this name, see threaded_queue.hpp.
    threaded_queue queue(std::string name) const;
    /// As node::every(), for a plain function. It runs on a thread of its own.
    template <class F> void every(std::string name, time_span<std::chrono::milliseconds> period, F work) const {
        if constexpr (blocking::is_plain_function<F>())
            repeat(std::move(name), period, blocking::shared_function(std::move(work)));
    }

    // ---- the node

    /// Waits until all changes that were made so far, in `main` and in named spaces, are on the disk.
    void saved() const;
    /// The same for the disk of a second machine too, see receipt::replicated().
    void replicated(time_span<std::chrono::nanoseconds> deadline = std::chrono::seconds(10)) const;
    /// The same for the archive, see receipt::archived().
    void archived(time_span<std::chrono::nanoseconds> deadline = std::chrono::seconds(10)) const;
    /// See node::address().
    std::string address() const;
    /// Saves everything, and closes the links and the file. Calls that still wait are cancelled, and fail with
    /// `stopped`. So do later reads and changes. Then it waits for the running functions of transactions, jobs and
    /// watches.
    void stop() const;
    /// See node::prepare_stop().
    void prepare_stop() const;
    /// See node::prepare_restart().
    void prepare_restart() const;

private:
    struct transaction_terms {
        std::optional<std::string> id;
        std::chrono::nanoseconds deadline;
        bool is_read_only;
    };

    template <bool Keeps, class F> auto transacted(F&& f, transaction_terms const& terms) const {
        using function = std::decay_t<F>;
        if constexpr (std::invocable<function&, transaction>) {
            static_assert(is_coroutine<std::invoke_result_t<function&, transaction>>,
                          "a plain function needs no transaction parameter: write db.transact([&] { db.get<T>(k) })");
            if constexpr (is_coroutine<std::invoke_result_t<function&, transaction>>) {
                auto const begin = [&](node& n) {
                    return transacting::run_typed<Keeps>(n.scope().in(), function(std::forward<F>(f)), terms.id,
                                                         terms.deadline, terms.is_read_only);
                };
                return blocking::run(*node_, begin);
            }
        } else if constexpr (blocking::is_plain_function<function>()) {
            using result = std::remove_cvref_t<std::invoke_result_t<function&>>;
            using stored = std::conditional_t<std::same_as<result, keep_changes>, bool, result>;
            blocking::outcome<result> made;
            auto const run_once = [&](std::string& kept) {
                std::conditional_t<std::copy_constructible<function> && !std::invocable<function const&>, function, F&>
                    own = f; // see transacting::function_of_run
                if (!made.call(own)) return false;
                if constexpr (Keeps && !std::is_void_v<result>) kept = sharding::encoded<stored>(*made.value);
                return true;
            };
            [[maybe_unused]] auto const earlier = transact(terms, run_once, [&] { made.freeze(); });
            if constexpr (Keeps && !std::is_void_v<result>)
                if (earlier)
                    return result(std::get<0>(sharding::decoded<stored>(*earlier, sharding::throw_other_result)));
            return made.take();
        }
    }

    /// It calls `after` under the lock at the end. `f` sets what a repeat should get.
    /// Returns that of the earlier call with this id, if there was one.
    std::optional<std::string> transact(transaction_terms const& terms, function_view<bool(std::string&)> f,
                                        function_view<void()> after) const;
    void repeat(std::string name, std::chrono::milliseconds period, std::function<void()> work) const;
};

} // namespace dunlin
