// Stop signal: a cancellation signal that lives until an emitted cancellation has been handled.
//
// co_spawn does not pass a cancellation on at once. It dispatches a handler that points into the signal's slot. If the
// executor posts this handler, the coroutine may end and the signal may be destroyed before the handler runs. So after
// emit(), the signal is kept until everything that was posted so far has run.
//
// Threads  It is used on its executor.
// Size     It needs one allocation.
// Source   See co_spawn_cancellation_handler in Boost.Asio 1.81. The simulator has found the problem.
#pragma once
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/post.hpp>
#include <memory>

namespace dunlin {

class stop_signal {
    boost::asio::any_io_executor executor_;
    std::shared_ptr<boost::asio::cancellation_signal> signal_ = std::make_shared<boost::asio::cancellation_signal>();
    bool asked_ = false;

public:
    explicit stop_signal(boost::asio::any_io_executor e) : executor_(std::move(e)) {}
    stop_signal(stop_signal const&) = delete;
    stop_signal& operator=(stop_signal const&) = delete;
    ~stop_signal() {
        if (asked_) boost::asio::post(executor_, [kept = std::move(signal_)] {});
    }

    boost::asio::cancellation_slot slot() { return signal_->slot(); }
    void emit(boost::asio::cancellation_type how) {
        asked_ = true;
        signal_->emit(how);
    }
};

} // namespace dunlin
