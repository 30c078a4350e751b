// Call: one transaction, from its first attempt to its result. A binding takes these steps itself:
//
//   do { if (kept = begin()) return kept;  result = function(scope()); } while (!end(result));
//
// An attempt works on private copies (attempt.hpp). The decider checks that nothing which it has read was changed, and
// puts its changes in order (lib/decide/commit_order.hpp). Every holder then applies them (lib/decide/commit_feed.hpp).
// A failure and a result without changes are checked too. tests/python/test_transactions_model.py is a model of this.
// Threads  Used only on the executor of the node.
//
// Folder lib/transact/: transactions at their caller. Read next: attempt.hpp.
#pragma once
#include "../transaction.hpp"
#include "attempt.hpp"

namespace dunlin::transacting {

class call {
public:
    struct options {
        bool is_read_only = false, shares_thread = false; // see attempt::terms
    };
    call(query_scope const& any, std::optional<std::string> const& id, std::chrono::nanoseconds deadline, options how);

    /// Returns the result of the earlier call with this id, if there was one.
    awaitable<std::optional<std::string>> begin();
    std::shared_ptr<attempt> const& present() const { return attempt_; }
    query_scope scope() const { return query_scope(main_).within(attempt_); }
    /// Without a result, the changes are undone. Returns false if the function must run again.
    awaitable<bool> end(std::optional<std::string> result);
    /// In place of all the above: a position that has each commit which has returned by now.
    awaitable<std::uint64_t> present_position();

private:
    space main_;
    std::shared_ptr<flights> shared_;
    std::string key_; // of its kept_result; empty without an id
    std::uint64_t number_;
    instant deadline_, began_{};
    std::shared_ptr<attempt> attempt_;
    struct {
        std::shared_ptr<attempt> lost;
        instant time{};
    } usual_; // the last lost run that was no report, and how long it took
    attempt::copy* kept_ = nullptr;
    unsigned losses_ = 0, own_losses_ = 0; // against decided commits, and against undecided ones of this node
    unsigned lost_runs_ = 0, lost_pins_ = 0;
    options how_;
    bool needs_numbers_ = false, has_changed_ = false, is_report_ = false;

    deciding::commit_feed& feed() const { return *shared_->feed; }
    /// Then the other transactions of this node wait too.
    bool goes_alone() const { return losses_ >= 3; }
    void name(deciding::commit& c) const;
    bool may_report() const { return !has_changed_ && key_.empty(); }
    bool becomes_report(attempt::loss::cause lost_by);
    awaitable<void> open_feed();
    void require_room(deciding::commit const& made) const;
    awaitable<attempt::terms> recover();
    awaitable<void> submit(bool with_changes);
    awaitable<std::uint64_t> decide(deciding::request what, flight& sent);
    awaitable<void> show(std::vector<attempt::copy const*> written, std::uint64_t position);
};

/// run() for a function of the program. A simulator throws its first run away, so that a function which cannot be
/// repeated fails its first test.
awaitable<std::optional<std::string>> run_repeatable(query_scope in, body f, std::optional<std::string> id,
                                                     std::chrono::nanoseconds deadline, bool is_read_only);

} // namespace dunlin::transacting
