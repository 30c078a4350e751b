// Decider: the work of the node that holds the office, for one term. It gathers requests, and takes these steps:
//
//   load their records ─▶ decide a batch ─▶ propose its writes ─▶ (round) ─▶ reply, and apply the writes
//
// The records of the next batch are loaded during the round. A request that only reads waits for the round too, because
// another decider may have been elected. The decider also ends the leases that were not renewed.
//
// A request is dropped if its record cannot be read, or if too many wait. The caller then sends it again. It is also
// dropped after its deadline, because it could undo what the client has done at another node since.
// Threads  Used only on the executor of the node.
#pragma once
#include "commit_order.hpp"
#include "consensus.hpp"
#include "space_values.hpp"
#include <deque>

namespace dunlin::deciding {

class decider {
public:
    /// The decider ends a lease this long after its last renewal, or after the election. An owner trusts it for less.
    static constexpr std::chrono::seconds lease_time{5};
    using replier = std::function<void(peer_number to, reply_message&& reply)>;

    /// `wake` asks for a call of step().
    decider(std::shared_ptr<space_body> space, space_values& values, consensus& votes, commit_log& commits,
            replier reply, std::function<void()> wake);

    term const& of_term() const { return term_; }
    void receive(peer_number from, call_message call);
    /// Call it only while the values are sound.
    void step(instant now);

private:
    /// Records that stay in memory.
    struct loaded_records {
        std::vector<ref<record_entry>> pins;
        std::size_t missing = 0;
        bool has_failed = false;
    };
    struct task {
        peer_number from;
        std::uint64_t attempt, id;
        deciding::request request;
        std::shared_ptr<loaded_records> records;
        deciding::result result{};
    };
    std::shared_ptr<space_body> space_;
    space_values& values_;
    consensus& votes_;
    commit_log& commits_;
    commit_order order_{commits_, space_->context()};
    replier reply_;
    std::shared_ptr<std::function<void()>> wake_; // loads that end after this term hold it weakly
    term const term_;
    std::shared_ptr<loaded_records> first_records_; // of the inherited proposal, and the two that each batch needs
    instant loaded_at_{};
    std::deque<task> waiting_, ordered_; // the second are about commits, and may pass each other
    std::size_t waiting_bytes_ = 0;
    std::map<std::pair<peer_number, std::uint64_t>, std::uint64_t> attempts_; // the latest of each caller
    std::optional<std::uint64_t> applied_; // the index of a proposal; its records may have left memory
    std::vector<task> proposed_;
    std::map<std::uint64_t, instant> renewed_; // by lease

    void load(std::shared_ptr<loaded_records> const& into, std::string const& key);
    bool has_first_records(instant now);
    template <class Is> void send_replies(Is is_due);
    void end_silent_leases(batch& next, instant now);
    bool is_dropped(task const& t, instant now);
    std::vector<task> fill(batch& next, instant now);
    void add_commits(batch& next, std::vector<task>& decided, instant now);
};

} // namespace dunlin::deciding
