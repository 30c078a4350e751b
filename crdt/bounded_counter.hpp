// type: kind B
// Bounded counter: a number that never falls below zero. Each node spends without asking the others (escrow).
//
// Concurrent  all deposits and spends count. Each deposit creates as many rights to spend. Each right is in one place,
//             and a node spends only the rights that it has.
//
//   deposit n --> pocket of this run --try_spend--> spent         value = deposited - spent >= 0, in every causal state
//                   |      ^    |
//          put back v      |    +--give--> reserve of another node
//              reserve of this node                               confirmed moves only: lib/escrow/rights.hpp
//
//   share of a writer := number, deposited, spent, pocketed (net), wanted (ever), gifts {writer -> sum}
//     Only that writer changes it, so the share with the later number replaces the other one as a whole.
//     Its pocket is pocketed - spent - gifts. The reserve of a node is the sum of deposited - pocketed over all its
//     writers, and of what others have given to them. A later run does not inherit the pocket of a run that died:
//     nobody knows what that run has spent before it is closed. Then the shares of the node's closed runs become one,
//     and what they have not spent goes to the reserve.
//   delta := u parts | [u deposited] [u spent] [u pocketed] [u wanted] [u n, n x {u writer, u sum}]     sums so far
//   state := u n, n x {u writer, u number, u deposited, u spent, u pocketed, u wanted, u m, m x {u writer, u sum}}
//
// It also works as an upper bound: deposit what there is to sell; spent() never exceeds it. It cannot be below a map:
// map<K, bounded_counter> does not compile. Its object can be erased only where all rights are in the pocket of this
// node.
// State   a share for each run that changed it and is not closed, and one for each node.
// Size    40 bytes; 130 more after the first change, and 64 a writer.
// Cost    deposit, try_spend, value: O(1), no allocation after the first change; delta 2 to 10 bytes.
// Errors  out_of_bound where this writer's deposits would leave 63 bits.
// Source  Balegas et al. 2015, Extending Eventually Consistent Cloud Databases for Enforcing Numeric Invariants (SRDS);
//         pockets, and rights by runs, are ours.
#pragma once
#include "counter.hpp"
#include <span>

namespace dunlin {

class bounded_counter : public field {
public:
    struct gift {
        std::uint32_t to; // slot of a writer; any run of that writer's node may use the gift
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
    };

    bounded_counter() = default;
    bounded_counter(bounded_counter&& other) noexcept;
    ~bounded_counter() { delete body_; }

    /// Adds n >= 0. This node can spend it at once.
    void deposit(std::int64_t n);
    /// Spends n >= 0, or nothing, from the rights that this node has. If this returns false, other nodes may still have
    /// rights: ref::spend fetches them. After a refusal, rights also move here by themselves.
    bool try_spend(std::int64_t n) {
        require(n >= 0, "try_spend() of a negative amount: use deposit()");
        if (n > available_) [[unlikely]]
            return miss(n);
        if (n == 0) return true;
        touch();
        available_ -= n;
        total_ = saturated(wide_int(total_) - n);
        own_body().turn.spent += n;
        if (available_ < low_) [[unlikely]]
            notify();
        return true;
    }

    /// Deposited less spent, as far as this replica has seen. Saturates at the ends of 64 bits. O(1).
    std::int64_t value() const { return total_; }
    operator std::int64_t() const { return total_; }
    /// How much try_spend can spend on this node now. O(1).
    std::int64_t available() const { return available_; }
    /// O(writers); saturates.
    std::int64_t deposited() const;
    std::int64_t spent() const;
    bounded_counter& operator=(std::int64_t) = delete; // use deposit(n) and try_spend(n)
    void operator+=(std::int64_t) = delete;            // use deposit(n)
    void operator-=(std::int64_t) = delete;            // use try_spend(n), or `co_await ref.spend(...)`

    static type_ops const& of();

    // ---- how rights move: for the space (lib/escrow/rights.hpp). Slots are those of its table of writers.
    std::span<share const> shares() const {
        return body_ ? std::span<share const>(body_->shares) : std::span<share const>();
    }
    /// The reserve of the node whose writers `mine` accepts. Below zero if a move by a dead run became known too late.
    template <class F> wide_int reserve(F mine) const {
        wide_int sum = 0;
        for (auto& s : shares()) {
            if (mine(s.at.slot())) sum += wide_int(s.deposited) - s.pocketed;
            for (auto& g : s.gifts)
                if (mine(g.to)) sum += g.sum;
        }
        return body_ ? sum - (body_->turn.pocketed - body_->turn.deposited) : sum;
    }
    /// Moves n from the reserve to the pocket. It can be spent only after confirm(). Returns how much was moved, since
    /// there is a limit for what one writer can ever pocket.
    std::int64_t pocket(std::int64_t n);
    void confirm(std::int64_t n);
    /// Takes back a move that was not confirmed.
    void give_up(std::int64_t n);
    /// Moves n from the pocket to the reserve, at most what is available.
    void put_back(std::int64_t n);
    /// Gives n from the pocket to the node of that writer, at most what is available.
    void give(std::uint32_t to, std::int64_t n);
    void want(std::int64_t n);
    /// Withdraws all wishes that were not fulfilled.
    void want_no_more();
    /// True if the space was notified of a refusal, a deposit or a low pocket, and has not called take_missed() since.
    bool has_notified() const { return body_ && body_->notified; }
    /// Returns the greatest amount that try_spend has refused since the last call.
    std::int64_t take_missed();
    /// The space is notified when less than n is available.
    void set_low(std::int64_t n) { low_ = n; }
    /// `parts` is the first number of a delta. True if the delta wishes for rights.
    static bool says_wish(std::uint64_t parts) { return parts & 8; }

private:
    friend class bounded_counter_ops;
    struct body {
        std::vector<share> shares; // by slot
        share turn;                // what this turn adds to the own share
        std::int64_t held = 0;     // in the pocket and not confirmed
        std::int64_t held_in_turn = 0;
        std::int64_t missed = 0;
        bool notified = false;
    };
    static constexpr auto sum_max = std::numeric_limits<std::int64_t>::max();
    static constexpr std::uint32_t nobody = ~std::uint32_t(0);
    std::uint32_t self_ = nobody; // this node's writer, once known
    std::int64_t available_ = 0, total_ = 0, low_ = 0;
    body* body_ = nullptr;

    /// Saturates. Decoded numbers are never negative, but the sum of forged numbers could overflow.
    static std::int64_t plus(std::int64_t a, std::int64_t b) { return saturated(wide_int(a) + b); }
    body& own_body() { return body_ ? *body_ : *(body_ = new body); }
    share const* find(std::uint32_t writer) const;
    share& make(dot at);
    void put(share const& s);
    bool miss(std::int64_t n);
    void notify();
    void settle_turn();
    void recount();
};
static_assert(sizeof(bounded_counter) == 40);

} // namespace dunlin
