#include "file_content.hpp"
#include "../../space/core/entries/log_row.hpp"
#include "../../space/core/state/join_progress.hpp"
#include <algorithm>

namespace dunlin {

std::string dropped_space_name(std::uint32_t number, std::string const& space) {
    return stored_space::staging_prefix + ("dunlin.dropped " + std::to_string(number)) + " " + space;
}

void file_content::on_name(name_kind kind, std::uint32_t number, bytes_view bytes) {
    if (kind != name_kind::space) return;
    if (!bytes.starts_with(stored_space::staging_prefix))
        names[number] = bytes;
    else if (auto mark = dropped_space_name(number, {}); bytes.starts_with(mark))
        dropped[number] = bytes.substr(mark.size());
}

void file_content::on_meta(std::uint32_t key, bytes_view value) {
    if (key == meta_run) run = std::uint32_t(decoder(value).u()); // in files of 0.6, two unused times follow
    if (key == meta_sound_votes) sound_votes = value;
    if (key == meta_clean_stop) clean_stop = value;
    if (key == meta_leaving) leaving = value;
    if (key == meta_restored_as) restored_as = value;
    if (key == meta_used_seeds) used_seeds = value;
    if (key == meta_archived) archived = value;
    if (key == meta_unarchived_drops) unarchived_drops = value;
    if (key == meta_restored_spaces) restored_spaces = value;
    if (key == meta_restoring) is_half_restored = !value.empty();
    if (key == meta_cluster) cluster = decoder(value).u();
    if (key > meta_file_runs && key < meta_closed_space) spaces_[key - meta_file_runs].file_runs = value;
    if (key > meta_never_synced && key < meta_rows_cleaned && !value.empty())
        never_synced.push_back(key - meta_never_synced);
    if (key > meta_closed_space && key < meta_never_synced && !value.empty())
        closed_at_[key - meta_closed_space] = decoder(value).u();
    if (key > meta_rows_cleaned && key - meta_rows_cleaned <= name_number_max)
        cleaned_ms_[key - meta_rows_cleaned] = decoder(value).u();
    is_removed = is_removed || key == meta_removed;
    is_outdated = is_outdated || key == meta_outdated;
}

void file_content::on_space(std::uint32_t space, std::uint64_t at, bytes_view joined, bytes_view heads) {
    auto& s = spaces_[space];
    s.joined = joined;
    s.heads = heads;
    s.as_of = at;
    s.rows_cleaned_ms = cleaned_ms_[space];
}

void file_content::on_log_heads(std::uint64_t row, std::vector<entry_span> const& spans, std::size_t) {
    for (auto& r : spans) {
        auto& of = spaces_[r.space].rows;
        if (of.empty() || of.back().row != row) of.push_back({row, {}});
        of.back().spans.push_back(r);
    }
}

/// Keeps a log row for replay. If the row has entries of several spaces, each space gets its own part.
void file_content::on_log_row(std::uint64_t row, std::vector<entry_span> const& spans, bytes_view bytes) {
    if (!with_entries_ || spans.empty()) return;
    auto keep = [&](std::uint32_t space, std::string&& of_it) {
        auto& to = spaces_[space];
        to.replay.push_back({row, 0, false, to.rows.back().spans, std::move(of_it)});
    };
    auto first = spans.front().space;
    if (std::all_of(spans.begin(), spans.end(), [&](auto& r) { return r.space == first; }))
        return keep(first, std::string(bytes));
    std::map<std::uint32_t, encoder> parts;
    each_series(spans, bytes, [&](std::uint32_t space, series const& s) { s.write(parts[space]); });
    for (auto& [space, part] : parts) keep(space, part.take());
}

void file_content::on_ring_entry(std::uint32_t space, bytes_view name, bytes_view bytes) {
    if (auto const it = dropped.find(space); it != dropped.end() && it->second == name) return;
    decoder in(bytes);
    if (series one; one.read(in)) in_ring[std::string(name)].push_back(std::move(one));
}

bool file_content::is_closed(std::uint32_t space) {
    auto mark = closed_at_.find(space);
    auto& s = spaces_[space];
    s.number = space;
    return mark != closed_at_.end() && s.as_of <= mark->second && !last_hole(s) &&
           (s.rows.empty() || s.rows.back().row <= s.as_of);
}

stored_space file_content::take(std::uint32_t space) {
    auto s = std::move(spaces_[space]);
    s.number = space;
    s.last_run = run;
    s.last_hole = last_hole(s);
    for (auto& r : s.rows)
        if (s.as_of && r.row > s.as_of && r.row <= checkpoint_row) s.objects_hold = r.row;
    return s;
}

std::uint64_t file_content::last_hole(stored_space const& s) const {
    using place = store_damage::place;
    auto in_objects = std::max(checkpoint_row, join_progress::last_joined_row(s.joined, s.as_of));
    auto is_ours = [&](entry_span const& span) { return span.space == s.number; };
    std::uint64_t last = 0;
    for (auto& d : damage) {
        bool names_it = d.where == place::name || (d.where == place::space && d.number == s.number);
        if (names_it) last = std::max<std::uint64_t>(last, 1);
        if ((d.where != place::log_heads && d.where != place::log_bytes) || d.number <= in_objects) continue;
        if (d.spans.empty() || std::any_of(d.spans.begin(), d.spans.end(), is_ours)) last = std::max(last, d.number);
    }
    return last;
}

} // namespace dunlin
