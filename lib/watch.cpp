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

} // namespace dunlin
