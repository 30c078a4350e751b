#include "row_cleaner.hpp"
#include "../core/object/erasures.hpp"

namespace dunlin {

namespace {
constexpr std::size_t cleaned_at_once = 256, cleaned_bytes_at_once = 1 << 20;
constexpr std::chrono::hours row_search_pause{24};
} // namespace

row_cleaner::row_cleaner(space_parts const& parts)
    : space_(parts), search_at_(parts.context.now() + row_search_pause) {}

// ---- events

void row_cleaner::delta_arrived(object_type& type, std::string_view key, bytes_view delta, entry const&) {
    if (!space_.file.exists() || !may_erase_object(type, space_.types.registry.kinds(), delta)) return;
    if (auto* const o = space_.objects.find(type, key))
        return object_erased(*o, space_.objects.saver().is_large(*o) ? o->counted_bytes : o->bytes());
    cold_.insert({&type, std::string(key)});
    look();
}

void row_cleaner::object_erased(object& o, std::size_t bytes) {
    if (erased_.try_emplace({o.type(), o.key}, bytes).second) erased_bytes_ += bytes;
    look();
}

/// Without stored heads, the log has all entries of the space. A start replays them, and writes their objects anew.
void row_cleaner::file_found(stored_space const& held) {
    is_new_ = held.heads.empty();
    if (!held.rows_cleaned_ms) return;
    std::chrono::milliseconds const age(std::int64_t(std::uint64_t(space_.context.now_ms()) - *held.rows_cleaned_ms));
    if (age >= row_search_pause || age <= -row_search_pause)
        searched_ = -1;
    else
        search_at_ = space_.context.now() + row_search_pause - age;
}

void row_cleaner::row_queued(std::int64_t) {
    if (std::exchange(is_new_, false)) mark_file();
}

void row_cleaner::tick() {
    if (space_.file.exists() && !searched_ && space_.context.now() >= search_at_) searched_ = -1;
    if (searched_ || !erased_.empty() || !cold_.empty()) plan_step();
}

// ---- the work

void row_cleaner::look() {
    auto const count = erased_.size() + cold_.size();
    if (searched_ || count >= cleaned_at_once || erased_bytes_ >= cleaned_bytes_at_once ||
        (count && space_.file->is_short_of_room()))
        plan_step();
}

void row_cleaner::plan_step() {
    if (!std::exchange(is_posted_, true)) space_.context.post([this] { step(); });
}

void row_cleaner::step() {
    thread_check::scope const inside(space_.context.threads());
    is_posted_ = false;
    if (!space_.context.state.is(run_stage::serving) || !space_.checkpoints.is_possible()) return;
    save_erased();
    load_cold();
    if (searched_ && !awaited_ && erased_.empty()) search();
}

void row_cleaner::save_erased() {
    if (erased_.empty()) return;
    space_.turns.try_seal();
    auto& objects = space_.objects;
    std::size_t freed = 0, count = 0;
    for (std::size_t n = 0; n < cleaned_at_once && !erased_.empty(); ++n) {
        auto const one = erased_.extract(erased_.begin());
        erased_bytes_ -= one.mapped();
        auto* const o = objects.find(*one.key().type, one.key().key);
        if (o && (o->in_turn || o->live())) continue;
        freed += one.mapped();
        ++count;
        // The other half of the queue is for changes of users. A checkpoint then writes the object.
        if (!o || (space_.file->half_full() && !space_.file->is_short_of_room() && !searched_)) continue;
        objects.cache().measure(*o);
        if (o->saving().is_dirty()) objects.saver().save(*o);
        if (!o->pins && o->fields().vacant(o->value())) objects.evict(*o);
    }
    space_.context.figures.changed();
    space_.file->note_erased(count, freed);
    space_.checkpoints.note_erased(freed);
    if (!erased_.empty()) plan_step();
}

/// A load that finds an erased object causes object_erased().
void row_cleaner::load_cold() {
    while (awaited_ < cleaned_at_once && !cold_.empty()) {
        auto const name = std::move(cold_.extract(cold_.begin()).value());
        ++awaited_;
        space_.objects.visit(*name.type, name.key, [this](object*, bool) {
            --awaited_;
            plan_step();
        });
    }
}

void row_cleaner::search() {
    auto& rows = space_.objects.rows();
    if (searched_ == std::int64_t(hash_max)) {
        searched_.reset();
        search_at_ = space_.context.now() + row_search_pause;
        return mark_file();
    }
    ++awaited_;
    if (rows.is_writing_much())
        return rows.wait([this] {
            --awaited_;
            plan_step();
        });
    list_query const next{space_.file.number(),  0,   searched_.value_or(-1), cleaned_at_once,
                          cleaned_bytes_at_once, true};
    rows.list(next, [this](boost::system::error_code ec, list_page const& page) {
        --awaited_;
        if (!ec && space_.checkpoints.is_possible()) take(page);
    });
}

void row_cleaner::take(list_page const& rows) {
    auto const& codec = space_.types.codec;
    for (auto const& row : rows.items) {
        auto* const type = codec.type_of(row);
        if (!type || row.object.deltas.empty() || space_.objects.find(*type, row.key)) continue;
        auto const copy = codec.make(*type, row.key);
        bool const is_read = (row.object.state.empty() || codec.decode(*copy, row.object.state)) &&
                             codec.apply(*copy, row.object.deltas);
        if (is_read && !copy->live()) cold_.insert({type, row.key});
    }
    searched_ = std::int64_t(rows.end ? hash_max : rows.items.back().hash);
    plan_step();
}

void row_cleaner::mark_file() {
    encoder now;
    now.u(std::uint64_t(space_.context.now_ms()));
    space_.file.write(meta_write{meta_rows_cleaned + space_.file.number(), now.take(), true},
                      [](write_result const&) {});
}

} // namespace dunlin
