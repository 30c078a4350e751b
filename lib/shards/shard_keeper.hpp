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
// Threads  Used only on the executor of the node.
#pragma once
#include "../node/membership/node_parts.hpp"
#include "../shard_options.hpp"
#include "../space/core/members/shard_records.hpp"
#include "offers.hpp"
#include "placement.hpp"
#include "shard_probe.hpp"

namespace dunlin::sharding {

/// What the node knows about the cluster. All sets include this node, where that is true.
struct cluster_facts {
    std::set<node_id> members, guests; // with a file, and without one
    std::set<node_id> reached;         // they answer calls now
    std::set<node_id> silent;   // members that have been away or unable for so long that others take their shards
    std::set<node_id> unable{}; // they cannot save, so they get a call only if no other holder takes it
};

class shard_keeper : public std::enable_shared_from_this<shard_keeper> {
public:
    using error_code = boost::system::error_code;
    using record_change = std::function<void(shards_entry&)>;
    struct host {
        std::function<void()> wake;                                       // asks for a look()
        std::function<void(std::string key, record_change const&)> write; // changes a record
    };

    shard_keeper(node_parts node, std::string name, shard_options o, host h);

    /// Takes the next steps. Returns true if some shard waits for something.
    bool look(cluster_facts facts, shard_records records);
    /// Instead of look(), while the node has not heard from the cluster. It serves the whole copies in its file, and
    /// founds, takes and drops nothing.
    void serve_own_copies(shard_record const& common);
    /// Fails all that waits, and takes no more steps.
    void stop();

    std::string const& name() const { return name_; }
    shard_options const& options() const { return options_; }
    any_io_executor executor_of(std::uint32_t number) const;
    /// Why the sharded space cannot be used at all.
    error_code refusal() const { return refusal_; }
    sharded_stats stats() const;

    // ---- for calls
    offers offered; // by the program
    /// Makes the type known in each shard that is here, or comes here. Throws bad_struct.
    void declare(struct_ops const& type);
    /// The nodes that take calls for the shard, the best first.
    std::vector<node_id> const& holders(std::uint32_t number) const { return shards_.at(number).holders; }
    bool is_unable_here() const { return facts_.unable.contains(node_.file.id()); }
    /// Nothing if this node takes no calls for the shard. Otherwise the shard stays until end_call().
    std::optional<space> begin_call(std::uint32_t number);
    void end_call(std::uint32_t number);

    // ---- for the program and the operator
    /// Makes this node a holder, until it has had no ref there for ten minutes.
    void visit(std::uint32_t number, std::function<void(error_code, space)> done);
    /// Fails if too few nodes would remain.
    error_code drain(bool drains);
    /// Like drain(), but only for this run, and one remaining node is enough.
    void leave(bool leaves);
    /// Lets the shards of which no member has a whole copy begin again. Returns how many there are.
    std::size_t refound();

private:
    using instant = std::chrono::nanoseconds;
    enum class stage : std::uint8_t { absent, taking, whole, leaving, dropping };
    struct visitor {
        instant deadline;
        std::function<void(error_code, space)> done;
    };
    struct shard {
        std::uint32_t number = 0;
        std::string space;
        stage at = stage::absent;
        std::shared_ptr<space_body> body; // null while it is absent
        bool is_probing = false, was_probed = false;
        std::uint64_t marked_stay = 0; // it gets a new stay if the node started with an old file
        std::size_t calls = 0;
        instant next_step{}, visited_until{};
        std::vector<visitor> visitors;
        std::vector<node_id> wanted, holders;
        std::string waits_for;
    };

    node_parts const node_;
    std::string const name_;
    shard_options const options_;
    host const host_;
    std::vector<shard> shards_;
    std::vector<struct_ops const*> types_;
    cluster_facts facts_;
    shard_records records_;
    std::vector<candidate> candidates_;
    std::optional<bool> drains_; // empty until the record or the operator has said it
    bool has_looked_ = false;
    bool is_leaving_ = false;
    owned_error refusal_;

    instant now() const;
    bool is_draining() const { return is_leaving_ || drains_.value_or(false); }
    std::size_t copies_to_leave(shard const& s) const;
    bool is_wanted(shard const& s) const;
    bool is_founded(shard const& s) const { return records_.common.shards.contains(s.number); }
    bool founds(shard const& s) const;
    bool is_lost(shard const& s) const { return is_founded(s) && s.holders.empty() && s.at <= stage::taking; }
    bool check_count();
    std::vector<candidate> candidates(bool with_self) const;
    void place();
    void take_some();
    void take(shard& s);
    void prepare(shard const& s) const;
    void step(shard& s);
    std::string obstacle_to_leaving(shard const& s) const;
    std::uint64_t own_stay(shard const& s) const;
    void probe(shard& s);
    void probed(shard& s, probe_result const& found);
    void drop(shard& s);
    error_code why_no_holder() const;
    void answer_visitors(shard& s);
    void publish();
};

} // namespace dunlin::sharding
