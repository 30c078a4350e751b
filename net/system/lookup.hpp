// Lookup: finds the addresses of a host name, with the resolver of the system.
//
// Asio does all lookups of a context on one thread. If a name server does not answer, that thread delays all other
// names, and the end of the program. Here each name has its own thread, and only callers that asked for the name wait.
//
// Limits   A program looks up at most `threads_max` names at a time. Further names wait in a queue. Lookups of the same
//          name at the same time share one answer.
// Threads  Any thread may use it. The handler is called once, on the executor, or is destroyed with its context.
#pragma once
#include <boost/asio/any_completion_handler.hpp>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/ip/address.hpp>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace dunlin {

class lookup {
public:
    static constexpr int threads_max = 16;
    using error_code = boost::system::error_code;
    using addresses = std::vector<boost::asio::ip::address>;
    using handler = boost::asio::any_completion_handler<void(error_code, addresses)>;

    /// Calls `done` with the addresses, or with an error if there are none.
    static std::shared_ptr<lookup> begin(boost::asio::any_io_executor const& executor, std::string const& host,
                                         handler done);
    /// Posts the handler with this result, unless it was called or dropped before. If a thread is still looking up the
    /// name, that thread keeps running, because the system's resolver cannot be interrupted.
    void answer(error_code error, addresses found);
    /// Destroys the handler without calling it, because its io_context is being destroyed.
    void drop();

private:
    struct waiting {
        boost::asio::any_io_executor executor;
        boost::asio::any_io_executor work; // counts as outstanding work, so the context keeps running
        handler done;
    };
    std::mutex mutex_;
    std::optional<waiting> waiting_;
};

} // namespace dunlin
