// Handshake limiter: limits how many unknown callers (strangers) are in a handshake at a time, so that they cannot
// exhaust a node.
//
// The listener waits as long as comes_after() says, accepts a connection, and calls enter(). If that returns no pass,
// it closes the connection. When the first frame has a correct MAC of the cluster key, the stranger has "shown the
// key", and the listener calls shows_key(). If that returns false, it closes the connection before any key exchange.
//
// There are two limits on half-open connections: one for all hosts together, and one for each host. When a limit is
// reached, the limiter disconnects the oldest stranger that has not shown the key, and lets the new one in. A node that
// has the key shows it within one round trip, so silent sockets cannot keep it out, however many there are. If all
// strangers have shown the key, the new one is refused.
//
// Two token buckets limit the work. The first is for handshakes, which cost 150 us each. Only a stranger that shows the
// key takes a token. A completed handshake gives its token back, so a script can call the program `dunlin` in a loop.
// The second bucket is for all accepted connections, which cost 40 us each. Callers above that rate wait in the short
// queue of the operating system, and then on their own machines. So a flood slows no link. A flood does keep new nodes
// out, but members that know of a new node dial it themselves.
//
// Each node that has completed a handshake raises the limits of its host by one connection and by one handshake a
// second. So many nodes on one host link quickly. The limiter counts by host, because the node is not known before the
// handshake ends. It requires a completed handshake, because anybody can record a first frame and send it again.
//
// State   It tracks up to 64 strangers, and more if they call from hosts with known nodes. It remembers up to 1,024
//         nodes that have completed a handshake.
// Threads Used only on one executor. A pass must be destroyed before its limiter. The limiter reads no clock: the
//         caller passes in the current time.
#pragma once
#include "../../crdt/causal/writer.hpp"
#include <algorithm>
#include <chrono>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace dunlin {

/// A rate per second; after a pause, up to `burst` are allowed at once.
struct rate {
    std::uint32_t per_second, burst;
};

class bucket {
    rate rate_;
    std::chrono::nanoseconds full_at_{0}; // when the bucket will be full again

    std::chrono::nanoseconds token() const {
        return std::chrono::nanoseconds(std::chrono::seconds(1)) / rate_.per_second;
    }

public:
    explicit bucket(rate r) : rate_(r) {}
    void set_rate(rate r) { rate_ = r; }
    /// Takes one token and returns 0. If there is none, returns how long to wait for one.
    std::chrono::nanoseconds take(std::chrono::nanoseconds now) {
        auto after = std::max(full_at_, now) + token();
        if (auto lacks = after - now - token() * rate_.burst; lacks.count() > 0) return lacks;
        full_at_ = after;
        return {};
    }
    void give_back() { full_at_ -= token(); }
};

struct handshake_limits {
    std::size_t half_open = 64;
    std::size_t half_open_per_host = 4;
    rate handshakes{20, 20};
    rate looked_at{250, 64};
};

class handshake_limiter {
    struct stranger {
        std::string host;
        std::function<void()> out;
        bool showed_key = false, put_out = false;
        bool took_token = false; // it took a token from the bucket handshakes_, which completed() returns
    };
    struct acquaintance { // a host with nodes that have completed a handshake
        std::set<node_id> nodes;
        bucket handshakes{{1, 1}};
    };
    static constexpr std::size_t known_most = 1024;
    using place = std::shared_ptr<stranger>;
    handshake_limits limits_;
    std::list<place> inside_; // the strangers that are in a handshake, oldest first
    bucket handshakes_, looked_at_;
    std::map<std::string, acquaintance, std::less<>> known_;
    std::size_t known_nodes_ = 0;

public:
    class pass {
        handshake_limiter* limiter_ = nullptr;
        place at_;
        friend handshake_limiter;
        pass(handshake_limiter& g, place at) : limiter_(&g), at_(std::move(at)) {}

    public:
        pass(pass&& other) noexcept : limiter_(std::exchange(other.limiter_, nullptr)), at_(std::move(other.at_)) {}
        pass& operator=(pass&& other) noexcept {
            std::swap(limiter_, other.limiter_);
            std::swap(at_, other.at_);
            return *this;
        }
        ~pass() {
            if (limiter_) limiter_->inside_.remove(at_);
        }
        /// Call it when the stranger has shown the key. Takes a handshake token, and returns false if none is left.
        /// With a token, the stranger is no longer disconnected to make room.
        [[nodiscard]] bool shows_key(std::chrono::nanoseconds now) {
            auto known = limiter_->known_.find(at_->host);
            bool returns = known != limiter_->known_.end() && known->second.handshakes.take(now).count() == 0;
            if (!returns && limiter_->handshakes_.take(now).count() > 0) return false;
            at_->took_token = !returns;
            return at_->showed_key = true;
        }
        /// Call it when the handshake has succeeded. Gives the token back, because the caller has now proved that it
        /// has the key and did not just repeat a recorded first frame.
        void completed() {
            if (std::exchange(at_->took_token, false)) limiter_->handshakes_.give_back();
        }
        /// True if the stranger was disconnected to make room for another stranger.
        bool put_out() const { return at_->put_out; }
    };

    explicit handshake_limiter(handshake_limits limits = {})
        : limits_(limits), handshakes_(limits.handshakes), looked_at_(limits.looked_at) {}

    /// Returns zero if a connection may be accepted now. Otherwise returns how long to wait before asking again.
    std::chrono::nanoseconds comes_after(std::chrono::nanoseconds now) { return looked_at_.take(now); }

    /// Admits a new connection, if there is room. `host` has no port (see host_of). `out` closes the connection.
    /// Without `out`, the stranger is never disconnected to make room.
    std::optional<pass> enter(std::string_view host, std::function<void()> out = {}) {
        auto of_host =
            std::size_t(std::count_if(inside_.begin(), inside_.end(), [&](auto& s) { return s->host == host; }));
        auto known = known_.find(host);
        auto more = known == known_.end() ? 0 : known->second.nodes.size();
        bool share_taken = of_host >= limits_.half_open_per_host + more;
        if ((share_taken || inside_.size() >= limits_.half_open + more) &&
            !put_one_out(share_taken ? host : std::string_view()))
            return {};
        auto at = inside_.emplace_back(std::make_shared<stranger>(stranger{std::string(host), std::move(out)}));
        return pass(*this, at);
    }
    std::size_t half_open() const { return inside_.size(); }

    /// Records that node `n` on this host has completed a handshake. This raises the limits of the host.
    void knows(std::string_view host, node_id const& n) {
        // If too many nodes are known, forget them all. Each is added again when it reconnects.
        if (known_nodes_ >= known_most) {
            known_.clear();
            known_nodes_ = 0;
        }
        auto it = known_.find(host);
        if (it == known_.end()) it = known_.try_emplace(std::string(host)).first;
        auto& nodes = it->second.nodes;
        if (!nodes.insert(n).second) return;
        ++known_nodes_;
        it->second.handshakes.set_rate({std::uint32_t(nodes.size()), std::uint32_t(nodes.size())});
    }

private:
    bool put_one_out(std::string_view host) {
        auto it = std::find_if(inside_.begin(), inside_.end(),
                               [&](auto& s) { return !s->showed_key && s->out && (host.empty() || s->host == host); });
        if (it == inside_.end()) return false;
        auto at = *it;
        inside_.erase(it);
        at->put_out = true;
        at->out();
        return true;
    }
};

} // namespace dunlin
