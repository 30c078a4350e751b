// The space's part in moving the rights of bounded counters (rights.hpp). It reports changes of the roster. When the
// node stops, it returns the rights of this run to the node's reserve, so that the next run can spend them.
#include "../object/hash_order.hpp"
#include "space_body.hpp"

namespace dunlin {

void space_body::members_are(std::size_t others, std::size_t guests) {
    contact_.members_are(others, guests);
    if (!stopped_) rights_.look_again();
}

void space_body::shut_out(boost::system::error_code why) {
    if (stopped_ || shut_out_) return;
    if (!is_busy()) seal();
    shut_out_ = why;
    gossip_.stop();
    waits_.fail_all(why);
}

void space_body::put_all_back() {
    bool may = store_ && !is_busy();
    try {
        if (may) {
            seal();
            rights_.give_up_moves();
            seal();
        }
        rights_.stop();
        for (auto& [name, t] : types_)
            if (may && t->holds_rights)
                for (auto o : t->by_hash->all()) rights_.put_back(*o);
    } catch (boost::system::system_error const&) {
        // The overloaded space has refused a change. The remaining rights stay in the pockets of this run.
        rights_.stop();
    }
}

} // namespace dunlin
