// Any waiter: turns a waiter (waiting.hpp) into the any_completion_handler that a space takes. Private to lib.
#pragma once
#include "waiting.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/error.hpp>

namespace dunlin {

/// Calls the handler once: with the answer, or with operation_aborted if the call is cancelled first.
template <class Value> class single_answer {
    std::unique_ptr<waiter_for<Value>> who_;

    void finish(boost::system::error_code ec, bool now) {
        auto& who = *who_;
        who.error = ec;
        who.finish({std::move(who_)}, now);
    }

public:
    explicit single_answer(std::unique_ptr<waiter_for<Value>> who) : who_(std::move(who)) {}
    void answer(boost::system::error_code ec, Value&& value) {
        if (!who_) return;
        who_->value = std::move(value);
        finish(ec, true);
    }
    /// The call was cancelled. The caller may be in the middle of anything, so the handler is posted, not called here.
    void give_up() {
        if (who_) finish(boost::asio::error::operation_aborted, false);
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

template <class Value> typename any_handler_of<Value>::type handler_of(std::unique_ptr<waiter_for<Value>> who) {
    auto slot = who->slot;
    auto one = std::make_shared<single_answer<Value>>(std::move(who));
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
template <class Value> auto shared_handler_of(std::unique_ptr<waiter_for<Value>> who) {
    return std::make_shared<typename any_handler_of<Value>::type>(handler_of(std::move(who)));
}

} // namespace dunlin
