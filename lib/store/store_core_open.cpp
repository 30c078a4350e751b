// Store core open: the storage thread opens the file, and then reads its contents in the background.
#include "store_core.hpp"
#include "store_format.hpp"

namespace dunlin {

/// Forwards the contents of the file to the sink that was given to open(), and records the names in names_.
class store::core::naming_sink final : public passing_sink {
    core& core_;

    /// Called after the last name. From now on the sink may call intern(), because all numbers in the file are known.
    void names_done() {
        std::lock_guard lock(core_.mutex_);
        core_.scanning_ = true;
    }

public:
    store_names::numbers_in_file of_file;
    std::uint64_t writers_kept = 0, reserve = 0;
    naming_sink(core& core, store_sink& to) : passing_sink(to), core_(core) {}
    void on_name(name_kind kind, std::uint32_t number, bytes_view bytes) override {
        {
            std::lock_guard lock(core_.mutex_);
            // A space was renamed, and the failed file has lost that write. The row counts as missing.
            auto const ours = core_.names_.name(kind, number);
            if (core_.named_ && kind == name_kind::space && !ours.empty() && ours != bytes) return;
            core_.names_.add(kind, number, bytes);
        }
        of_file.insert({kind, number});
        to_.on_name(kind, number, bytes);
    }
    void on_damage(store_damage const& damage) override {
        auto kind = name_kind(damage.number >> 32);
        auto number = std::uint32_t(damage.number);
        if (damage.where == store_damage::place::name && store_names::known_kind(kind)) {
            std::lock_guard lock(core_.mutex_);
            core_.names_.reserve(kind, number);
        }
        to_.on_damage(damage);
    }
    void on_meta(std::uint32_t key, bytes_view value) override {
        names_done();
        if (key == meta_reserve) return void(reserve = decoder(value).u());
        if (key != meta_writers_kept) return to_.on_meta(key, value);
        writers_kept = decoder(value).u();
    }
    void on_space(std::uint32_t space, std::uint64_t at, bytes_view vector, bytes_view heads) override {
        names_done();
        to_.on_space(space, at, vector, heads);
    }
    void on_log_heads(std::uint64_t row, std::vector<entry_span> const& spans, std::size_t bytes) override {
        names_done();
        {
            std::lock_guard lock(core_.mutex_);
            for (auto& span : spans) core_.names_.keep_writer(span.writer);
        }
        to_.on_log_heads(row, spans, bytes);
    }
};

bool store::core::run_control() {
    std::optional<opening> now;
    {
        std::lock_guard lock(mutex_);
        now = std::exchange(opening_, std::nullopt);
    }
    if (!now) return false;
    file_.takes_long = true;
    collector_.give_up();
    store_sink nobody;
    naming_sink sink(*this, now->sink ? *now->sink : nobody);
    store_summary summary;
    error_code error = store_errc::stopped;
    if (state_ != store_state::stopped) error = opener_.open(now->options, sink, summary);
    if (error) {
        std::lock_guard lock(mutex_);
        scanning_ = false;
        file_.close();
    } else {
        std::lock_guard lock(mutex_);
        for (auto& row : names_.rows_missing_in(sink.of_file)) waiting_.push_back({std::move(row), {}, 0});
        // Unused names are collected only after the first opening, and only if no row is damaged.
        bool is_sound = !named_ && !summary.damaged_rows;
        if (is_sound && name_collector::is_due(names_.count(name_kind::writer), sink.writers_kept))
            collector_.begin(names_.last(name_kind::space));
        first_row_ = file_.first_row();
        named_ = true;
        scanning_ = false;
    }
    if (!error && now->options.ring) open_ring(now->options, now->sink ? *now->sink : nobody);
    quick_commit_ = std::chrono::microseconds(now->options.thresholds.quick_commit_us);
    file_.reserve().recorded(sink.reserve);
    measure_at_ = {};
    note_sizes();
    has_learnt_ = false;
    if (!error) set_state(store_state::open, {});
    deliver([done = std::move(now->done), error, summary] { done(error, summary); }, 1);
    last_commit_ = clock_.steady_now();
    return true;
}

/// Does a small piece of the work that reads the whole file: filling the row filter, then collecting names. Returns
/// false if no such work is left.
bool store::core::read_in_background() {
    if (!has_learnt_)
        learn_rows();
    else if (collector_.is_reading())
        collect_names();
    else
        return false;
    return true;
}

/// Adds the objects that have a row to the filter, a few in each step. When all are in it, new objects are opened
/// without reading the file.
void store::core::learn_rows() {
    std::vector<std::int64_t> windows;
    auto const found = file_.next_windows(windows);
    {
        std::lock_guard lock(mutex_);
        for (auto w : windows) rows_.add(std::uint64_t(w));
        if (found == store_file::learning::unsure) rows_.give_up();
        if (found == store_file::learning::whole) rows_.now_whole();
        has_learnt_ = !rows_.is_learning();
    }
    if (file_.broken()) give_up(file_.broken_reason());
}

/// Does one step of the name collection, and at its end erases the unused names. The erases are queued under the same
/// lock that intern() takes. So if a name is used again, its row is written again after the erase.
void store::core::collect_names() {
    auto named = collector_.step(file_);
    if (file_.broken()) return give_up(file_.broken_reason());
    if (!named) return;
    std::lock_guard lock(mutex_);
    for (auto number : *named) names_.keep_writer(number);
    auto unused = names_.take_unused_writers();
    for (auto number : unused) arrived_.push_back({name_write{name_kind::writer, number, {}}, {}, 0});
    encoder kept;
    kept.u(names_.count(name_kind::writer) - unused.size());
    arrived_.push_back({meta_write{meta_writers_kept, kept.take()}, {}, 0});
}

} // namespace dunlin
