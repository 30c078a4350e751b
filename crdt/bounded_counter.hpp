// type: kind B
// Bounded counter: a number that never falls below zero. Each node spends without asking the others (escrow).
//
// Concurrent  all deposits and spends count. A deposit of n creates n rights to spend. Each right is in one place, and
//             a node spends only the rights that it has.
//
// Rights move between these places. lib/space/features/rights.hpp allows only moves that were confirmed.
//   deposit n --> pocket of this run --try_spend--> spent
//                   |      ^    |
//          put back v      |    +--give--> reserve of another node
//              reserve of this node
// The value is deposited - spent. It is at least 0 in every causally consistent state.
//
// The state has a share for each writer. A share has the number of the entry that last changed it, and the writer's
// sums: `deposited`, `spent`, `pocketed` (moved into the pocket, minus put back), `wanted` (requested), and the gifts
// to each other writer. Only its writer changes a share, so the share with the later number replaces the other one as a
// whole.
//
// The pocket of a writer is pocketed - spent - gifts. The reserve of a node is the sum of deposited - pocketed over all
// its writers, plus the gifts that these writers have received. A later run does not inherit the pocket of a run that
// died, because nobody knows how much the dead run has spent until it is closed. A later run of the node can then
// release that pocket, which adds it to the reserve. A release is recorded as a gift of 1 to the closed run, and
// `pocketed` grows by 1 too, so that no sum of rights changes. There are no other gifts between the runs of one node.
//
// The shares of a node's retired runs are folded (merged) into one. This changes no reserve, because the folded share
// keeps the pockets that are not released: that of its last run as its own pocket, the others as gifts to their runs.
// Files of release 0.2 lack these pockets. So digests leave them out, and a join prefers the side that has them.
//
// A delta has the new totals of the sums that have changed, and the bits of `parts` say which these are. A state has
// all shares (notation: bytes/codec.hpp):
//   delta := u parts | [u deposited] [u spent] [u pocketed] [u wanted] [u n, n x {u writer, u sum}]
//   state := u n, n x {u writer, u number, u deposited, u spent, u pocketed, u wanted, u m, m x {u writer, u sum}}
//
// The counter also works as an upper bound: deposit the number of items for sale, and spent() never exceeds that
// number. It cannot be inside a map: map<K, bounded_counter> does not compile. A node can erase the counter's object
// only if all rights are in the pocket of that node.
// State   It has a share for each run that changed it and is not closed, and one for each node. Each pocket that
//         is not released adds a gift.
// Size    It takes 40 bytes, 150 more after the first change, and 64 per writer.
// Cost    deposit, try_spend and value are O(1), and do not allocate after the first change. A delta has 2 to 10 bytes.
// Errors  out_of_bound if the sum of this writer's deposits would not fit into 63 bits. bad_amount for a negative
//         amount.
// Source  Balegas et al. 2015, Extending Eventually Consistent Cloud Databases for Enforcing Numeric Invariants (SRDS).
//         Pockets, and rights that belong to a run, are dunlin's own additions.
#pragma once
#include "counter.hpp"
#include <span>

namespace dunlin {

class bounded_counter : public field {
public:
    struct gift {
        std::uint32_t to; // slot of the receiving writer; any run of its node may use the gift
        std::int64_t sum;
        bool operator==(gift const&) const = default;
    };
    struct share {
        dot at; // the entry that last changed this share
        std::int64_t deposited = 0, spent = 0, pocketed = 0, wanted = 0;
        std::vector<gift> gifts; // sorted by slot

        wide_int given() const;
        std::int64_t given_to(std::uint32_t slot) const;
        void add_gift(std::uint32_t to, std::int64_t sum);
        wide_int pocket() const { return wide_int(pocketed) - spent - given(); }
        bool is_folded() const { return at.number() == dot::number_max; }
    };

    bounded_counter() = default;
    bounded_counter(bounded_counter&& other);
    ~bounded_counter() { delete body_; }

    /// Adds n >= 0. This node can spend it at once.
    void deposit(std::int64_t n);
    /// Spends n >= 0 from the rights that this node has. If it has too few, spends nothing and returns false. Other
    /// nodes may still have rights: ref::spend fetches them. After a refusal, rights also move here automatically.
    bool try_spend(std::int64_t n) {
        if (n < 0) [[unlikely]]
            throw_bad_amount("try_spend", n);
        if (n > available_) [[unlikely]]
            return miss(n);
        if (n == 0) return true;
        touch();
        available_ -= n;
        total_ = saturated(wide_int(total_) - n);
        own_body().turn.spent += n;
        if (available_ < low_) [[unlikely]]
            run_low(n);
        return true;
    }

    /// Deposits minus spends, as far as this replica has seen. Saturates at the ends of 64 bits. O(1).
    std::int64_t value() const { return total_; }
    operator std::int64_t() const { return total_; }
    /// How much try_spend can spend on this node now. O(1).
    std::int64_t available() const { return available_; }
    /// The sums over all writers. They saturate. O(writers).
    std::int64_t deposited() const;
    std::int64_t spent() const;
    bounded_counter& operator=(std::int64_t) = delete; // use deposit(n) and try_spend(n)
    void operator+=(std::int64_t) = delete;            // use deposit(n)
    void operator-=(std::int64_t) = delete;            // use try_spend(n), or `co_await ref.spend(...)`

    static type_ops const& of();

