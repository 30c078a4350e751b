// Job worker: runs the jobs of one queue, while this node owns it. Of a shared queue, it runs those of its lanes.
//
// It keeps an agenda with the key and the time of each job. A job that has changed is put down for now. When its time
// comes, the worker opens it, and only then sees whether it is due. If so, it goes through these stages:
//
//   due       it waits for room, and after a crash for the company that its caution allows (job_marks.hpp)
//   marked    it waits until its mark is on the disk, with all that this node had before
//   running
//
// While jobs are short, the worker marks more than can run at once, so that one save serves many.
// Size     The agenda takes about 200 bytes for each job. Taking a queue over reads all jobs of the node.
// Threads  Used only on the executor of the node.
#pragma once
#include "../decide/duty.hpp"
#include "job_ids.hpp"
#include "job_lanes.hpp"
#include "job_marks.hpp"

namespace dunlin {

class job_worker final : public deciding::duty, public space_observer {
public:
    job_worker(std::weak_ptr<deciding::decisions_body> body, std::shared_ptr<space_body> main, std::string const& queue,
               job_queue::handler handler, job_options const& o);

    void begin() override;
    void add_to(decision_stats& stats) const override;

    void object_changed(object& o, object_change const& change) override;
    void delta_arrived(object_type& type, std::string_view key, bytes_view delta, entry const& e) override;
    void rows_replaced() override;
    void entries_saved() override;
    void draining() override { lost(); }

private:
    /// A job that has left the agenda.
    struct attempt {
        std::string key;
        std::int64_t at_ms = 0; // its place on the agenda
        bool has_changed = false, has_failed = false;
        bool is_overdue = false; // it goes on beyond its time limit
        ref<job_entry> job{};
        ref<job_id_entry> id{}; // if it was pushed with one
        std::uint64_t serial = 0, crashes = 0;
        job_caution caution = job_caution::none;
        std::size_t bytes = 0;
        std::string mark{};     // empty until it is marked
        std::uint64_t save = 0; // it may run when this save is complete
        instant lined_up{};
        std::optional<instant> began{};
    };
    using by_caution = std::array<std::size_t, 4>;
    using times = std::map<std::string, std::int64_t, std::less<>>;

    std::string const queue_, prefix_; // of the keys
    std::shared_ptr<job_queue::handler const> const handler_;
    job_options const options_;
    object_type& type_;
    std::unique_ptr<timer> timer_, read_again_;
    bool is_working_ = false, is_posted_ = false, is_reading_ = false, must_read_ = false;

    std::shared_ptr<job_lanes> lanes_; // null unless the queue is shared
    times agenda_;
    std::set<std::pair<std::int64_t, std::string_view>> by_time_; // points into agenda_
    std::set<std::string, std::less<>> set_aside_;
    times unconfirmed_; // they are due, but the voters may know of a cancel

    std::map<std::string, attempt, std::less<>> active_;
    std::array<std::deque<attempt*>, 4> due_; // by caution
    std::deque<attempt*> marked_;
    by_caution admitted_{}; // marked or running, and not overdue
    std::set<std::string> active_ids_;
    std::size_t opening_ = 0, started_ = 0, overdue_ = 0, bytes_ = 0;
    std::size_t ahead_ = 0; // so many jobs may be marked beyond the concurrency
    instant last_start_{};

    // Saves are numbered. Each waits for the entries that the space has when it begins.
    std::uint64_t saves_begun_ = 0, saves_done_ = 0;
    version_vector being_saved_;
    std::uint64_t done_ = 0, failures_ = 0;

    void took_over() override;
    void lost() override;
    void caught_up() override;
    void resumed() override { wake(); }
    bool notes_in_main() const override { return true; }
    bool is_ours(std::string_view key) const { return key.starts_with(prefix_) && (!lanes_ || lanes_->has(key)); }
    void begin_lanes();
    void read_jobs();
    void notice(std::string_view key);
    void put_down(std::string_view key, std::int64_t at_ms);
    void strike(std::string_view key);

    void wake();
    void step();
    bool is_saved(std::uint64_t save);
    std::vector<job_worker*> workers_of_node() const;
    void open_due();
    bool lets_others_pass(attempt const& lone) const;
    void mark_due();
    void start_marked();
    void put_back(std::deque<attempt*>& stage);

    template <class Struct, class Then> void open(attempt& a, std::string key, Then then);
    void look_at(attempt& a);
    void look_at_id(attempt& a, ref<job_id_entry> const& id);
    void refuse(attempt& a);
    void line_up(attempt& a);
    bool is_still_due(attempt const& a) const;
    void start(attempt& a);
    void finish(attempt& a, ending const& how);
    void record(attempt& a, ending const& how);
    void note_end(attempt const& a);
    void record_failure(attempt& a, std::string error, std::uint64_t count, bool may_set_aside);
    void set_aside(ref<job_entry> const& job, job_progress p, std::string const& when);
    void unmark(ref<job_entry> const& job, std::string const& mark);
    void leave(attempt& a, std::optional<std::int64_t> until_ms);
};

} // namespace dunlin
