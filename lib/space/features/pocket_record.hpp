// Pocket record: keeps the file_runs of a space up to date in the file. With them, the node can tell later whether its
// file has all that an ended run has spent (ended_pockets.hpp).
//
// A run is noted when it first uses a pocket, so a space without bounded counters writes nothing. If that write is lost
// in a crash, the pocket of the run is withheld, which is safe.
// Threads  Used only on the executor of the space.
#pragma once
#include "../context/space_file.hpp"
#include "file_runs.hpp"

namespace dunlin {

class pocket_record {
public:
    pocket_record(space_context const& context, space_file& file, heads const& known)
        : context_(context), file_(file), known_(known) {}

    void found(stored_space const& held);
    /// Called when the entries of the file are replayed.
    void run_began();
    /// Called before this run may get rights into a pocket. Queues the record for the file, before all later entries.
    void uses_pockets();
    /// True if the file of this node is the one that this earlier run wrote.
    bool wrote_file(writer_id const& run) const { return runs_.has(run); }

    /// All pockets of this node's runs up to this number are released.
    std::uint32_t checked() const { return runs_.checked; }
    void set_checked(std::uint32_t run);
    bool has_met_holders() const { return runs_.has_met_holders; }
    void met_holders();
    /// Writes the record if the file lacks it.
    void save();
    std::string as_stored() const { return runs_.write(); }

private:
    space_context const& context_;
    space_file& file_;
    heads const& known_;
    file_runs runs_;
    std::uint32_t last_run_ = 0; // the last run of a file without a record
    bool is_saved_ = false;      // runs_ is in the file, or queued for it
    bool is_noted_ = false;      // runs_ has this run
    bool lacks_run_ = false;     // the file may lack this run, so no later entry may get there before the record
};

} // namespace dunlin
