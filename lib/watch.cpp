#include "watch.hpp"
#include "call/any_waiter.hpp"
#include "space/space_body.hpp"

namespace dunlin {

call_start<std::optional<reported_change>> next_change(std::shared_ptr<space_body> const& space, object_watch& of) {
    return [space, &of](auto who) {
        auto handler = handler_of(std::move(who), space->executor());
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        auto answer = [space, h = std::move(handler)](boost::system::error_code ec,
                                                      std::optional<change_record> r) mutable {
            std::optional<reported_change> c;
            if (r) c.emplace(reported_change{space, std::move(*r)});
            std::move(h)(ec, std::move(c));
        };
        of.next(boost::asio::bind_cancellation_slot(slot, std::move(answer)));
    };
}

struct shared_watch::state {
    std::shared_ptr<space_body> space;
    std::unique_ptr<object_watch> changes;
    bool waits_for_temporary = false;
};

shared_watch::shared_watch(std::shared_ptr<space_body> space, std::unique_ptr<object_watch> w)
    : state_(w ? std::make_shared<state>(state{std::move(space), std::move(w)}) : nullptr) {}
shared_watch::shared_watch(shared_watch&&) noexcept = default;

shared_watch& shared_watch::operator=(shared_watch&& other) noexcept {
    shared_watch taken(std::move(other));
    std::swap(state_, taken.state_);
    return *this;
}

shared_watch::~shared_watch() {
    if (state_ && !state_->waits_for_temporary) state_->changes->cancel();
}

call_start<std::optional<reported_change>> shared_watch::next(bool is_temporary) const {
    using reported = std::optional<reported_change>;
    return [kept = not_empty(state_, "watch"), is_temporary](auto who) {
        kept->space->context().threads().require_lock();
        if (!kept->changes->is_asked()) kept->waits_for_temporary = is_temporary;
        auto const keeping = [kept](boost::system::error_code&, reported change) { return change; };
        converted<reported>(next_change(kept->space, *kept->changes), keeping)(std::move(who));
    };
}

} // namespace dunlin
