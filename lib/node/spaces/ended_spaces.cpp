#include "ended_spaces.hpp"

namespace dunlin {

void ended_spaces::found(file_content& content, std::map<std::string, std::shared_ptr<space_body>> const& open) {
    for (auto const& [number, name] : content.names) {
        if (open.contains(name)) continue;
        auto& held = closed_[name] = content.take(number);
        held.rows = {};
        held.replay = {};
    }
    for (auto const& [number, name] : content.dropped) {
        auto const held = content.take(number);
        uncleared_.push_back({number, held.rows.empty() ? 0 : held.rows.back().row});
        if (!open.contains(name) && !closed_.contains(name)) dropped_before_.insert(name);
    }
    std::ranges::sort(uncleared_, {}, &leftover::last_row);
    resume();
}

/// Called when the file was opened. The store does not know yet that no ended space needs the log.
void ended_spaces::resume() {
    auto const release = [this](std::uint32_t number) {
        file_.store()->write(checkpoint_write{checkpoint_write::all_queued, number});
    };
    for (auto& [name, held] : closed_) {
        held.refusals = 0;
        release(held.number);
    }
    for (auto& one : cleared_) release(one.number);
    if (!unmarked_.names.empty()) when_marked();
    clear_dropped();
}

void ended_spaces::mark_closed(std::string const& name, stored_space const& held) {
    closed_[name] = held;
    encoder row;
    row.u(held.as_of);
    // The objects are saved already. If the mark is lost, the next start merely opens the space.
    file_.store()->write(meta_write{meta_closed_space + held.number, row.take(), true});
}

void ended_spaces::mark_dropped(std::string const& name) {
    if (!file_.store()) return unlist_(name);
    for (auto& stored : {name, stored_space::staging_prefix + name})
        if (auto number = file_.store()->find(name_kind::space, stored)) {
            file_.store()->rename_space(number, dropped_space_name(number, name));
            unmarked_.numbers.push_back(number);
        }
    unlisted_soon_.insert(name);
    unmarked_.names.push_back(name);
    when_marked();
}

/// Goes on with the drops so far, when their new names are on disk. If the file fails, the store writes these names
/// again once it is open, and resume() repeats this call.
void ended_spaces::when_marked() {
    auto marked = [this, drops = std::exchange(unmarked_, {})](write_result const& r) {
        if (r.error) {
            std::ranges::copy(drops.names, std::back_inserter(unmarked_.names));
            std::ranges::copy(drops.numbers, std::back_inserter(unmarked_.numbers));
            return;
        }
        for (auto number : drops.numbers) uncleared_.push_back({number, r.row});
        clear_dropped();
        for (auto& name : drops.names)
            if (unlisted_soon_.erase(name)) unlist_(name);
    };
    file_.store()->write(checkpoint_write{0}, node_.guarded(marked));
}

/// Deletes the rows of dropped spaces, a few in each transaction.
void ended_spaces::clear_dropped() {
    if (!file_.store() || node_.state.has_ended() || is_clearing_) return;
    for (; !cleared_.empty() && cleared_.front().last_row < file_.store()->first_row(); cleared_.pop_front())
        file_.store()->reuse_space_number(cleared_.front().number);
    if (uncleared_.empty()) return;
    is_clearing_ = true;
    auto const number = uncleared_.front().number;
    first_syncs_.forget(number);
    file_.store()->write(clear_write{number,
                                     {meta_file_runs + number, meta_closed_space + number, meta_never_synced + number,
                                      meta_rows_cleaned + number}},
                         node_.guarded([this](write_result const& r) {
                             is_clearing_ = false;
                             if (r.error) return; // resume() goes on when the file is open again
                             if (!r.has_more) {
                                 cleared_.push_back(uncleared_.front());
                                 uncleared_.pop_front();
                             }
                             clear_dropped();
                         }));
}

stored_space ended_spaces::take(std::string const& name) {
    dropped_before_.erase(name);
    unlisted_soon_.erase(name);
    auto was_closed = closed_.extract(name);
    auto held = was_closed ? std::move(was_closed.mapped()) : stored_space();
    held.number = file_.store()->find(name_kind::space, name);
    if (was_closed) file_.store()->write(meta_write{meta_closed_space + held.number, {}, true});
    return held;
}

bool ended_spaces::completes_drop(std::string const& name) {
    if (!dropped_before_.erase(name)) return unlisted_soon_.contains(name);
    unlist_(name);
    return true;
}

} // namespace dunlin
