#include "commit.hpp"
#include "../../crdt/bytes/digits.hpp"
#include <algorithm>

namespace dunlin::deciding {

namespace {
constexpr std::size_t space_name_max = 500; // its record has a key of at most 512 bytes
// These tell a record from an unswitched one, which begins with its wall time, or with its era. No era is 2.
constexpr std::int64_t batch_mark = INT64_MIN;
constexpr std::uint64_t head_mark = 2;

void put_names(encoder& out, std::vector<std::uint64_t> const& names) {
    out.u(names.size());
    for (auto const name : names) out.u64(name);
}

std::vector<std::uint64_t> take_names(decoder& in) {
    std::vector<std::uint64_t> names(in.count());
    for (auto& name : names) name = in.u64();
    return names;
}

void put_entries(encoder& out, std::vector<common_entry> const& all, bool are_numbered) {
    for (auto const& e : all) {
        out.bytes(e.space);
        write_writer(out, e.writer);
        if (are_numbered) out.u(e.number), out.u(e.stamp);
        out.bytes(e.body);
    }
}

std::vector<common_entry> take_entries(decoder& in, bool are_numbered) {
    std::vector<common_entry> all;
    for (entry_body body; !in.done();) {
        auto& e = all.emplace_back();
        e.space = in.bytes(space_name_max);
        e.writer = read_writer(in);
        if (are_numbered) e.number = in.u(), e.stamp = in.u();
        e.body = in.bytes();
        if (!body.read(e.body) || e.space.starts_with("dunlin") || (are_numbered && !is_common(e.writer))) in.fail();
    }
    return all;
}
} // namespace

std::string page_key(std::string const& space, std::uint64_t page) {
    return "backlog/" + to_hex(view_of(hash128(space))) + "/" + std::to_string(page);
}

std::string commit::bytes() const {
    encoder out;
    out.i(since_ms);
    out.i(until_ms);
    out.u(queries.size());
    for (auto const& one : queries) out.u64(one.name), one.where.write(out);
    out.bytes(rows);
    for (auto const number : {id, call, owner}) out.u64(number);
    out.u(position);
    out.u(reads.size());
    for (auto const& one : reads) out.u64(one.name), out.u(one.after);
    put_names(out, writes);
    put_entries(out, entries, false);
    return out.take();
}

std::optional<commit> commit::read(bytes_view bytes) {
    decoder in(bytes);
    commit c{.since_ms = in.i(), .until_ms = in.i()};
    for (auto n = in.count(); n && in.ok(); --n) c.queries.push_back({in.u64(), outline::read(in)});
    c.rows = in.bytes();
    for (auto* const number : {&c.id, &c.call, &c.owner}) *number = in.u64();
    c.position = in.u();
    c.reads.resize(in.count());
    for (auto& one : c.reads) one = {in.u64(), in.u()};
    c.writes = take_names(in);
    c.entries = take_entries(in, false);
    std::ranges::sort(c.writes);
    return in.ok() ? std::optional(std::move(c)) : std::nullopt;
}

std::span<common_entry const> commit_batch::entries_of(std::string const& space) const {
    auto const first = std::ranges::lower_bound(entries, space, {}, &common_entry::space);
    return {first, std::ranges::upper_bound(entries, space, {}, &common_entry::space)};
}

std::string commit_batch::bytes() const {
    encoder out;
    out.i(batch_mark);
    out.i(wall_ms);
    out.u(writes.size());
    for (auto const& one : writes) {
        out.u64(one.id);
        put_names(out, one.names);
        out.bytes(one.rows);
    }
    put_entries(out, entries, true);
    return out.take();
}

std::optional<commit_batch> commit_batch::read(bytes_view bytes) {
    decoder in(bytes);
    commit_batch made{in.i()};
    bool const has_mark = made.wall_ms == batch_mark;
    if (has_mark) made.wall_ms = in.i();
    made.has_usual_names = has_mark;
    made.writes.resize(in.count());
    for (auto& one : made.writes) one = {in.u64(), take_names(in), std::string(has_mark ? in.bytes() : "")};
    made.entries = take_entries(in, true);
    if (!in.ok() || !std::ranges::is_sorted(made.entries, {}, &common_entry::space)) return std::nullopt;
    return made;
}

std::string common_stream::bytes() const {
    encoder out;
    out.u64(era);
    write_writer(out, writer);
    out.u(number);
    out.u(stamp);
    return out.take();
}

common_stream common_stream::read(bytes_view bytes) {
    decoder in(bytes);
    common_stream const found{in.u64(), read_writer(in), in.u(), in.u()};
    return in.ok() ? found : common_stream();
}

std::string bytes_of(backlogs const& all) {
    encoder out;
    for (auto const& [space, one] : all) {
        out.bytes(space);
        for (auto const number : {one.first, one.end, one.bytes, one.freed, one.last.position}) out.u(number);
        write_writer(out, one.last.writer);
        out.u(one.last.number);
    }
    return out.take();
}

backlogs read_backlogs(bytes_view bytes) {
    backlogs all;
    for (decoder in(bytes); !in.done();) {
        std::string space(in.bytes(space_name_max));
        backlog const one{in.u(), in.u(), in.u(), in.u(), {in.u(), read_writer(in), in.u()}};
        if (!in.ok() || one.first >= one.end) return {};
        all.emplace(std::move(space), one);
    }
    return all;
}

std::string backlog_page::bytes() const {
    encoder out;
    out.u(position);
    put_entries(out, entries, true);
    return out.take();
}

backlog_page backlog_page::read(bytes_view bytes) {
    decoder in(bytes);
    backlog_page found{in.u(), take_entries(in, true)};
    return in.ok() ? found : backlog_page();
}

void window_head::add(std::uint64_t position) {
    if (ranges.empty() || ranges.back().second != position) ranges.emplace_back(position, position);
    ++ranges.back().second;
    last = position;
}

void window_head::remove(std::uint64_t position) {
    auto const it = std::ranges::find_if(ranges, [&](auto const& range) { return position < range.second; });
    if (it == ranges.end() || position < it->first) return;
    auto const first = std::exchange(it->first, position + 1);
    ranges.emplace(it, first, position);
    std::erase_if(ranges, [](auto const& range) { return range.first == range.second; });
}

std::string window_head::bytes() const {
    encoder out;
    out.u64(head_mark);
    out.i(time_ms);
    out.u64(era);
    out.u(last);
    for (auto const& [first, end] : ranges) out.u(first), out.u(end - first);
    return out.take();
}

window_head window_head::read(bytes_view bytes) {
    decoder in(bytes);
    window_head found{in.u64()};
    if (found.era == head_mark) found.time_ms = in.i(), found.era = in.u64();
    found.last = in.u();
    for (std::uint64_t end = 1; !in.done();) {
        auto const first = in.u(), count = in.u();
        if (first < end || first > found.last || count - 1 > found.last - first) in.fail();
        found.ranges.emplace_back(first, end = first + count);
    }
    return in.ok() && found.last < UINT64_MAX ? found : window_head();
}

} // namespace dunlin::deciding
