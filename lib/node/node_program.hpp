// Node program: holds the program of a node against the schema of `main`, and tells the cluster what it declares.
//
// Each node writes its declarations into the roster (program_entry), and gives those of the others to `programs`. A
// member counts as running until it has been away for five minutes. A process that shares our folder does so only while
// it is linked, because nothing can cut it off.
// Threads  Used only on the executor of the node.
#pragma once
#include "../space/core/object/programs.hpp"
#include "membership/node_parts.hpp"

namespace dunlin {

class node_program {
public:
    /// Which of the program_structs() are meant. Python says itself when its folder is ready for the check.
    enum class language : std::uint8_t { cpp, python };

    explicit node_program(node_parts node) : node_(node) {}
    ~node_program() { node_.spaces.program->on_change({}); }
    node_program(node_program const&) = delete;
    node_program& operator=(node_program const&) = delete;

    /// Throws bad_struct if a type would hide or misread stored values, and fails the probes. The file may be old, so
    /// it first waits for the cluster then. If the types pass before the cluster has answered, it checks them again.
    awaitable<void> check(language of);
    /// False if check() would neither wait nor throw.
    bool may_refuse(language of) const;

    void start();
    /// Call it when the program, the members or the sharded spaces may have changed.
    void wake();
    /// Writes what is due.
    void stop();

private:
    node_parts const node_;
    std::unique_ptr<timer> timer_ = node_.context.make_timer();
    std::shared_ptr<space_observer> observer_;
    std::map<node_id, programs::lines> records_;
    std::vector<std::pair<node_id, bool>> counted_; // as `programs` has them; true if it runs
    bool is_started_ = false, is_busy_ = false, is_due_ = false, are_records_old_ = true;

    space_body& main() const { return *node_.spaces.at("main"); }
    std::string refusal(language of) const;
    awaitable<std::string> refusal_with_moves(language of);
    awaitable<void> check_when_synced(language of);
    awaitable<void> work();
    void count_peers(bool have_changed);
    bool write_record();
    bool write_schema();
};

} // namespace dunlin
