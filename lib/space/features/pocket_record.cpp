#include "pocket_record.hpp"
#include "../context/stored_space.hpp"

namespace dunlin {

void pocket_record::found(stored_space const& held) {
    if (held.last_hole) return; // the file may have lost spends of any run
    if (!held.file_runs) return void(last_run_ = held.last_run);
    runs_ = file_runs::read(*held.file_runs);
    is_saved_ = true;
}

/// Versions up to 0.2 keep no record. Their files tell only which run has opened them last.
void pocket_record::run_began() {
    context_.table.each_run(context_.writer().node, [&](std::uint32_t slot) {
        if (auto& run = context_.table.id(slot); run.run == last_run_ && known_.applied()[slot]) runs_.add(run);
    });
}

void pocket_record::uses_pockets() {
    if (!file_.exists()) return;
    if (!std::exchange(is_noted_, true)) {
        runs_.add(context_.writer());
        is_saved_ = false;
        lacks_run_ = true;
    }
    save();
}

void pocket_record::set_checked(std::uint32_t run) {
    if (std::exchange(runs_.checked, run) != run) is_saved_ = false;
    save();
}

void pocket_record::met_holders() {
    runs_.has_met_holders = true;
    is_saved_ = !file_.exists();
    save();
}

void pocket_record::save() {
    if (is_saved_ || file_.error() || context_.is_forked()) return;
    is_saved_ = true;
    file_.write(meta_write{meta_file_runs + file_.number(), runs_.write(), !lacks_run_},
                [this, adds_run = lacks_run_](write_result const& r) {
                    if (r.error) is_saved_ = false;
                    if (!r.error && adds_run) lacks_run_ = false;
                });
}

} // namespace dunlin
