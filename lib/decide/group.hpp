// Group: runs the consensus in the space `dunlin.decisions`. It carries the rounds and the calls over the links of that
// space, and has a decider while this node holds the office.
//
// Events only take notes. All work is done in step(), which is posted, and also runs every 100 ms. An idle node without
// a vote runs it once a second.
// Threads  Used only on the executor of the node.
#pragma once
#include "../../net/gossip/rounds.hpp"
#include "caller.hpp"
#include "decider.hpp"

namespace dunlin::deciding {

/// Why this node gets no decisions.
struct obstacles {
    bool has_two_foundings = false;
    node_set missing;    // needed, but not linked or not answering
    node_set recovering; // have restarted, and wait for the missing ones
    bool lacks_majority = false, lacks_decider = false;

    bool blocks() const { return has_two_foundings || lacks_majority || lacks_decider; }
};

/// What a group needs of the data file.
struct voter_file {
    /// The last run that has used the file, if nothing suggests that the file lacks a vote.
    std::optional<std::uint32_t> sound_until;
    /// Saves, for the next run, whether the file has all votes of this node.
    std::function<void(bool)> mark_sound;
    std::function<bool()> can_save;
};

class group final : public space_observer, private shared_values, public std::enable_shared_from_this<group> {
public:
    struct host {
        electorate const& roster;
        callers& calls;
        intent const& plan;
        voter_file file;
        /// Gets the key of a record whose copy on this node has changed; an empty key if any may have. It is called in
        /// the middle of the space's work.
        std::function<void(std::string_view key)> record_changed;
        /// The group has met a senior one, so its leases and numbers are void.
        std::function<void()> yielded;
        commit_log::listener commits_changed;
    };

    group(std::shared_ptr<space_body> space, ref<group_entry> entry, host h);

    /// Makes step() run soon. Call it after the roster has changed, or a request was added.
    void wake();
    /// Returns false if the space cannot be changed now.
    bool force();
    /// Returns false if the group has no rank yet, or the space cannot be changed now.
    bool trust_files(bool trusts);
    void retire();

    space_values const& values() const { return values_; }
    commit_log& commits() { return commits_; }
    consensus const& votes() const { return votes_; }
    obstacles trouble() const;
    /// True if this node decides, or has a link to the last decider.
    bool reaches_decider() const { return decider_ || peer_of(greatest_term().run.node); }
    /// True if a candidate that shares the disk of this node is linked.
    bool has_peer_on_disk() const;

    void object_changed(object& o, object_change const& change) override;
    void delta_arrived(object_type& type, std::string_view key, bytes_view delta, entry const& e) override;
    void rows_replaced() override;
    void entries_saved() override { wake(); }
    void peer_up(peer_number, node_id const&) override { clock_due_ = {}; }
    void peer_down(peer_number p) override;
    bool receive(peer_number from, space_message& content) override;

private:
    static constexpr peer_number here = 0; // stands for this node; links are numbered from 1
    std::shared_ptr<space_body> space_;
    space_values values_;
    host host_;
    std::uint64_t rank_ = values_.rank();
    std::uint64_t yielded_rank_ = 0; // until the alarm is raised
    bool const has_vote_;
    rounds rounds_;
    consensus votes_;
    commit_log commits_{space_, values_, [this] { wake(); }, host_.commits_changed};
    std::optional<decider> decider_;
    std::unique_ptr<timer> tick_;
    std::uint64_t tickets_;
    instant round_began_{}, asked_at_{}, offered_at_{};
    std::optional<caller::route> route_;
    struct peer_clock {
        instant ahead, heard_at; // it is at least so much ahead of ours
    };
    std::map<peer_number, peer_clock> clocks_;
    instant clock_due_{};
    bool is_posted_ = false, is_resting_ = false;

    term const& greatest_term() const override { return values_.greatest_term(); }
    proposal const& latest() const override { return values_.latest(); }
    bool knows_later_run(writer_id const& than) const override { return values_.knows_later_run(than); }
    std::uint64_t rank() const override { return values_.rank(); }
    std::uint64_t new_rank() override;
    std::uint64_t next_epoch() const override;
    void announce_run() override { values_.announce_run(); }
    void write(term const& t) override { values_.write(t); }
    void write(proposal const& p) override { values_.write(p); }
    void begin_round() override;

    instant now() const { return space_->context().now(); }
    node_id const& self() const { return space_->context().setup.node; }
    std::optional<peer_number> peer_of(node_id const& n) const;
    void send(peer_number to, space_message content) const { space_->context().setup.send(to, std::move(content)); }
    bool may_rest() const;
    void keep_ticking();
    void step();
    void check_own_past();
    void step_consensus();
    void step_decider();
    void send_calls();
    void tell_clock(peer_number to) const;
    void note_clock(peer_number of, std::uint64_t microseconds);
    void take_reply(reply_message&& m);
    bool ask();
    void offer_entries();
    void on(peer_number from, node_id const& node, word::ask& question);
    void on(peer_number from, node_id const& node, word::answer& answer);
};

} // namespace dunlin::deciding
