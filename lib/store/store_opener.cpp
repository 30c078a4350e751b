#include "store_opener.hpp"

namespace dunlin {
namespace {

bool loses_names(store_damage const& d) {
    return d.where == store_damage::place::name || d.where == store_damage::place::space;
}

/// Forwards all calls, and records the facts that decide whether the file can be used.
struct noting_sink final : passing_sink {
    using passing_sink::passing_sink;
    bool lost_names = false; // a name or the heads of a space are damaged, so some objects cannot be interpreted
    void on_damage(store_damage const& damage) override {
        lost_names |= loses_names(damage);
        to_.on_damage(damage);
    }
};

} // namespace

boost::system::error_code store_opener::open(store_options const& options, store_sink& sink, store_summary& summary) {
    auto error = suspect_ ? check_and_open(options, sink, summary, false) : open_or_move(options, sink, summary);
    if (error) return error;
    was_open_ = true;
    failed_ = false;
    return {};
}

void store_opener::failed(error_code why) {
    failed_ = true;
    suspect_ = why == store_errc::damaged_file;
}

boost::system::error_code store_opener::open_or_move(store_options const& options, store_sink& to,
                                                     store_summary& summary) {
    noting_sink sink(to);
    auto error = file_.open(options);
    // A failed checkpoint may have copied only some frames. So the WAL is copied into the database and emptied before
    // anything is read.
    if (!error && failed_ && !file_.empty_wal())
        error = file_.broken() ? file_.broken_reason() : make_error_code(store_errc::disk_full);
    bool const is_sink_used = !error;
    if (!error) error = file_.scan(sink, summary);
    if (!error && sink.lost_names && options.moves_damaged && !was_open_) return without_names(options, summary);
    if (auto why = !error && options.moves_as ? options.moves_as() : nullptr) return move_marked(options, why, summary);
    if (error != store_errc::damaged_file) return error;
    error = check_and_open(options, to, summary, true);
    bool const is_mended = error == store_errc::reopen_needed && !suspect_ && file_.has_lost_indexes();
    return is_mended && !is_sink_used ? open_or_move(options, to, summary) : error;
}

/// Checks the whole file after a damaged page was read, and opens it if it is intact. But if `sink_used` is true, the
/// sink has already received a part of the contents. Then an intact file stays closed, and the result is reopen_needed.
boost::system::error_code store_opener::check_and_open(store_options const& options, store_sink& sink,
                                                       store_summary& summary, bool sink_used) {
    file_.close();
    auto error = file_.look_again(options);
    file_.close();
    suspect_ = bool(error);
    if (!error) return sink_used ? make_error_code(store_errc::reopen_needed) : open_or_move(options, sink, summary);
    if (error != store_errc::damaged_file || !options.moves_damaged) return error;
    if (auto failure = store_file::move_aside(options, summary.moved_to)) return failure;
    suspect_ = false;
    return error;
}

/// If the name of a type is lost, its objects look absent, and absent objects count as erased. So a file that has lost
/// names is treated like one with damaged pages.
boost::system::error_code store_opener::without_names(store_options const& options, store_summary& summary) {
    struct second_look : store_sink {
        bool lost = false;
        void on_damage(store_damage const& d) override { lost |= loses_names(d); }
    } again;
    file_.close();
    auto error = file_.open(options);
    if (!error) error = file_.scan(again, summary);
    file_.close();
    if (error) return error;
    // If the second scan finds no lost names, the file is intact, and the first scan had a read error.
    if (!again.lost) return store_errc::reopen_needed;
    if (auto failure = store_file::move_aside(options, summary.moved_to)) return failure;
    return store_errc::damaged_file;
}

/// Moves aside a file for which store_options::moves_as has a suffix. The file is not damaged, and is not deleted.
boost::system::error_code store_opener::move_marked(store_options const& options, std::string const& why,
                                                    store_summary& summary) {
    file_.close();
    if (auto failure = store_file::move_aside(options, summary.moved_to, why.c_str())) return failure;
    return store_errc::reopen_needed;
}

} // namespace dunlin
