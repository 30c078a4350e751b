// Rights: moves the spending rights of bounded counters to the nodes that need them. No right is granted twice.
//
// A right allows one unit to be spent. A deposit creates rights in the pocket of the run that makes it. A run spends
// only from its pocket, without asking anybody. Rights that the run does not need go to the reserve, which belongs to
// the node and not to one run of it. A "move" takes rights from the reserve into the pocket again.
//
// This class keeps an account for each counter that needs attention: try_spend() has failed, spend() waits, the pocket
// runs low, or another node asks for rights. The account keeps the object in memory. settle() takes these steps for it:
//
//   check_move()   confirms the pending move, or gives it up
//   serve()        carries out the waiting spends, if there are enough rights now
//   begin_move()   moves rights from the reserve to the pocket
//   wish()         asks the other nodes for the missing rights
//   give()         gives rights to nodes that have asked
//
// Two runs of one node must not take the same rights from the reserve. This could happen after a restart, after an old
// copy of the file was restored, or if two processes start from one copy. So a move counts only when it is on disk
// here, and enough other members have witnessed it: most of them at first, later half (witness_rule.hpp). Then, if the
// moves of two runs both count, one of the runs had seen the move of the other. Without enough witnesses a run can
// spend only what is in its pocket. A node without a file has a new identity in each run, so its moves count at once.
// Gifts to other nodes come out of the pocket, so they are as safe as a spend.
//
// A node that needs rights writes a request, called a wish, into an entry. The node with the most rights gives first.
// The others give later, if the wish is still open. A run asks for more than it lacks: for four times what it has
// spent, but not for more than an even share of the value.
//
// If a run crashes, nobody can spend the rights in its pocket until it is closed (ended_pockets.hpp). So if a counter
// is idle for a moment and the pocket has more than half of the node's rights, a node with a file returns all but a
// quarter to the reserve. It does so only if it can reach a majority, and it keeps enough for the largest spend that
// has just been refused, waited or ran low. Apart from these two exceptions, at most half of the rights stay in an
// idle pocket. A stop returns all rights. So does eviction, unless the node cannot reach a majority: it could not spend
// them from the reserve then.
//
// Not covered  docs/reference/guarantees.md lists the cases in which a right may be granted twice.
// Files    rights.cpp has the accounts and waiting spends, rights_moves.cpp the moves, rights_given.cpp the wishes
//          and gifts, rights_refused.cpp the atomics that wait, and rights_ended.cpp the pockets of ended runs.
// Bounds   There are at most 65,536 accounts. Beyond that, a failed try_spend() brings no rights here, and spend()
//          fails with `overloaded`. A wish that nobody fulfils is repeated after 0.1, 0.2, 0.4 s and so on, up to a
//          minute. It is withdrawn when nobody waits.
// Cost     A step takes O(writers and gifts of the counters that it handles). Every tenth of a second, a check of all
//          accounts takes O(accounts).
// Threads  Used only on the executor of the space.
#pragma once
#include "../../../crdt/bounded_counter.hpp"
#include "../../../crdt/latest.hpp"
#include "move_witnesses.hpp"
#include "pocket_record.hpp"
#include "space_parts.hpp"
#include <boost/asio/any_completion_handler.hpp>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <tuple>

namespace dunlin {

struct heir_offer { // object key: "heir", or "wanted" for a node that needs one
    latest<std::uint32_t> run;
};
DUNLIN_OBJECT_AS("dunlin.heir", heir_offer, run)

/// Receives the dot of the entry that records the spend. If the dot is empty and there is no error, nothing was spent
/// because the value of the counter is too low.
using spend_handler = boost::asio::any_completion_handler<void(boost::system::error_code, dot)>;

class rights final : public space_observer {
public:
    using instant = std::chrono::nanoseconds;

    rights(space_parts const& parts, move_witnesses const& witnesses);
    ~rights();

    /// The program has changed a counter of this object. This call only notes the change: the work is done later.
    void moved(object& o);
    void spend(object& o, bounded_counter& c, std::int64_t n, std::chrono::nanoseconds deadline, spend_handler handler);
    static boost::system::error_code timed_out();
    /// The error of a spend that the whole counter does not cover.
    static boost::system::error_code too_low();
    /// `now + wait`, without overflow. A negative wait counts as 0.
    static instant time_after(instant now, std::chrono::nanoseconds wait) {
        return wait > instant::max() - now ? instant::max() : now + std::max(wait, instant());
    }

    // ---- atomics that wait for rights (lib/rights_wait.hpp)
    /// Call it before the atomic.
    void forget_refusals() { refusals_.clear(); }
    bool has_refusal() const { return !refusals_.empty(); }
    /// Call it after the atomic was undone. True if it was refused a spend that the counter's value may cover.
    bool can_meet_refusal() const { return open_refusal(); }
    /// Calls the handler, without a dot, when the rights for that spend are here, when they cannot come, or at `until`.
    /// They are held for it until it returns.
    void meet_refusal(instant until, spend_handler handler);

