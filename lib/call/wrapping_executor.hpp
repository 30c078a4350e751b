// Wrapping executor: runs each handler on another executor, inside of a function that prepares the thread for it. So a
// coroutine has that setting whenever it runs, and other handlers of the same thread do not. Private to lib.
#pragma once
#include "function_view.hpp"
#include <boost/asio/any_io_executor.hpp>
#include <boost/smart_ptr/intrusive_ptr.hpp>
#include <boost/smart_ptr/intrusive_ref_counter.hpp>

namespace dunlin {

class handler_wrapper : public boost::intrusive_ref_counter<handler_wrapper> {
public:
    boost::asio::any_io_executor const below;

    explicit handler_wrapper(boost::asio::any_io_executor const& on);
    handler_wrapper(handler_wrapper const&) = delete;
    handler_wrapper& operator=(handler_wrapper const&) = delete;
    virtual ~handler_wrapper() = default;

    /// It keeps this object alive, but does not keep an io_context from running out of work.
    boost::asio::any_io_executor executor();
    /// Null for any other executor.
    static handler_wrapper* of(boost::asio::any_io_executor const& executor);

private:
    class wrapping;
    boost::asio::any_io_executor const posting_;

    virtual void run(function_view<void()> handler) = 0;
};

} // namespace dunlin
