#include "commit.hpp"
#include <algorithm>

namespace dunlin::deciding {

namespace {
constexpr std::size_t space_name_max = 500; // its record has a key of at most 512 bytes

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

std::string commit::bytes() const {
    encoder out;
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
    commit c{in.u64(), in.u64(), in.u64(), in.u()};
    c.reads.resize(in.count());
    for (auto& one : c.reads) one = {in.u64(), in.u()};
    c.writes = take_names(in);
    c.entries = take_entries(in, false);
    return in.ok() ? std::optional(std::move(c)) : std::nullopt;
}

std::span<common_entry const> commit_batch::entries_of(std::string const& space) const {
    auto const first = std::ranges::lower_bound(entries, space, {}, &common_entry::space);
    return {first, std::ranges::upper_bound(entries, space, {}, &common_entry::space)};
}

std::string commit_batch::bytes() const {
    encoder out;
    out.i(wall_ms);
    out.u(writes.size());
    for (auto const& [id, names] : writes) out.u64(id), put_names(out, names);
    put_entries(out, entries, true);
    return out.take();
}

std::optional<commit_batch> commit_batch::read(bytes_view bytes) {
    decoder in(bytes);
    commit_batch made{in.i()};
    made.writes.resize(in.count());
    for (auto& [id, names] : made.writes) id = in.u64(), names = take_names(in);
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
    out.u64(era);
    out.u(last);
    for (auto const& [first, end] : ranges) out.u(first), out.u(end - first);
    return out.take();
}

window_head window_head::read(bytes_view bytes) {
    decoder in(bytes);
    window_head found{in.u64(), in.u()};
    for (std::uint64_t end = 1; !in.done();) {
        auto const first = in.u(), count = in.u();
        if (first < end || first > found.last || count - 1 > found.last - first) in.fail();
        found.ranges.emplace_back(first, end = first + count);
    }
    return in.ok() && found.last < UINT64_MAX ? found : window_head();
}

} // namespace dunlin::deciding
