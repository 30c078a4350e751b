#include "space_row.hpp"

namespace dunlin {

bool space_row::save(bool ends_join) {
    if (join_end_ != join_end::written) {
        join_end_ = join_end::queued_and_outdated;
        return false;
    }
    if (ends_join) join_end_ = join_end::queued;
    // The store may have opened the file again, but the file may lack entries that the heads include.
    if (host_.has_lost_file()) return false;
    encoder all, joined;
    known_.write_whole(all);
    join_.write(joined, ends_join, host_.reach_of_hidden_rows());
    auto reached = std::make_shared<version_vector>(known_.applied());
    file_->write(space_write{space_, joined.take(), all.take(), known_.closed().closing() != 0},
                 answer_.to([this, reached, ends_join](write_result const& r) { answered(r, *reached, ends_join); }));
    return true;
}

void space_row::answered(write_result const& r, version_vector const& reached, bool ends_join) {
    if (is_refused(r)) host_.heads_are_too_large();
    // A failed write is not repeated here. If the whole file has failed, reopened() is called once it is open again.
    if (r.error) return;
    host_.entries_are_saved(reached);
    if (!ends_join) return;
    join_.set_last_joined_row(r.row);
    if (std::exchange(join_end_, join_end::written) == join_end::queued_and_outdated) save();
}

void space_row::raise_checkpoint_row(std::uint64_t row) {
    file_->write(checkpoint_write{row, space_, refused_}, answer_.to([this](write_result const& r) {
        if (!r.error) checkpoint_row_ = std::max(checkpoint_row_, r.row);
    }));
}

bool space_row::is_refused(write_result const& r) {
    bool is =
        r.error == store_errc::too_large || r.error == store_errc::no_slot || r.error == store_errc::object_damaged;
    if (is) ++refused_;
    return is;
}

bool space_row::reopened(std::uint64_t checkpoint_row) {
    // The checkpoint row in the file may be lower than the last one that this space wrote.
    checkpoint_row_ = checkpoint_row;
    // After the file is opened again, the store also counts refused writes from 0.
    refused_ = 0;
    return std::exchange(join_end_, join_end::written) != join_end::written;
}

} // namespace dunlin
