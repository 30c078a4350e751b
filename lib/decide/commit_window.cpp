#include "commit_window.hpp"
#include <algorithm>

namespace dunlin::deciding {

void write_marks::add(std::uint64_t position, std::uint64_t id, std::vector<std::uint64_t> const& written) {
    ids.insert(id);
    for (auto const name : written) names[name] = {position, id};
}

void commit_window::add(std::uint64_t position, kept_batch batch) {
    skip_to(position - 1);
    last_ = position;
    if (!batch.content->has_usual_names) dropped_ = position; // no earlier read can be checked against it
    bytes_ += batch.bytes;
    for (auto const& [id, names, rows] : batch.content->writes) marks_.add(position, id, names);
    for (auto const& e : batch.content->entries) {
        spaces_[e.space].insert(position);
        if (e.is_end()) ends_[e.space] = position;
    }
    batches_.emplace_hint(batches_.end(), position, std::move(batch));
}

void commit_window::skip_to(std::uint64_t position) {
    if (position > last_) last_ = skipped_ = position;
}

void commit_window::drop(std::uint64_t first, std::uint64_t end) {
    for (auto it = batches_.lower_bound(first); it != batches_.end() && it->first < end; it = batches_.erase(it)) {
        auto const& [position, batch] = *it;
        dropped_ = std::max(dropped_, position);
        bytes_ -= batch.bytes;
        for (auto const& [id, names, rows] : batch.content->writes) {
            marks_.ids.erase(id);
            for (auto const name : names)
                if (auto const mark = marks_.names.find(name); mark != marks_.names.end() && mark->second.id == id)
                    marks_.names.erase(mark);
        }
        for (auto const& e : batch.content->entries) {
            if (auto& positions = spaces_[e.space]; positions.erase(position), positions.empty())
                spaces_.erase(e.space);
            if (e.is_end() && end_of(e.space) == position) ends_.erase(e.space);
        }
    }
    if (batches_.empty()) marks_ = {};
}

commit_window::finding commit_window::check(std::span<read_name const> reads, std::uint64_t position,
                                            write_marks const& undecided) const {
    if (!knows_all_after(position)) return {standing_of_reads::too_old};
    auto const last_write_of = [&](std::uint64_t name) -> write_marks::mark {
        for (auto const* const marks : {&undecided, &marks_})
            if (auto const it = marks->names.find(name); it != marks->names.end()) return it->second;
        return {};
    };
    finding found;
    for (auto const& [name, after] : reads) {
        auto const mark = last_write_of(name);
        if (after && !has(after) && !undecided.ids.contains(after))
            found = {standing_of_reads::early, name};
        else if (after ? mark.id != after : mark.position > position)
            return {standing_of_reads::conflict, name};
    }
    return found;
}

/// Too many tests count as a conflict. That lasts, because a later check has the same commits to test, and more.
commit_window::finding commit_window::check(std::span<read_query const> queries, std::uint64_t position,
                                            commit_batch const& undecided) const {
    std::size_t tests_left = 100'000;
    if (!knows_all_after(position)) return {standing_of_reads::too_old};
    for (auto const& query : queries) {
        auto const meets = [&](commit_batch::commit_writes const& one) {
            if (!tests_left) return true;
            --tests_left;
            return std::ranges::binary_search(one.names, query.name) &&
                   query.where.may_meet(one.rows, query.name, tests_left);
        };
        auto const mark = marks_.names.find(query.name);
        if (mark != marks_.names.end() && mark->second.position > position)
            for (auto it = batches_.upper_bound(position); it != batches_.end(); ++it)
                if (std::ranges::any_of(it->second.content->writes, meets))
                    return {standing_of_reads::conflict, query.name};
        if (std::ranges::any_of(undecided.writes, meets)) return {standing_of_reads::conflict, query.name};
    }
    return {};
}

std::uint64_t commit_window::end_of(std::string const& space) const {
    auto const it = ends_.find(space);
    return it == ends_.end() ? 0 : it->second;
}

bool commit_window::is_unchanged(std::string const& space, std::uint64_t position) const {
    auto const it = spaces_.find(space);
    return knows_all_after(position) && (it == spaces_.end() || *it->second.rbegin() <= position);
}

} // namespace dunlin::deciding
