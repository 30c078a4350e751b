#include "receipt.hpp"
#include "call/change_token.hpp"
#include "call/refusal.hpp"
#include "space/features/space_waits.hpp"
#include "space/space_body.hpp"

namespace dunlin {

namespace {
call_start<nothing> refused_wait(space_body const& space, boost::system::error_code why) {
    return [to = space.executor(), why = owned_error(why)](auto who) {
        refuse_call(to, handler_of(std::move(who), to), why);
    };
}
boost::system::error_code nothing_to_wait_for() {
    return bad_call("the changes of this receipt were undone or never made; check the receipt with `if` first");
}
boost::system::error_code no_disk_anywhere() {
    return reworded(node_errc::unsaved, "the change is only in memory, because no node that holds its space has a "
                                        "file; set `data` or DUNLIN_DATA, or use data=\":memory:\" in a test");
}

/// True if it is known that only nodes without a file hold the space. A worker of a folder may still open it.
bool has_no_member(space_body& space) {
    auto const& context = space.context();
    auto const& cluster = context.cluster;
    if (!cluster.is_known || !cluster.members.empty() || context.setup.has_folder) return false;
    // The roster may still show a linked member as a node without a file.
    return context.setup.in_memory || (space.synced() && space.machine().linked().empty());
}

/// What saved() waits for, as a number of copies. 0 stands for the node's own disk, if it has one.
std::size_t copies_for_saving(space_body& space) {
    auto const& context = space.context();
    auto const& setup = context.setup;
    bool const has_file = space.file().exists();
    if (!has_file && (!setup.saves_at_members || has_no_member(space))) return 0;
    if (setup.is_disposable && (!context.cluster.is_known || context.cluster.replicated_copies > 1))
        return receipt::second_machine;
    return has_file ? 0 : 1;
}

call_start<nothing> wait_for_own_disk(std::shared_ptr<space_body> const& space, dot at) {
    return [s = space, at](auto who) { s->waits().for_saving(at, handler_of(std::move(who), s->executor())); };
}
} // namespace

receipt receipt::of_outer() const {
    if (!outer_->has_ended)
        throw_bad_call("this atomic is nested in another one; use its receipt after the outer atomic has ended");
    return outer_->made ? receipt(space_, *outer_->made) : undone(space_);
}

bool receipt::is_saved() const {
    if (outer_) return outer_->made && of_outer().is_saved();
    return !at_ || not_empty(space_, "receipt")->log().is_saved(at_);
}
bool receipt::durable() const { return made_ && space_ && space_->file().exists(); }

std::string receipt::token() const {
    if (outer_) return of_outer().token();
    auto& space = *not_empty(space_, "receipt");
    auto const at = !at_ && made_ ? space.last_own_entry() : at_;
    return at.number() ? change_token{space.table().id(at.slot()), at.number()}.text(space.name()) : std::string();
}

call_start<nothing> receipt::wait_copies(std::size_t k, std::chrono::nanoseconds deadline) const {
    if (outer_) return of_outer().wait_copies(k, deadline);
    auto& space = not_empty(space_, "receipt");
    if (!made_) return refused_wait(*space, nothing_to_wait_for());
    // A negative number has become a huge one, and the call would wait for ever.
    if (std::ptrdiff_t(k) < 0)
        return refused_wait(*space, bad_call("copies() of a negative number; ask for 1 or more"));
    auto const& setup = space->context().setup;
    if (at_ && (!k || k == second_machine) && setup.saves_at_members && !setup.in_memory && has_no_member(*space))
        return refused_wait(*space, no_disk_anywhere());
    if (!k) {
        k = copies_for_saving(*space);
        if (deadline == std::chrono::nanoseconds::max()) {
            if (!k) return wait_for_own_disk(space, at_);
            deadline = std::chrono::seconds(30); // other machines may never answer
        }
    }
    return [s = space, at = at_, k, deadline](auto who) {
        s->waits().for_copies(at, k, deadline, handler_of(std::move(who), s->executor()));
    };
}

} // namespace dunlin