    /// False until this copy of the space is sure to have all spends of its node. No rights move before that.
    bool knows_own_past();
    pocket_record& record() { return record_; }

    std::size_t accounts() const { return accounts_.size(); }
    /// Returns the rights left in the pockets of runs that have ended. The counter's value() includes these rights, but
    /// nobody can spend them. Throws bad_call if `c` is not a counter of `o`.
    std::int64_t stranded(object& o, bounded_counter const& c) const;
    /// The rights in the pockets of this node's earlier runs that are not released.
    struct left_pockets {
        wide_int safe = 0;     // their runs wrote this node's file, so all their saved spends are known
        wide_int withheld = 0; // their runs are closed, but their spends may be lost
        wide_int open = 0;     // their runs are not closed yet
    };
    left_pockets pockets_of_earlier_runs(object& o) const;
    /// Releases the safe pockets in the running turn, and with `withheld_too` all others. Returns their rights.
    wide_int release(object& o, bool withheld_too);

    /// For a node without a file that stops: gives all its rights to a linked member. Returns the entry that says so,
    /// which is none if there were no rights. Returns nothing if no member can take them now.
    std::optional<dot> bequeath();
    /// The same before a drop of the space, which may still be refused. It includes the objects in the file. If no
    /// holder can take the rights now, it asks for one, and `done` gets false.
    void pass_on(std::function<void(bool)> done, std::int64_t after = -1);

    // ---- events
    void object_changed(object& o, object_change const& change) override {
        if (change.remote && is_call_for_heir(*o.type(), o.key)) offer_to_inherit();
        if (!o.type()->holds_rights || !change.remote || change.cause != change_cause::entry) return;
        if (is_by_guest(change.at)) offer_to_inherit();
        changed_by_peer(o, wishes(*o.type(), change.delta));
    }
    /// Loads the object if the peer wishes for rights.
    void cold_object_changed(object_type& type, std::string_view key, object_change const& change) override;
    void state_joined(std::map<std::string, changes_by_key> const&) override;
    /// Checks again whether the pending moves are confirmed.
    void copies_changed() override;
    /// An object is evicted only after its rights have gone back to the reserve.
    bool keeps(object& o) override;
    /// Drops the accounts of all objects of the type.
    void type_moving(object_type& type) override;
    void file_found(stored_space const& held) override { record_.found(held); }
    void run_began() override { record_.run_began(); }
    /// Returns the rights of this run to the reserve, so that the next run can spend them.
    void draining() override;
    void stopped() override { stop(); }

private:
    /// Before a node gives rights, it waits this long for each other node that has more rights than it has.
    static constexpr std::chrono::milliseconds rank_pause{200};
    struct spender {
        std::int64_t amount;
        std::shared_ptr<spend_handler> handler;
        instant deadline;
        bool is_atomic = false; // the handler spends by itself
    };
    struct move {
        std::int64_t amount = 0; // the rights being moved from the reserve to the pocket; 0: no move is pending
        bool own = false;        // this node needs the rights itself, not only to give them away
        std::uint64_t number = 0;
        own_past then;
    };
    /// Identifies a counter. Sorted by type name and key, not by address, so that the order is deterministic.
    struct counter_name {
        object* of;
        std::uint64_t place; // offset of the counter in the struct; for an undeclared field, a number that names it
        friend bool operator<(counter_name const& a, counter_name const& b) {
            return std::tie(a.of->type()->name, a.of->key, a.place) < std::tie(b.of->type()->name, b.of->key, b.place);
        }
    };
    struct refusal_in_atomic {
        counter_name name;
        std::int64_t lack;
    };
    struct account {
        object* of = nullptr;
        bounded_counter* counter = nullptr;
        std::uint64_t place = 0;
        std::deque<spender> spenders;
        move under_way;
        std::int64_t level = 0;  // the rights in the pocket when it was last filled
        std::int64_t missed = 0; // the largest refused try_spend() that the pocket still cannot cover
        std::int64_t asked = 0;  // the largest spend that was refused, had to wait, or made the pocket run low
        std::int64_t held = 0;   // rights in the pocket for atomics that are about to run
        bool busy = false;       // the account is in busy_
        bool has_wished = false; // this run has a wish that it has not withdrawn
        bool has_given = false;  // since its last wish
        bool early = false;      // idle, but rights cannot go back to the reserve until the witnesses are known
        /// `touched`: when the program last used the counter. `settled`: when settle() last ran. `wished`: when this
        /// run last wished. `retry`: the earliest time for the next move. `wish_seen`: when an open wish of another
        /// node was first seen. 0 means not set.
        instant touched{}, settled{}, wished{}, retry{}, wish_seen{};
        std::chrono::milliseconds pause{0}; // how long to wait after a wish before the next one
    };

