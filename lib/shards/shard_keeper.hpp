// Shard keeper: decides which shards of one sharded space this node holds, and moves them. A shard goes through:
//
//   absent ─▶ taking ─▶ whole ─▶ leaving ─▶ dropping ─▶ absent
//
//   taking     The space is open, and fills from a holder. A shard that was never founded begins empty instead.
//   whole      It takes calls, and the node's record says so.
//   leaving    The node is not wanted, and all wanted holders are whole. It takes no new calls, and waits for the rest.
//   dropping   space_ending.hpp deletes the copy when `copies` other nodes have confirmed all of it on their disks.
//
// Only that last step protects the data. So nodes may disagree about who is wanted.
//
// A member that stops is still wanted, so that a restart moves nothing. Others take its place only where they must: for
// the last running holders, for a holder that drains, and on a new machine (fills_in).
//
// Members on probation (lib/node/membership/probation.hpp) get their share at once. But no holder leaves a shard to one
// of them unless it drains, and proven members also take the shards that one of them has founded (guards).
//
// shard_keeper.cpp has these steps, shard_keeper_records.cpp what the node and the cluster agree on, and
// shard_keeper_calls.cpp who takes calls (fitness.hpp).
// Threads  Used only on the executor of the node.
#pragma once
#include "../node/membership/node_parts.hpp"
#include "../shard_options.hpp"
#include "../space/heads_poll.hpp"
#include "fitness.hpp"
#include "offers.hpp"
#include "placement.hpp"
#include "shard_probe.hpp"
#include <boost/container/small_vector.hpp>

namespace dunlin::sharding {

/// What the node knows about the cluster. All sets include this node, where that is true.
struct cluster_facts {
    std::set<node_id> members, guests; // with a file, and without one
    std::set<node_id> unable{};        // they cannot save, and some member can
    std::map<node_id, std::string> disks{};
    bool reaches_most_members = true;
    std::set<node_id>
        replaced{}; // they are away, and another member has their address, so their disks are probably lost
    std::set<node_id> stopped{};                // they are stopping, or have stopped in order
    std::set<node_id> on_probation{}, proven{}; // as in the view of the cluster
    bool is_ending = false;                     // this node will not return
};

/// The other nodes that answer calls now.
using peer_reports = std::map<node_id, std::shared_ptr<fitness_report const>>;

class shard_keeper : public std::enable_shared_from_this<shard_keeper> {
public:
    using error_code = boost::system::error_code;
    struct graded_holder {
        node_id node;
        fitness is;
    };
    using graded_holders = boost::container::small_vector<graded_holder, 10>;

    /// `wake` asks for a look().
    shard_keeper(node_parts node, std::string name, shard_options o, std::function<void()> wake, bool stands_in);
    /// True if the program has not named the space (stand_in.hpp).
    bool stands_in() const { return stands_in_; }
    /// For a stand-in: the program has now named the space, with the same number of shards.
    void name_by_program(shard_options const& o);
    /// True if no call runs in one of its shards.
    bool is_idle() const;

    /// Takes the next steps. Returns true if some shard waits for something.
    bool look(cluster_facts facts);
    /// Instead of look(), while the node has not heard from the cluster. It serves the whole copies in its file, and
    /// founds, takes and drops nothing.
    void serve_own_copies();
    /// Ends the keeper if the space was dropped. Call it after each change of the records.
    void notice_drop();
    /// Fails all that waits, and takes no more steps.
    void stop() { end(node_errc::stopped); }
    /// The same for a stand-in, while its node goes on.
    void retire() { end(node_errc::closed); }

    std::string const& name() const { return name_; }
    shard_options const& options() const { return options_; }
    /// How many each shard should have.
    std::size_t copies() const { return copies_; }
    any_io_executor executor_of(std::uint32_t number) const;
    /// Why the sharded space cannot be used at all.
    error_code refusal() const { return refusal_; }
    /// True if the reason is a mistake in the program.
    bool is_misnamed() const { return refusal_ == node_errc::bad_option || refusal_ == node_errc::bad_name; }
    /// True from the start until the node has its shards, as far as the others can give them.
    bool awaits_share() const { return awaits_share_ && !refusal_; }
    sharded_stats stats() const;

    // ---- for calls
    offers offered; // by the program
    /// What the watches of this node have in common, by any name that they choose.
    std::map<std::string, std::weak_ptr<void>> shared_streams;
    /// Makes the type known in each shard that is here, or comes here. Throws bad_struct.
    void declare(struct_ops const& type);
    std::vector<struct_ops const*> const& declared() const { return types_; }
    /// The nodes that have all of the shard, the best first.
    std::vector<node_id> holders(std::uint32_t number) const;
    /// Those that answer, the fittest first. Among equals this node comes first, so that a caller reads its own writes.
    graded_holders answering(std::uint32_t number) const;
    /// The fittest of these.
    std::vector<node_id> serving(std::uint32_t number) const;
    fitness own_fitness(std::uint32_t number) const;
    fitness_report report() const;
    /// Returns true if other nodes answer than before, or a comparison may be possible.
    bool hear(peer_reports peers);
    /// The node was paused, so it may have missed changes.
    void doubt_all();
    /// Nothing if this node takes no calls for the shard. Otherwise the shard stays until end_call(). `accepted` is the
    /// worst fitness that the caller takes. Without it, no fitter holder must answer.
    std::optional<space> begin_call(std::uint32_t number, std::optional<fitness> accepted = {});
    void end_call(std::uint32_t number);

