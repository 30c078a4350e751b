#include "layout.hpp"
#include "../../crdt/causal/stamp.hpp"
#include "../../net/system/seams.hpp"
#include "../store/packed.hpp"
#include <algorithm>
#include <charconv>

namespace dunlin::archiving {

namespace {
constexpr std::uint64_t mark_max = 9'999'999'999, shards_of_space_max = 1 << 16;
constexpr bytes_view file_magic = "dunlin-archive-1";

/// Names must sort like their numbers.
std::string padded(std::uint64_t number, std::size_t digits) {
    auto const text = std::to_string(number);
    return std::string(digits - std::min(digits, text.size()), '0') + text;
}

/// The numbers in "FOLDER/1-2-3".
template <std::size_t N>
std::optional<std::array<std::uint64_t, N>> numbers_in(std::string_view name, std::string_view folder) {
    if (!name.starts_with(folder)) return std::nullopt;
    std::array<std::uint64_t, N> all{};
    auto const *at = name.data() + folder.size(), *const end = name.data() + name.size();
    for (auto& one : all) {
        if (&one != all.data() && (at == end || *at++ != '-')) return std::nullopt;
        auto const [behind, error] = std::from_chars(at, end, one);
        if (error != std::errc()) return std::nullopt;
        at = behind;
    }
    return at == end ? std::optional(all) : std::nullopt;
}

void write_texts(encoder& out, std::set<std::string> const& all) {
    out.u(all.size());
    for (auto const& one : all) out.bytes(one);
}

std::set<std::string> read_texts(decoder& in) {
    std::set<std::string> all;
    for (auto n = in.count(); n && in.ok(); --n) all.emplace(in.bytes());
    return all;
}

std::uint32_t read_shard_count(decoder& in) {
    auto const count = in.u();
    if (count > shards_of_space_max) in.fail();
    return std::uint32_t(count);
}

/// Each file has a key of its own, so the nonce can be zero.
secret32 key_of_file(cluster_key const& key, bytes_view head) {
    return secret32(hash256(head, derive(key.psk(), "dunlinar", 1).view()));
}
} // namespace

// ---- marks

/// The newest comes first in a listing.
std::string mark::name_of(std::uint64_t number) { return "marks/" + padded(mark_max - number, 10); }

std::uint64_t mark::number_in(std::string_view name) {
    auto const found = numbers_in<1>(name, "marks/");
    return found && (*found)[0] < mark_max ? mark_max - (*found)[0] : 0;
}

std::string mark::bytes() const {
    encoder out;
    for (auto const one : {number, generation, id, nonce}) out.u(one);
    out.u8(has_several_machines);
    write_texts(out, service);
    return out.take();
}

std::optional<mark> mark::read(bytes_view bytes) {
    decoder in(bytes);
    mark found{in.u(), in.u(), in.u(), in.u(), in.u8() != 0, read_texts(in)};
    return in.ok() && found.id ? std::optional(std::move(found)) : std::nullopt;
}

// ---- bases

std::string space_base::stem_of(std::uint64_t mark, std::uint64_t random) {
    return "bases/" + padded(mark, 10) + "-" + padded(random, 20);
}

std::uint64_t space_base::mark_in(std::string_view name) {
    auto const found = numbers_in<3>(name, "bases/");
    return found ? (*found)[0] : UINT64_MAX;
}

std::string space_base::file(std::uint64_t k) const { return stem + "-" + padded(k, 6); }

void space_base::write(encoder& out) const {
    out.u(shards);
    out.u8(is_closed);
    out.bytes(stem);
    for (auto const one : {files, bytes, position}) out.u(one);
    has.write(out);
    out.u(copies);
}

space_base space_base::read(decoder& in) {
    return {read_shard_count(in), in.u8() != 0,        std::string(in.bytes()), in.u(), in.u(), in.u(),
            extent::read(in),     read_shard_count(in)};
}

std::string manifest_name::text() const {
    return "manifests/" + padded(mark, 10) + "-" + padded(generation, 10) + "-" +
           padded(std::uint64_t(time.count()), 15);
}

std::optional<manifest_name> manifest_name::read(std::string_view text) {
    auto const n = numbers_in<3>(text, "manifests/");
    return n ? std::optional(manifest_name{(*n)[0], (*n)[1], milliseconds((*n)[2])}) : std::nullopt;
}

bool manifest::needs(segment_name const& segment) const {
    auto const is_for_absent = [&](auto const& one) {
        return segment.mark >= one.second.from && (segment.mark < one.second.until || segment.uploader == one.first);
    };
    return segment.generation == name.generation &&
           (segment.mark >= name.mark || std::ranges::any_of(absent, is_for_absent));
}

std::uint64_t manifest::first_mark() const {
    auto first = name.mark;
    for (auto const& one : absent) first = std::min(first, one.second.from);
    return first;
}

std::uint64_t manifest::bytes_of_spaces() const {
    std::uint64_t sum = 0;
    for (auto const& one : spaces) sum += one.second.bytes;
    return sum;
}

std::string manifest::bytes() const {
    encoder out;
    out.u(spaces.size());
    for (auto const& [space, base] : spaces) out.bytes(space), base.write(out);
    out.u(absent.size());
    for (auto const& [uploader, time] : absent) out.u(uploader), out.u(time.from), out.u(time.until);
    write_texts(out, lacking);
    out.u8(follows_gap);
    out.u(shard_copies.size());
    for (auto const& [sharded, copies] : shard_copies) out.bytes(sharded), out.u(copies);
    out.u(members.size());
    for (auto const tag : members) out.u(tag);
    for (auto const& [space, mark] : replaced) out.bytes(space), out.u(mark);
    return out.take();
}

std::optional<manifest> manifest::read(manifest_name const& name, bytes_view bytes) {
    decoder in(bytes);
    manifest found{name};
    for (auto n = in.count(); n && in.ok(); --n) {
        std::string const space(in.bytes());
        found.spaces[space] = space_base::read(in);
    }
    for (auto n = in.count(); n && in.ok(); --n) {
        auto const uploader = in.u();
        found.absent[uploader] = {in.u(), in.u()};
    }
    found.lacking = read_texts(in);
    found.follows_gap = in.u8() != 0;
    for (auto n = in.count(); n && in.ok(); --n) {
        std::string const sharded(in.bytes());
        found.shard_copies[sharded] = read_shard_count(in);
    }
    for (auto n = in.count(); n && in.ok(); --n) found.members.insert(in.u());
    while (in.ok() && !in.done()) {
        std::string const space(in.bytes());
        found.replaced[space] = in.u();
    }
    return in.ok() ? std::optional(std::move(found)) : std::nullopt;
}

// ---- segments

std::pair<std::string, std::string> segment_name::range(std::uint64_t generation, std::uint64_t mark) {
    auto const prefix = "log/" + padded(generation, 10) + "-";
    return {prefix, prefix + padded(mark, 10)};
}

std::string segment_name::text() const {
    return range(generation, mark).second + "-" + padded(std::uint64_t(earliest.count()), 15) + "-" +
           padded(uploader, 20) + "-" + padded(random, 20);
}

std::optional<segment_name> segment_name::read(std::string_view text) {
    auto const n = numbers_in<5>(text, "log/");
    return n ? std::optional(segment_name{(*n)[0], (*n)[1], milliseconds((*n)[2]), (*n)[3], (*n)[4]}) : std::nullopt;
}

milliseconds portion::earliest() const {
    auto first = dropped ? dropped_at : milliseconds::max();
    for (auto const& one : entries) first = std::min(first, hybrid_clock::time_of(one.first_stamp));
    return first;
}

void portion::write(encoder& out) const {
    out.bytes(space);
    out.u(shards);
    out.u(copies);
    out.u(entries.size());
    for (auto const& one : entries) one.write(out);
    out.u8(dropped.has_value());
    if (dropped) dropped->write(out), out.i(dropped_at.count());
}

std::string segment::bytes(std::string const& previous, bytes_view portions) {
    encoder out;
    out.bytes(previous);
    out.raw(portions);
    return out.take();
}

std::optional<segment> segment::read(bytes_view bytes) {
    decoder in(bytes);
    segment found{std::string(in.bytes())};
    while (!in.done()) {
        auto& one = found.portions.emplace_back(portion{std::string(in.bytes()), read_shard_count(in)});
        one.copies = read_shard_count(in);
        for (auto n = in.count(); n && in.ok(); --n)
            if (!one.entries.emplace_back().read(in)) in.fail();
        if (in.u8()) one.dropped = extent::read(in), one.dropped_at = milliseconds(in.i());
    }
    return in.ok() ? std::optional(std::move(found)) : std::nullopt;
}

// ---- encryption

std::string sealed(cluster_key const& key, std::string const& name, bytes_view content, chance& source) {
    auto const head = std::string(file_magic).append(view_of(key.id())).append(make_secret(source).view());
    auto all = head + compressed(content).append(tag_size, '\0');
    seal(key_of_file(key, head), {}, name, std::span(all).subspan(head.size()));
    return all;
}

unsealing unseal(std::vector<cluster_key> const& keys, std::string const& name, std::string& bytes) {
    constexpr std::size_t id_size = 4, head_size = file_magic.size() + id_size + 32;
    if (bytes.size() < head_size + tag_size || !bytes.starts_with(file_magic)) return unsealing::damaged;
    auto const is_named = [&](cluster_key const& k) {
        return bytes.compare(file_magic.size(), id_size, view_of(k.id())) == 0;
    };
    auto const key = std::ranges::find_if(keys, is_named);
    if (key == keys.end()) return unsealing::other_key;
    if (!open(key_of_file(*key, bytes_view(bytes).substr(0, head_size)), {}, name, std::span(bytes).subspan(head_size)))
        return unsealing::damaged;
    auto content = decompressed(bytes_view(bytes).substr(head_size, bytes.size() - head_size - tag_size));
    if (!content) return unsealing::damaged;
    bytes = std::move(*content);
    return unsealing::done;
}

} // namespace dunlin::archiving
