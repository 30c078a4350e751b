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

call_start<nothing> receipt::wait_saved() const {
    if (outer_) return of_outer().wait_saved();
    auto& space = not_empty(space_, "receipt");
    if (!made_) return refused_wait(*space, nothing_to_wait_for());
    if (auto const& context = space->context();
        context.setup.saves_at_members &&
        (!context.cluster.is_known || !context.cluster.members.empty() || context.setup.has_folder))
        return wait_copies(1, std::chrono::seconds(30));
    return [s = space, at = at_](auto who) { s->waits().for_saving(at, handler_of(std::move(who), s->executor())); };
}

call_start<nothing> receipt::wait_copies(std::size_t k, std::chrono::nanoseconds deadline) const {
    if (outer_) return of_outer().wait_copies(k, deadline);
    auto& space = not_empty(space_, "receipt");
    if (!made_) return refused_wait(*space, nothing_to_wait_for());
    // A negative number has become a huge one, and the call would wait for ever.
    if (std::ptrdiff_t(k) < 0)
        return refused_wait(*space, bad_call("copies() of a negative number; ask for 1 or more"));
    return [s = space, at = at_, k, deadline](auto who) {
        s->waits().for_copies(at, k, deadline, handler_of(std::move(who), s->executor()));
    };
}

} // namespace dunlin