    // ---- for the program and the operator
    /// Makes this node a holder, until it has had no ref there for ten minutes.
    void visit(std::uint32_t number, std::function<void(error_code, space)> done);
    /// Fails if too few nodes would remain.
    error_code drain(bool drains);
    /// Like drain(), but only for this run, and one remaining node is enough.
    void leave(bool leaves);
    /// True if this node has a share, or if a node that should have one of its shards is still taking it.
    bool is_needed() const;
    /// Lets the shards of which no member has a whole copy begin again. Returns how many there are.
    std::size_t refound();

private:
    using instant = std::chrono::nanoseconds;
    static constexpr std::chrono::minutes visit_time{10};
    enum class stage : std::uint8_t { absent, taking, whole, leaving, dropping };
    struct visitor {
        instant deadline;
        std::function<void(error_code, space)> done;
    };
    /// Finds out whether a copy has all that its sources have.
    struct comparison {
        std::set<node_id> sources;
        fitness result;
        instant begun, next_repeat;
        std::shared_ptr<heads_poll> poll;
        bool is_asking = false;
    };
    struct shard {
        std::uint32_t number = 0;
        std::string space;
        stage at = stage::absent;
        fitness grade = fitness::behind;
        std::optional<comparison> comparing;
        int slow_rounds = 0;                      // of comparing, in a row
        std::shared_ptr<space_body> body;         // null while it is absent
        std::shared_ptr<first_write> write_watch; // null once the space is known to be written
        bool is_probing = false, was_probed = false;
        std::uint64_t marked_stay = 0; // it gets a new stay if the node started with an old file
        std::size_t calls = 0;
        instant next_step{}, visited_until{};
        std::vector<visitor> visitors;
        std::vector<node_id> wanted, holders;
        std::vector<node_id> wanted_now; // the same choice as `wanted`, among the nodes that stay
        std::string waits_for;
    };

    node_parts const node_;
    std::string const name_;
    shard_options options_;
    bool stands_in_;
    std::function<void()> const wake_;
    std::vector<shard> shards_;
    std::vector<struct_ops const*> types_, accepted_; // the latter need no further check
    std::string own_fields_;                          // as in the record
    std::vector<std::string> other_fields_;           // the schema lines that only other nodes declare
    cluster_facts facts_;
    peer_reports peers_;
    std::uint64_t records_version_ = 0; // of the catalog, when records_ were copied
    shard_records records_;
    shard_definition definition_;
    std::size_t copies_ = options_.copies();
    std::vector<candidate> candidates_, staying_;
    std::uint64_t shard_bytes_ = 512 << 10;   // about the largest of the last transfers
    std::map<node_id, instant> absent_since_; // of the members that do not serve this space
    std::optional<instant> lost_since_;       // max() after the alarm
    std::optional<bool> drains_;              // empty until the record or the operator has said it
    instant patient_until_{};                 // see fitness_view
    bool has_looked_ = false, is_leaving_ = false, is_in_minority_ = false;
    bool awaits_share_, has_had_share_ = false;
    bool has_ended_ = false; // then the refusal lasts
    owned_error refusal_;

    instant now() const;
    node_id const& self() const { return node_.file.id(); }
    bool is_draining() const { return is_leaving_ || drains_.value_or(false); }
    /// True if it wants others to take its shards. Unless it drains, it still keeps them, and serves them.
    bool gives_away() const { return is_draining() || facts_.is_ending; }
    bool is_reached(node_id const& n) const { return n == self() || peers_.contains(n); }
    bool is_stopping() const { return facts_.stopped.contains(self()); }
    bool stays(node_id const& n) const {
        return is_reached(n) && !facts_.unable.contains(n) && !facts_.stopped.contains(n);
    }
    bool is_gone(node_id const& n) const;
    std::size_t staying_copies(shard const& s) const;
    bool is_left_short(shard const& s) const;
    bool relieves_stand_ins(shard const& s) const;
    bool fills_in(shard const& s) const;
    std::ptrdiff_t transfers_max() const;
    bool has_source(shard const& s) const;
    std::size_t copies_to_leave(shard const& s) const;
    bool is_wanted(shard const& s) const;
    bool guards(shard const& s) const;
    node_id const* wanted_on_probation(shard const& s) const;
    bool is_founded(shard const& s) const { return records_.common.shards.contains(s.number); }
    bool founds(shard const& s) const;
    bool is_lost(shard const& s) const { return is_founded(s) && s.holders.empty() && s.at <= stage::taking; }
    void end(error_code why);
    void note_absent_members();
    std::vector<candidate> candidates(bool with_self) const;
    void place();
    void take_some();
    void take(shard& s);
    void prepare(shard& s);
    void release(shard& s);
    void step(shard& s);
    std::string obstacle_to_leaving(shard const& s) const;
    std::uint64_t own_stay(shard const& s) const;
    void probe(shard& s);
    void probed(shard& s, probe_result const& found, bool has_founded);
    void drop(shard& s, std::size_t copies_left);
    void note_share();
    void note_lost();

    // shard_keeper_records.cpp
    bool agrees();
    error_code disagreement() const;
    void follow_records();
    void learn_fields();
    void publish_definition();
    void publish();

    // shard_keeper_calls.cpp
    fitness fitness_of(node_id const& n, shard const& s) const;
    boost::container::small_vector<fitness, 10> others_of(shard const& s) const;
    bool is_patient() const;
    void grade_all();
    void begin_grade(shard& s, bool is_new, bool has_founded);
    void compare(shard& s, fitness result);
    error_code why_no_holder() const;
    void answer_visitors(shard& s);
};

} // namespace dunlin::sharding
