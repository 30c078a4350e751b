// Transaction mark: tells a call that the function of a transaction makes it. Private to lib.
//
// That function runs on an executor of its own, which has the mark. So a call that is awaited knows it for certain,
// and can join the transaction. A call that is not awaited has only now(). That is also set while the function starts
// another coroutine, which therefore counts as a part of the function until it first waits.
#pragma once
#include "../error.hpp"
#include "wrapping_executor.hpp"

namespace dunlin {

class transaction_view;

[[noreturn]] inline void throw_not_in_transaction(char const* call) {
    throw_bad_call(std::string(call) +
                   " cannot be a part of a transaction, which may run several times; call it before or after");
}

class transaction_mark final : public handler_wrapper {
public:
    boost::asio::any_io_executor const running_on; // that of the node
    std::shared_ptr<transaction_view> running;     // null unless the function runs

    /// `caller` may wrap the executor of the node.
    transaction_mark(boost::asio::any_io_executor const& caller, boost::asio::any_io_executor of_node)
        : handler_wrapper(caller), running_on(std::move(of_node)) {}

    ///@{
    /// Null unless a function runs.
    static transaction_mark* now() { return of_handler_ && of_handler_->running ? of_handler_ : nullptr; }
    static transaction_mark* of(boost::asio::any_io_executor const& executor) {
        auto* const mark = dynamic_cast<transaction_mark*>(handler_wrapper::of(executor));
        return mark && mark->running ? mark : nullptr;
    }
    ///@}
    /// For a call whose effect a transaction could not undo.
    static void refuse(char const* call) {
        if (now()) throw_not_in_transaction(call);
    }

    /// Sets the mark of this thread while it exists.
    class scope {
        transaction_mark* const before_;

    public:
        explicit scope(transaction_mark* mark) : before_(std::exchange(of_handler_, mark)) {}
        ~scope() { of_handler_ = before_; }
        scope(scope const&) = delete;
        scope& operator=(scope const&) = delete;
    };

private:
    static inline thread_local constinit transaction_mark* of_handler_ = nullptr;

    void run(function_view<void()> handler) override {
        scope const marked(this);
        handler();
    }
};

} // namespace dunlin
