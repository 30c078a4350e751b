// Row cleaner: takes the content of erased objects out of the file. It writes their rows in batches, and at once if the
// disk is short of room. It reports the erased bytes, so that the log is cut and a full disk lends its reserve.
//
// A peer's erase of a cold object is only a pending delta, so the cleaner loads that object. Older releases appended
// such deltas to the row. The cleaner therefore searches all rows of a file that they wrote. It repeats the search each
// day, for the erases that a delta does not show (erasures.hpp).
// Size     It keeps the names of objects that are in memory or have pending deltas, and those of one page of rows.
// Threads  Used only on the executor of the space.
#pragma once
#include "space_parts.hpp"
#include <set>

namespace dunlin {

class row_cleaner final : public space_observer {
public:
    explicit row_cleaner(space_parts const& parts);

    // ---- events. It sets no timer, because a timer would keep the executor running
    void delta_arrived(object_type& type, std::string_view key, bytes_view delta, entry const&) override;
    void object_erased(object& o, std::size_t bytes) override;
    void file_found(stored_space const& held) override;
    void row_queued(std::int64_t) override;
    void started() override { look(); }
    void rows_replaced() override { look(); }
    void entries_saved() override { look(); }
    void tick() override;

private:
    space_parts const space_;
    std::map<type_and_key, std::size_t> erased_; // objects in memory that may be erased, with their size before
    std::size_t erased_bytes_ = 0;
    std::set<type_and_key> cold_;          // objects to load
    std::optional<std::int64_t> searched_; // the hash up to which rows were searched; none: there is no search
    instant search_at_;
    std::size_t awaited_ = 0; // loads, reads and writes
    bool is_posted_ = false, is_new_ = false;

    void look();
    void plan_step();
    void step();
    void save_erased();
    void load_cold();
    void search();
    void take(list_page const& rows);
    void mark_file();
};

} // namespace dunlin
