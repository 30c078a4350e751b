#include "space_file.hpp"
#include "../../../net/explain.hpp"

namespace dunlin {

std::uint32_t space_file::number_for_state(bool in_place) const {
    if (!store_ || in_place) return number_;
    return store_->intern(name_kind::space, stored_space::staging_prefix + context_.setup.name);
}

bool space_file::has_staging_rows() const {
    return store_ && store_->find(name_kind::space, stored_space::staging_prefix + context_.setup.name);
}

bool space_file::is_refused(write_result const& r) {
    bool is =
        r.error == store_errc::too_large || r.error == store_errc::no_slot || r.error == store_errc::object_damaged;
    if (is) ++refusals_;
    return is;
}

bool space_file::is_failure(error_code ec) {
    if (ec == boost::system::errc::operation_canceled) return true; // the file had failed before this write
    bool is = ec == store_errc::unknown_outcome || ec == store_errc::reopen_needed || ec == store_errc::damaged_file;
    if (is) fail(ec);
    return is;
}

void space_file::fail(error_code why) {
    require(why.failed(), "a file has failed without a reason");
    if (context_.is_stopped()) return;
    error_ = why;
    if (!context_.state.is(file_stage::open)) return;
    context_.state.enter(file_stage::failed);
    on_failure_();
}

space_file::error_code space_file::unsaved() const {
    return error_ ? explained(node_errc::unsaved, context_.setup.file) : error_code();
}

void space_file::begin_rereading() {
    context_.state.enter(file_stage::rereading);
    error_ = store_errc::reopen_needed;
    refusals_ = 0; // the store counts from 0 again too
}

void space_file::end_rereading(bool is_whole) {
    context_.state.enter(is_whole ? file_stage::open : file_stage::failed);
    if (is_whole) error_ = {};
}

} // namespace dunlin
