// Shared save: lets requests that change a space at about the same time wait for the disk together. For three requests:
//
//   change, wait ─┐
//   change, wait ─┼─▶ one seal makes one entry ─▶ the entry is saved ─▶ all three are answered
//   change, wait ─┘
//
// The seal is posted, so it runs after all requests that have already arrived. These requests share one entry and one
// write, and no timer delays them. If the requests of a space have come one by one, as those of a shard often do, the
// next one with `wait=no` is sealed and answered at once.
// Threads  It runs on the executor of the space.
#pragma once
#include "../space.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <boost/asio/awaitable.hpp>
#include <vector>

namespace dunlin::web {

class shared_save : public std::enable_shared_from_this<shared_save> {
    using handler = boost::asio::any_completion_handler<void(boost::system::error_code, std::string)>;
    space const space_;
    std::vector<handler> for_disk_, for_seal_;
    std::chrono::nanoseconds last_came_{};
    std::size_t came_alone_ = 0; // requests in a row

    receipt last() const;
    void seal();

public:
    explicit shared_save(space s) : space_(std::move(s)) {}
    /// Waits until all changes that were made before this call are saved, or only sealed. Returns their token.
    awaitable<std::string> wait(bool needs_disk);
    /// Counts a request. Returns true if no other one is likely to share its entry.
    bool comes_alone();
    /// The token of all changes that are sealed.
    std::string token() const { return last().token(); }
};

} // namespace dunlin::web
