// Store opener: opens the data file, at start and after a failure, and decides what happens to a damaged file.
//
// A damaged page may be damaged on the disk, or may only have been read wrongly. So the whole file is checked before it
// is used again. If it is damaged, the opening fails, and the file is moved aside if the options say so.
// Threads  Only the steps of the store use it (store_core.hpp), and they run one at a time.
#pragma once
#include "store_file.hpp"

namespace dunlin {

/// A sink that forwards every call to another sink.
class passing_sink : public store_sink {
protected:
    store_sink& to_;

public:
    explicit passing_sink(store_sink& to) : to_(to) {}
    void on_name(name_kind kind, std::uint32_t number, bytes_view bytes) override { to_.on_name(kind, number, bytes); }
    void on_meta(std::uint32_t key, bytes_view value) override { to_.on_meta(key, value); }
    void on_space(std::uint32_t space, std::uint64_t at, bytes_view vector, bytes_view heads) override {
        to_.on_space(space, at, vector, heads);
    }
    void on_log_heads(std::uint64_t row, std::vector<entry_span> const& spans, std::size_t bytes) override {
        to_.on_log_heads(row, spans, bytes);
    }
    void on_log_row(std::uint64_t row, std::vector<entry_span> const& spans, bytes_view bytes) override {
        to_.on_log_row(row, spans, bytes);
    }
    void on_damage(store_damage const& damage) override { to_.on_damage(damage); }
};

class store_opener {
    using error_code = boost::system::error_code;
    store_file& file_;
    bool was_open_ = false; // the file was opened before, so the names in the file are known
    bool failed_ = false;   // the file has failed since it was last opened
    bool suspect_ = false;  // a damaged page was read: look_again() checks the file before it is used again

    error_code open_or_move(store_options const& options, store_sink& sink, store_summary& summary);
    error_code check_and_open(store_options const& options, store_sink& sink, store_summary& summary, bool sink_used);
    error_code without_names(store_options const& options, store_summary& summary);
    error_code move_marked(store_options const& options, std::string const& why, store_summary& summary);

public:
    explicit store_opener(store_file& file) : file_(file) {}

    /// Opens the file and passes its contents to the sink. The result reopen_needed means that the caller must call
    /// open() again. That happens if the sink has received only a part of the contents, or if the file was moved aside
    /// (store_options::moves_as).
    error_code open(store_options const& options, store_sink& sink, store_summary& summary);
    /// Tells the opener that the file was closed because of the error `why`.
    void failed(error_code why);
};

} // namespace dunlin
