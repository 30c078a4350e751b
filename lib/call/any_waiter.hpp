// Any waiter: turns a waiter (waiting.hpp) into the any_completion_handler that a space takes. Private to lib.
#pragma once
#include "waiting.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/error.hpp>

namespace dunlin {

/// Lets the current exception leave run(), without passing through the node, which is in the middle of its work.
void rethrow_on(boost::asio::any_io_executor const& executor);

/// Calls the handler once: with the answer, or with operation_aborted if the call is cancelled first.
template <class Value> class single_answer {
    std::unique_ptr<waiter_for<Value>> who_;
    boost::asio::any_io_executor home_;

public:
    single_answer(std::unique_ptr<waiter_for<Value>> who, boost::asio::any_io_executor const& home)
        : who_(std::move(who)), home_(home) {}
    void answer(boost::system::error_code ec, Value&& value) {
        if (!who_) return;
        auto& who = *who_;
        who.error = ec;
        who.value = std::move(value);
        try {
            who.dispatch({std::move(who_)});
        } catch (...) { rethrow_on(home_); }
    }
    /// The call was cancelled. The caller may be in the middle of anything, so the handler is posted, not called here.
    void give_up() {
        if (!who_) return;
        auto& who = *who_;
        who.error = boost::system::error_code(boost::asio::error::operation_aborted);
        who.post({std::move(who_)}, home_);
    }
};

template <class Value> struct any_handler_of {
    using type = boost::asio::any_completion_handler<void(boost::system::error_code, Value)>;
    static auto answer(std::shared_ptr<single_answer<Value>> one) {
        return [one](boost::system::error_code ec, Value value) { one->answer(ec, std::move(value)); };
    }
};
template <> struct any_handler_of<nothing> {
    using type = boost::asio::any_completion_handler<void(boost::system::error_code)>;
    static auto answer(std::shared_ptr<single_answer<nothing>> one) {
        return [one](boost::system::error_code ec) { one->answer(ec, {}); };
    }
};

/// `home` is the executor of the call's space. After a cancellation, a handler without an executor runs there.
template <class Value> typename any_handler_of<Value>::type handler_of(std::unique_ptr<waiter_for<Value>> who,
                                                                       boost::asio::any_io_executor const& home) {
    auto slot = who->slot;
    auto one = std::make_shared<single_answer<Value>>(std::move(who), home);
    typename any_handler_of<Value>::type handler(
        boost::asio::bind_cancellation_slot(slot, any_handler_of<Value>::answer(one)));
    // When the call is cancelled, answer with operation_aborted. The callback for this goes into the cancellation slot
    // of `handler`. So a class that keeps a list of waiting handlers can replace the callback with its own, which
    // removes the cancelled handler from the list.
    if (auto own = boost::asio::get_associated_cancellation_slot(handler); own.is_connected())
        own.assign([weak = std::weak_ptr(one)](boost::asio::cancellation_type type) {
            auto o = weak.lock();
            if (o && type != boost::asio::cancellation_type::none) o->give_up();
        });
    return handler;
}

/// For callbacks that must be copyable.
template <class Value>
auto shared_handler_of(std::unique_ptr<waiter_for<Value>> who, boost::asio::any_io_executor const& home) {
    return std::make_shared<typename any_handler_of<Value>::type>(handler_of(std::move(who), home));
}

/// Passes an answer on to another waiter, after `convert(error, value)`, which may change the error.
template <class Value, class Inner, class Convert> class converting_waiter final : public waiter_for<Inner> {
    std::unique_ptr<waiter_for<Value>> to_;
    Convert convert_;

public:
    converting_waiter(std::unique_ptr<waiter_for<Value>> to, Convert convert)
        : to_(std::move(to)), convert_(std::move(convert)) {
        this->slot = to_->slot;
    }
    void call() override {
        auto ec = this->error.code();
        if (!ec) to_->value = convert_(ec, std::move(this->value));
        to_->error = ec;
        to_->call();
    }
    boost::asio::any_io_executor executor() const override { return to_->executor(); }
    void dispatch(answered_waiter who) override { to_->dispatch(std::move(who)); }
    void post(answered_waiter who, boost::asio::any_io_executor const& home) override {
        to_->post(std::move(who), home);
    }
};

/// Makes a call that converts the value of `inner`, unless that fails. `convert` runs on the handler's executor.
template <class Value, class Inner, class Convert>
call_start<Value> converted(call_start<Inner> inner, Convert convert) {
    return [inner = std::move(inner), convert](auto who) {
        inner(std::make_unique<converting_waiter<Value, Inner, Convert>>(std::move(who), convert));
    };
}

} // namespace dunlin