    space_context& context_;
    type_registry const& types_;
    object_type& offers_;
    space_log const& log_;
    gossip_runner const& gossip_;
    space_objects& objects_;
    space_turns& turns_;
    object_lister& lister_;
    cluster_contact const& contact_;
    move_witnesses const& witnesses_;
    clock& time_;
    heads const& known_;
    writers const& table_;
    removed_nodes& removed_;
    std::uint32_t const& self_;
    bool const has_file_;
    pocket_record record_;
    std::map<counter_name, account> accounts_;
    std::vector<counter_name> busy_;                         // the accounts that the next step settles
    std::set<counter_name> waiting_;                         // the accounts with a pending move or waiting spends
    std::vector<refusal_in_atomic> refusals_;                // the first ones since forget_refusals()
    std::list<std::pair<counter_name, std::int64_t>> holds_; // oldest first; without an object if the type has moved
    std::unique_ptr<timer> timer_;
    instant timer_at_ = instant::max(); // when the timer fires
    instant next_call_for_heir_{};
    bool posted_ = false, stopped_ = false, stepping_ = false, has_offered_ = false;

    template <class F> static void each_counter(object& o, F f) { // f(counter, place)
        for (auto offset : o.type()->rights)
            f(*reinterpret_cast<bounded_counter*>(static_cast<char*>(o.value()) + offset), offset);
        if (o.undeclared())
            for (auto& x : *o.undeclared())
                if (x.type == &bounded_counter::of())
                    f(*static_cast<bounded_counter*>(x.value), (std::uint64_t(1) << 32) + x.id);
    }
    /// The place of `c` in the struct of `o`; nothing if it is not one of its members.
    static std::optional<std::uint64_t> place_in(object& o, bounded_counter const& c);
    /// Calls f(slot, rights, the member of left_pockets that counts them).
    template <class F> void each_left_pocket(bounded_counter const& c, F f) const;
    wide_int release(bounded_counter& c, bool withheld_too);
    bool is_by_guest(dot change) const { return !context_.cluster.members.contains(table_.id(change.slot()).node); }
    bool is_call_for_heir(object_type const& type, std::string_view key) const {
        return &type == &offers_ && key == "wanted";
    }
    bool may_inherit(node_id const& n) const;
    void offer_to_inherit();
    void call_for_heir();
    std::optional<std::uint32_t> heir() const;
    std::int64_t reserve(bounded_counter const& c) const;
    bool has_own(object& o) const;
    bool give_own(object& o);
    /// Changes of other nodes were joined into this object. `wish`: they may contain a wish for rights.
    void changed_by_peer(object& o, bool wish);
    /// True if the delta contains a wish for rights.
    bool wishes(object_type const& type, bytes_view delta) const;
    bool has_pocket(object& o) const;
    void put_back(object& o);
    void stop();
    bool has_ended(std::uint32_t slot) const;
    account* find_or_make(object& o, bounded_counter& c, std::uint64_t place);
    void make_busy(account& a, counter_name const& name);
    void enqueue(account& a, counter_name const& name, spender s);
    void note_refusal(counter_name const& name, std::int64_t lack);
    refusal_in_atomic const* open_refusal() const;
    void hold(account& a, std::int64_t n);
    static std::int64_t unheld(account const& a) { return std::max<std::int64_t>(0, a.counter->available() - a.held); }
    static std::int64_t low_mark(account const& a) { return std::max(a.level / 4, a.asked); }
    std::int64_t wanted_level(account const& a) const;
    void post_step();
    bool step();
    void settle_due();
    /// Settles an account, and drops it if there is nothing more to do for it.
    void visit(counter_name const& name);
    bool settle(account& a);
    std::int64_t note_demand(account& a);
    void rest(account& a);
    void check_move(account& a);
    bool is_confirmed(move const& m) const;
    void serve(account& a);
    void begin_move(account& a, std::int64_t own, std::int64_t others);
    void wish(account& a, std::int64_t lacking);
    void give(account& a);
    bool is_ours(std::uint32_t slot) const;
    std::int64_t reserve(account const& a) const;
    wide_int inherited(bounded_counter const& c) const;
    std::int64_t greatest_wish(bounded_counter const& c) const;
    bool is_wished(bounded_counter const& c, bounded_counter::share const& s) const;
    std::int64_t wished_by(bounded_counter const& c, bounded_counter::share const& s) const;
    unsigned rank(account const& a, std::uint32_t wisher) const;
    instant due(account const& a) const;
    void wake_at(instant at);
    void end(spender& s, boost::system::error_code ec, dot at);
    void give_up(std::shared_ptr<spend_handler> const& who);
};

} // namespace dunlin
