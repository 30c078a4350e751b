// Space state: where a space is in its life, and what it may do there. The table below says what is allowed.
//
// The state has four parts, which change independently. For example, the file can fail while a peer's state is joined.
//
//   run     serving ◀─▶ leaving ─▶ draining ─▶ shut_out ─▶ stopped      Each step may be skipped.
//   start   loading ─▶ done
//   file    open ─▶ failed ─▶ rereading ─▶ open or failed      A space without a file is always in `none`.
//   rows    whether the rows of the objects match the heads    It follows from the transfer of a peer's state.
//
// What arrives in a state that cannot take it is kept or asked for again. Calls that need a cold object wait while
// is_rebuilding(). Gossip fetches ignored entries later. Housekeeping tries again. The program gets an error:
// space_context::ended() and space_file::error() have the reasons.
// Threads  Used only on the executor of the space.
#pragma once
#include "../core/state/first_state.hpp"
#include "../core/state/join_progress.hpp"
#include <initializer_list>

namespace dunlin {

enum class run_stage : std::uint8_t {
    serving,
    leaving,  // a drop waits for peers to confirm; if they do not, the space serves again
    draining, // the node or the space ends: the last changes go to the file and to the peers
    shut_out, // the node was removed, or its copy is outdated: the space takes no part in the cluster
    stopped
};
enum class start_stage : std::uint8_t { loading, done };
enum class file_stage : std::uint8_t {
    none,
    open,
    failed,   // the file may lack saved entries, until the node has opened it again
    rereading // the file is open again, and the space is reading what it holds
};
enum class rows_stage : std::uint8_t {
    matching,
    hidden,     // a peer's state is being written into the rows (first_state.hpp)
    mismatched, // the rows hold more or less than the heads say, until a peer's state is joined (join_progress.hpp)
    joining     // a peer's state is being joined with the rows
};

enum class activity : std::uint8_t {
    change,     // the program changes objects
    housekeep,  // features change objects by themselves, for example to erase expired ones
    messages,   // the replication gets messages and ticks
    entries,    // entries of peers are applied
    read_rows,  // rows are read as the truth about cold objects
    write,      // anything is written to the file
    evict,      // objects and pending deltas move from memory to their rows
    checkpoint, // the checkpoint row rises
    close_runs  // the node takes a step of a closing
};

/// One line of the table: a bit for each activity.
struct allowed_activities {
    unsigned bits = 0;
    constexpr allowed_activities(std::initializer_list<unsigned> columns) {
        for (unsigned k = 0; auto is : columns) bits |= is << k++;
    }
};

class space_state {
    // clang-format off
    static constexpr allowed_activities
        //                         change housekeep messages entries read_rows write evict checkpoint close_runs
        by_run[] =   {/* serving    */ {1,      1,       1,      1,       1,      1,    1,       1,         1},
                      /* leaving    */ {0,      0,       1,      1,       1,      1,    1,       1,         0},
                      /* draining   */ {0,      0,       1,      1,       1,      1,    1,       1,         0},
                      /* shut_out   */ {0,      0,       0,      0,       1,      1,    1,       1,         0},
                      /* stopped    */ {0,      0,       0,      0,       0,      0,    0,       0,         0}},
        by_start[] = {/* loading    */ {1,      1,       1,      1,       1,      1,    1,       0,         0},
                      /* done       */ {1,      1,       1,      1,       1,      1,    1,       1,         1}},
        by_file[] =  {/* none       */ {1,      1,       1,      1,       1,      0,    0,       0,         1},
                      /* open       */ {1,      1,       1,      1,       1,      1,    1,       1,         1},
                      /* failed     */ {1,      1,       1,      1,       0,      0,    0,       0,         0},
                      /* rereading  */ {1,      0,       0,      0,       0,      0,    0,       0,         0}},
        by_rows[] =  {/* matching   */ {1,      1,       1,      1,       1,      1,    1,       1,         1},
                      /* hidden     */ {1,      1,       1,      1,       1,      1,    0,       0,         1},
                      /* mismatched */ {1,      1,       1,      0,       0,      1,    0,       0,         0},
                      /* joining    */ {1,      0,       0,      0,       0,      1,    0,       0,         0}};
    // clang-format on

public:
    explicit space_state(bool has_file)
        : start_(has_file ? start_stage::loading : start_stage::done),
          file_(has_file ? file_stage::open : file_stage::none) {}

    /// True if all four parts of the state allow it.
    bool allows(activity a) const {
        auto all =
            by_run[int(run_)].bits & by_start[int(start_)].bits & by_file[int(file_)].bits & by_rows[int(rows())].bits;
        return all >> unsigned(a) & 1;
    }

    bool is(run_stage s) const { return run_ == s; }
    bool is(start_stage s) const { return start_ == s; }
    bool is(file_stage s) const { return file_ == s; }
    bool is(rows_stage s) const { return rows() == s; }
    /// True in the two stages that rewrite the rows and then end by themselves.
    bool is_rebuilding() const { return is_joining_ || is(file_stage::rereading); }

    // ---- transitions. One that is not in the picture above ends the program
    void enter(run_stage next);
    void enter(start_stage next);
    void enter(file_stage next);
    void begin_join();
    void end_join();

    /// What the file records about its rows. The transfer moves these two, and the log saves them with the heads.
    join_progress progress;
    first_state first;

private:
    run_stage run_ = run_stage::serving;
    start_stage start_;
    file_stage file_;
    bool is_joining_ = false;

    /// If several stages apply, each one forbids all that the ones before it forbid.
    rows_stage rows() const {
        if (is_joining_) return rows_stage::joining;
        bool is_interrupted = progress.is_under_way() && is(start_stage::done); // the failed file holds up a join
        if (progress.rows_mislead() || is_interrupted) return rows_stage::mismatched;
        return first.hides_rows() ? rows_stage::hidden : rows_stage::matching;
    }
};

} // namespace dunlin
