// Commit order: the part of the decider that checks commits, and numbers their entries.
//
//   operation       value                        what it does
//   commit          a commit                     adds it if its reads are current; without entries, only checks them
//   reserve         a commit with only reads     see reservations.hpp; `amount` is the time in microseconds
//   note_saved      {bytes space, u position}    the entries of that space are safe up to there
//   renew_writer    writer 24, space             gives the space a new common writer, because entries were lost;
//                                                with `amount`, ends the writer, because the space is deleted
//   cut             i time, {bytes space}        for a report: raises the time, and answers with i time, and
//                                                {4 hash of its writer, u last number} for each space
//
// The number of each result is the position that the caller should reach. A `no` has: u8 standing_of_reads, 8 name.
// Threads  Used only on the executor of the node.
#pragma once
#include "batch.hpp"
#include "commit_trim.hpp"
#include "reservations.hpp"

namespace dunlin::deciding {

class commit_order {
public:
    commit_order(commit_log& log, space_context const& context) : log_(log), context_(context) {}

    /// Begins the part of the proposal that follows the one with this index. False while records are being loaded.
    bool begin(std::uint64_t index);
    /// Nothing if the request must wait.
    std::optional<result> decide(request const& r);
    std::size_t bytes() const { return bytes_; }
    void finish(batch& next);
    /// The commits of the last proposal, if it has some. It returns them only once.
    commit_batch take_batch() { return std::exchange(made_, {}); }

private:
    commit_log& log_;
    space_context const& context_;
    reservations reserved_;
    commit_trim trim_{log_, context_};

    // Of the present proposal:
    window_head head_;
    commit_batch made_;
    write_marks marks_;
    std::map<std::string, common_stream> streams_;
    std::vector<ref<record_entry>> pins_; // its records stay in memory until it is applied
    std::size_t bytes_ = 0;
    std::int64_t first_until_ms_ = 0;

    std::uint64_t position() const { return head_.last + !made_.entries.empty(); }
    /// Then the proposal does nothing else.
    bool begins_anew() const { return head_.era != log_.head().era; }
    result refusal(commit_window::finding found) const;
    std::optional<result> decide_commit(commit& c);
    std::optional<result> cut(bytes_view value);
    bool is_too_early(std::int64_t time_ms) const;
    std::optional<result> renew_writer(bytes_view value, bool ends);
    common_stream* stream_of(std::string const& space);
    void begin_writer(std::string const& space, common_stream& stream, bool follows_old);
    void append(common_entry e, common_stream& stream);
    void put(batch& next, std::string const& key, std::string value);
};

} // namespace dunlin::deciding
