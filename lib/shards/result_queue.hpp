// Result queue: sends the results of one link as fast as the caller confirms them, so that they never overflow it.
//
// A large result goes in pieces, and so may be larger than a message. Small ones go whole, and pass the large ones.
// Behind each 256 KiB of them follows an empty piece, only to be confirmed.
// Bounds   2 MiB are on their way, and half of that may be large results. 1 GiB may wait.
// Threads  It needs no executor.
#pragma once
#include "call_message.hpp"
#include <deque>
#include <list>

namespace dunlin::sharding {

class result_queue {
public:
    /// Returns false if there is no room.
    bool add(call_message result);
    /// Drops what is left of the large result of this call.
    void remove(std::uint64_t id);
    void piece_was_taken();
    /// A small result, a piece, or behind the last piece its result without the payload. Nothing if none may go now.
    std::optional<call_message> next();

    bool empty() const { return small_.empty() && large_.empty(); }

private:
    struct waiting {
        call_message result;
        std::size_t sent = 0;
    };
    std::deque<call_message> small_;
    std::list<waiting> large_;
    std::size_t bytes_ = 0, pieces_on_the_way_ = 0;
    std::size_t unconfirmable_ = 0; // bytes of small results since the last empty piece
};

} // namespace dunlin::sharding
