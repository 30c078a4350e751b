// Result queue: sends the large results of one link in pieces, as fast as the caller confirms them. So a result may be
// larger than a message, and many of them do not overflow the link.
// Bounds   Four pieces of 256 KiB are on their way. 1 GiB may wait.
// Threads  It needs no executor.
#pragma once
#include "call_message.hpp"
#include <list>

namespace dunlin::sharding {

class result_queue {
public:
    static bool is_large(call_message const& result) { return result.payload.size() > (32 << 10); }

    /// Returns false if there is no room.
    bool add(call_message result);
    /// Drops what is left of the result of this call.
    void remove(std::uint64_t id);
    void piece_was_taken();
    /// A piece, or behind the last one the result without its payload. Nothing if none may be sent now.
    std::optional<call_message> next();

    bool empty() const { return results_.empty(); }

private:
    struct waiting {
        call_message result;
        std::size_t sent = 0;
    };
    std::list<waiting> results_;
    std::size_t bytes_ = 0, pieces_on_the_way_ = 0;
};

} // namespace dunlin::sharding
