// The space's part in moving the rights of bounded counters (rights.hpp). It reports changes of the roster. When the
// node stops, it returns the rights of this run to the node's reserve, so that the next run can spend them.
#include "../node/file_content.hpp"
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

boost::system::error_code space_body::refuses_changes() const {
    if (auto why = ended()) return why;
    if (changes_ended_) return node_errc::stopped;
    return may_change() ? boost::system::error_code() : node_errc::overloaded;
}

void space_body::save_file_runs(std::string record, std::function<void()> failed) {
    if (store_error_ || is_forked()) return failed();
    store_->write(meta_write{meta_file_runs + store_space_, std::move(record)},
                  answers_.to([failed = std::move(failed)](write_result const& r) {
                      if (r.error) failed();
                  }));
}

void space_body::rights_are_withheld(std::string const& alarm) {
    setup_.alarm({alarm_kind::membership, "Space " + setup_.name + ": " + alarm, severity::error});
}

void space_body::put_all_back() {
    pockets_.stop();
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
