// Kept reply: stores the first answer to a request with an Idempotency-Key, so that a repeated request gets the same
// answer.
//
// The reply is an object in the space of the request, and is written in the same atomic as the change. So every node
// that has the change also has the reply. A node that has not received them yet accepts the request again, and the
// change is made twice. docs/gateway.md says when that can happen.
// Size  A reply takes about 200 bytes plus the body of the answer, and is kept for a day. daily_total adds up these
//       sizes, so that the gateway can limit them.
#pragma once
#include "../../crdt/counter.hpp"
#include "../../crdt/expiry.hpp"
#include "../../crdt/latest.hpp"
#include "../../crdt/object.hpp"
#include "../ref.hpp"
#include "../space.hpp"
#include "response.hpp"
#include <array>

namespace dunlin::web {

struct kept_reply {              // its key: the hash of the Idempotency-Key
    latest<std::string> request; // hash of the request, to recognize a repetition
    latest<std::string> change;  // the same without the parameters that only say how long to wait; empty if it is equal
    latest<std::uint64_t> status;
    latest<std::string> type, body;
    counter repeats;
    expiry ends;
};
DUNLIN_OBJECT_AS("dunlin.reply", kept_reply, request, change, status, type, body, repeats, ends)

/// A sum over the last 24 hours, rounded up to whole hours.
class daily_total {
    std::array<std::size_t, 25> by_hour_{};
    std::int64_t hour_ = 0; // the latest hour that was counted

public:
    std::size_t sum(std::chrono::milliseconds now);
    void add(std::size_t n, std::chrono::milliseconds now);
};

class reply_keeper {
    ref<kept_reply> kept_;
    std::string request_, change_;

public:
    static constexpr std::size_t body_max = 64 << 10;

    /// Looks for the answer to `q`, which has an Idempotency-Key. Keys in different scopes have nothing to do with each
    /// other.
    static awaitable<reply_keeper> open(space in, request const& q, std::string scope);

    bool has_answer() const { return kept_.exists(); }
    /// True if the answer was kept for this request, and not for another one with the same key.
    bool is_same_request() const;
    /// Copies the stored answer into `a`. Waiting on the returned receipt also waits for the original change.
    receipt repeat(space const& in, response& a) const;
    /// Stores the answer `a`. If its body exceeds body_max, first changes `a` to status 204 without a body. Call it in
    /// the atomic that makes the change.
    void keep(response& a) const;
    /// Writes the answer for a new key, when gateway_options::kept_max() is reached.
    static void refuse_more(response& a);
    /// About how many bytes a kept answer takes.
    static std::size_t size_of(response const& a) { return 200 + a.body.size(); }
};

} // namespace dunlin::web
