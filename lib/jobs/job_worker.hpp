// Job worker: runs the jobs of one queue, while this node owns it.
//
// It keeps an agenda with the key and the time of each job. A job that has changed is put down for now. When its time
// comes, the worker opens it, and only then sees whether it is due. A job runs only when all that this node had when it
// noticed the job is on its disk.
// Size     The agenda takes about 200 bytes for each job. Taking a queue over reads all jobs of the node.
// Threads  Used only on the executor of the node.
#pragma once
#include "../decide/duty.hpp"
#include "job_entry.hpp"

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

private:
    struct note {
        std::int64_t at_ms;
        std::uint64_t save; // the job may run when this save is complete
    };
    std::string const prefix_; // of the keys
    std::shared_ptr<job_queue::handler const> const handler_;
    job_options const options_;
    object_type& type_;
    std::unique_ptr<timer> timer_, read_again_;
    bool is_working_ = false, is_posted_ = false, is_reading_ = false, must_read_ = false;

    std::map<std::string, note, std::less<>> agenda_;
    std::set<std::pair<std::int64_t, std::string_view>> by_time_; // points into agenda_
    std::set<std::string, std::less<>> set_aside_;
    std::map<std::string, bool, std::less<>> active_; // being opened or running; true: it has changed meanwhile

    // Saves are numbered. Each waits for the entries that the space has when it begins.
    std::uint64_t saves_begun_ = 0, saves_done_ = 0;
    version_vector being_saved_;
    std::uint64_t done_ = 0, failures_ = 0;

    void took_over() override;
    void lost() override;
    void read_jobs();
    void notice(std::string_view key);
    void put_down(std::string_view key, note n);
    void strike(std::string_view key);
    void wake();
    void step();
    bool is_saved(std::uint64_t save);
    void open(std::string const& key);
    void look_at(ref<job_entry> const& job);
    void finish(ref<job_entry> const& job, std::uint64_t serial, ending const& how);
    void record(ref<job_entry> const& job, ending const& how);
    void leave(std::string const& key, std::optional<std::int64_t> until_ms);
};

} // namespace dunlin
