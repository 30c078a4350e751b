// Replay order: brings the archived entries of a space into an order in which they can be applied.
//
// Segments may repeat entries, and have them in any order. They are first written to a spool, so that memory needs to
// hold only one series for each writer. The next entry is then always the earliest that connects to the heads. So
// whatever is left out, no entry is applied without its causes.
#pragma once
#include "layout.hpp"
#include <queue>

namespace dunlin::archiving {

/// A temporary file without a name. Any thread may read it after the last add(). It throws archiving::failure.
class spool {
public:
    struct place {
        std::uint64_t first = 0, last = 0; // the numbers of the entries
        std::uint64_t offset = 0, size = 0;
    };

    /// The file is in the same folder as `beside`, or in TMPDIR if that is empty.
    explicit spool(std::string const& beside);
    spool(spool const&) = delete;
    ~spool();
    place add(series const& entries);
    series read(place const& at) const;

private:
    int file_;
    std::uint64_t size_ = 0;
};

using spooled_entries = std::map<writer_id, std::vector<spool::place>>;

class replay_order {
public:
    /// An entry that `is_wanted` refuses ends its writer.
    replay_order(std::shared_ptr<spool const> from, spooled_entries entries,
                 std::function<bool(entry const&, entry_body const&)> is_wanted);

    /// Null at the end. The caller must advance `known` by the entry before the next call.
    entry const* next(heads const& known, bool has_hashes = true);
    entry_body const& body() const { return body_; }

    /// After the end: how many entries were wanted, but lack one of their causes.
    std::uint64_t left_out() const { return left_out_; }

private:
    struct writer_cursor {
        std::vector<spool::place> places; // the lowest first number is last
        series loaded{};
        std::optional<series_cursor> at{};
    };
    using turn = std::pair<std::uint64_t, writer_id>; // the stamp of the next entry

    std::shared_ptr<spool const> const spool_;
    std::function<bool(entry const&, entry_body const&)> const is_wanted_;
    std::map<writer_id, writer_cursor> writers_;
    std::priority_queue<turn, std::vector<turn>, std::greater<>> ready_;
    std::multimap<writer_id, turn> blocked_; // by the writer for which they wait
    std::optional<writer_id> last_;
    entry_body body_;
    std::uint64_t left_out_ = 0;

    void advance(writer_id const& w, std::uint64_t known);
    void leave_out(writer_id const& w);
};

} // namespace dunlin::archiving
