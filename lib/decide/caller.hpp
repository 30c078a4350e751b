// Caller: keeps the requests of this node until the decider has answered them, or their deadlines have passed.
//
// It sends them in order. It sends all again, as a new attempt, when the decider or the link to it changes, and when no
// reply has come for a time, which doubles from three seconds. Replies to earlier attempts are ignored. So when a
// request is answered, no copy of it is still on its way.
// Threads  It uses no clock, and needs no executor.
#pragma once
#include "../../net/mesh/mesh.hpp"
#include "consensus.hpp"
#include "request.hpp"
#include <boost/asio/any_completion_handler.hpp>

namespace dunlin::deciding {

using result_handler = boost::asio::any_completion_handler<void(boost::system::error_code, result)>;

class caller {
public:
    struct route {
        deciding::term term;
        peer_number peer = 0;
        bool operator==(route const&) const = default;
    };

    /// A node has two callers, so that its lease does not wait behind other requests. The urgent one has odd attempts.
    explicit caller(bool is_urgent = false) : attempt_(is_urgent ? 1 : 0) {}

    /// With instant::max(), the request waits for ever. Handlers may add requests.
    void add(request r, instant deadline, result_handler done, instant now);
    /// Returns the next message for the decider, if there is something to send. The clock of the decider is at least
    /// `ahead` of ours.
    std::optional<call_message> next_message(route const& to, instant now, instant ahead);
    void receive(reply_message&& reply, instant now);
    /// Fails the requests whose deadline is `until` or earlier.
    void fail(instant until, boost::system::error_code why);
    /// Fails the requests that name a lease.
    void forget_leases();

    std::size_t size() const { return calls_.size(); }
    /// True if the last request is late, and has no answer yet.
    bool ends_with_late() const { return !calls_.empty() && calls_.rbegin()->first > last_awaited_; }
    instant first_deadline() const { return deadlines_.empty() ? instant::max() : deadlines_.begin()->first; }
    /// Since when requests have waited without any reply. Nothing if none waits.
    std::optional<instant> waits_since() const { return calls_.empty() ? std::nullopt : std::optional(heard_at_); }

private:
    static constexpr std::chrono::seconds first_patience{3}, longest_patience{48};
    struct call {
        deciding::request request;
        instant deadline;
        result_handler done;
    };
    std::map<std::uint64_t, call> calls_; // by id
    std::set<std::pair<instant, std::uint64_t>> deadlines_;
    std::uint64_t last_id_ = 0, last_sent_ = 0, last_awaited_ = 0, attempt_;
    std::chrono::seconds patience_ = first_patience;
    std::size_t sent_bytes_ = 0; // of the requests of this attempt that have no reply yet
    route route_;
    instant heard_at_{}, sent_at_{}, late_until_ = instant::min();

    result_handler take(std::uint64_t id);
};

struct callers {
    caller usual, urgent{true};

    caller& of(request const& r) { return r.is_urgent() ? urgent : usual; }
    std::array<caller*, 2> both() { return {&urgent, &usual}; }
    std::optional<instant> waits_since() const {
        auto const a = usual.waits_since(), b = urgent.waits_since();
        return a && b ? std::min(a, b) : a ? a : b;
    }
};

} // namespace dunlin::deciding