    // ---- functions with which the space moves rights (lib/space/features/rights.hpp). They name writers by their
    // slots.
    std::span<share const> shares() const {
        return body_ ? std::span<share const>(body_->shares) : std::span<share const>();
    }
    /// Returns the reserve of a node; `mine(slot)` is true for the writers of that node. The result can be negative if
    /// a run took rights from the reserve and died, and a later run took them again before it learned of that.
    template <class F> wide_int reserve(F mine) const {
        wide_int sum = 0;
        for (auto& s : shares()) {
            if (mine(s.at.slot())) sum += wide_int(s.deposited) - s.spent - s.given();
            for (auto& g : s.gifts)
                if (mine(g.to)) sum += g.sum;
        }
        each_pocket(mine, [&](std::uint32_t, wide_int n) { sum -= n; });
        if (!body_) return sum;
        for (auto& g : body_->turn.gifts)
            if (mine(g.to)) sum += g.sum;
        return sum - (body_->turn.pocketed - body_->turn.deposited);
    }
    /// Calls f(slot, rights) for the pocket of each run of a node, unless it is empty or released.
    template <class Mine, class F> void each_pocket(Mine mine, F f) const {
        if (!body_) return;
        slot_set released;
        auto add_releases = [&](share const& s) {
            for (auto& g : s.gifts)
                if (mine(g.to)) released.add(g.to);
        };
        for (auto& s : shares())
            if (!s.is_folded() && mine(s.at.slot())) add_releases(s);
        if (self_ == nobody || mine(self_)) add_releases(body_->turn);
        for (auto& s : shares()) {
            if (!mine(s.at.slot())) continue;
            if (auto n = s.pocket(); n > 0 && !released.has(s.at.slot())) f(s.at.slot(), n);
            if (!s.is_folded()) continue;
            for (auto& g : s.gifts)
                if (mine(g.to) && !released.has(g.to)) f(g.to, wide_int(g.sum));
        }
    }
    /// Adds the pocket of `run`, a closed run of this node, to the reserve. Doing so twice does no harm. Returns false
    /// if this writer has reached the limit of what it can pocket; a later run can release the pocket then.
    bool release(std::uint32_t run);
    /// Forgets all shares, without an entry, and books their sums as this run's. The rights go to its reserve. Only for
    /// the single node of a restored cluster, whose peers will get the state and not the log.
    void take_over();
    /// Moves n from the reserve to the pocket. These rights can be spent only after confirm(). Returns how much was
    /// moved. That may be less than n, because the total that one writer can pocket is limited.
    std::int64_t pocket(std::int64_t n);
    void confirm(std::int64_t n);
    /// Undoes a pocket(n) that was not confirmed: the n rights return to the reserve.
    void give_up(std::int64_t n);
    /// Moves n from the pocket to the reserve, at most what is available.
    void put_back(std::int64_t n);
    /// Gives n from the pocket to the node of writer `to`, at most what is available.
    void give(std::uint32_t to, std::int64_t n);
    void want(std::int64_t n);
    /// Withdraws all requests for rights (see want()) that were not fulfilled.
    void want_no_more();
    /// True if the counter has notified the space since the last take_missed(). It notifies the space of a refused
    /// spend, of a deposit, and when the pocket falls below the amount given to set_low().
    bool has_notified() const { return body_ && body_->notified; }
    /// Returns the greatest amount that try_spend has refused since the last call.
    std::int64_t take_missed();
    /// Returns how many rights were missing for the last refused spend, or 0 if none was refused since the last call.
    std::int64_t take_lack() { return body_ ? std::exchange(body_->lack, 0) : 0; }
    /// Returns the amount of the spend with which the pocket ran low, or 0 if it did not since the last call.
    std::int64_t take_low_spend() { return body_ ? std::exchange(body_->low_spend, 0) : 0; }
    /// Makes try_spend notify the space once, when fewer than n rights are left in the pocket.
    void set_low(std::int64_t n) { low_ = n; }
    /// True if a delta asks other nodes for rights. `parts` is the first number of the delta. Its bits say which sums
    /// the delta contains, and 8 stands for `wanted`.
    static bool says_wish(std::uint64_t parts) { return parts & 8; }

private:
    friend class bounded_counter_ops;
    struct body {
        std::vector<share> shares; // one for each writer, sorted by slot
        share turn;                // what this turn adds to this writer's share
        std::int64_t held = 0;     // rights in the pocket that are not confirmed yet
        std::int64_t held_in_turn = 0;
        std::int64_t missed = 0, lack = 0, low_spend = 0;
        bool notified = false;
    };
    static constexpr auto sum_max = std::numeric_limits<std::int64_t>::max();
    static constexpr std::uint32_t nobody = ~std::uint32_t(0);
    std::uint32_t self_ = nobody; // this node's writer, once known
    std::int64_t available_ = 0, total_ = 0, low_ = 0;
    body* body_ = nullptr;

    /// Returns a + b, saturated. Decoded numbers are never negative, but the sum of forged numbers could overflow.
    static std::int64_t plus(std::int64_t a, std::int64_t b) { return saturated(wide_int(a) + b); }
    body& own_body() { return body_ ? *body_ : *(body_ = new body); }
    share const* find(std::uint32_t writer) const;
    share& make(dot at);
    void put(share const& s);
    bool miss(std::int64_t n);
    void run_low(std::int64_t n);
    void notify();
    void settle_turn();
    void recount();
};
static_assert(sizeof(bounded_counter) == 40);

} // namespace dunlin
