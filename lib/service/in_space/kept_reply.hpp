// Kept reply: stores the first result of a write request with a repeat key, so that a repeated request gets the same.
// It is stored in the form of an HTTP answer.
//
// The reply is an object in the space of the request, and is written in the same atomic as the change. So every node
// that has the change also has the reply.
//
// A retry may reach a node that has neither, while an earlier attempt has made the change elsewhere, or still waits
// there. So the retry writes a random id into the reply, and waits until all holders have that id, and this node has
// their entries. An earlier attempt has then either shown its reply, or will find the foreign id and change nothing.
// Size  A reply takes about 200 bytes plus the body of the answer, and is kept for a day. daily_total adds up these
//       sizes, so that they can be limited.
#pragma once
#include "../../../crdt/counter.hpp"
#include "../../../crdt/expiry.hpp"
#include "../../../crdt/latest.hpp"
#include "../../../crdt/object.hpp"
#include "../write_request.hpp"

namespace dunlin::service {

struct kept_reply {              // its key: the hash of the Idempotency-Key
    latest<std::string> request; // hash of the request, to recognize a repetition
    latest<std::string> change;  // the same without the parameters that only say how long to wait; empty if it is equal
    latest<std::uint64_t> status; // 0 until the request is answered
    latest<std::string> type, body;
    counter repeats;
    expiry ends;
    latest<std::uint64_t> retry; // the id of the only attempt that may make the change; the first one has 0
};
DUNLIN_OBJECT_AS("dunlin.reply", kept_reply, request, change, status, type, body, repeats, ends, retry)

class reply_keeper {
public:
    static constexpr std::size_t body_max = 64 << 10;

    /// Only a retry that finds no answer waits. It throws unknown_outcome if a holder does not respond in time.
    static awaitable<reply_keeper> open(space in, write_repeat of, std::chrono::milliseconds patience);

    bool has_answer() const { return kept_.exists() && kept_->status.value() != 0; }
    /// Copies the stored result, or refuses another request with the same key. Its receipt covers the first change.
    void repeat(write_result& to) const;
    /// True if the space has kept too many replies for one day.
    bool is_full() const;
    /// Call it in the atomic that makes the change. JSON beyond body_max is taken out of the result. Throws
    /// unknown_outcome, which undoes the atomic, if a retry has taken the place of this attempt.
    void keep(write_result& done) const;
    /// Other errors are not kept, because they recur anyway if the request is repeated.
    void keep_refused_spend(std::string const& why, write_result& done) const;
    /// Call it when that atomic has succeeded.
    void count(write_result const& done) const;

private:
    space in_;
    ref<kept_reply> kept_;
    write_repeat of_;
    std::uint64_t attempt_ = 0; // see kept_reply::retry

    awaitable<void> shut_out_other_attempts(std::chrono::milliseconds patience);
};

} // namespace dunlin::service
