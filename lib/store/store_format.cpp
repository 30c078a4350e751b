#include "store_format.hpp"
#include "store_migration.hpp"

namespace dunlin {

std::uint64_t part_directory::base_bytes() const {
    std::uint64_t n = 0;
    for (std::size_t x = 0; x < base_count; ++x) n += parts[x].bytes;
    return n;
}

std::uint64_t part_directory::delta_bytes() const {
    std::uint64_t n = 0;
    for (std::size_t x = base_count; x < parts.size(); ++x) n += parts[x].bytes;
    return n;
}

static bytes_view sum_of_runs(std::uint64_t row, bytes_view spans, row_sum& sum) {
    sum = row_summer().number(row).bytes(spans).finish();
    return view_of(sum).substr(0, 8);
}

std::string encode_heads(std::uint64_t row, std::vector<entry_span> const& spans) {
    encoder out;
    out.raw(bytes_view("\0\0\0\0\0\0\0\0", 8));
    out.u(spans.size());
    for (auto& r : spans) {
        out.u(r.space);
        out.u(r.writer);
        out.u(r.first);
        out.u(r.last - r.first);
    }
    row_sum sum;
    auto head = sum_of_runs(row, out.view().substr(8), sum);
    out.buffer().replace(0, 8, head);
    return out.take();
}

bool decode_heads(std::uint64_t row, bytes_view heads, std::vector<entry_span>& spans) {
    spans.clear();
    row_sum sum;
    if (heads.size() < 9 || sum_of_runs(row, heads.substr(8), sum) != heads.substr(0, 8)) return false;
    decoder in(heads.substr(8));
    auto count = in.count(4);
    spans.reserve(count);
    for (std::uint64_t x = 0; x < count; ++x) {
        auto space = in.u(), writer = in.u(), first = in.u(), more = in.u();
        if (space > name_number_max || writer > 0xFFFFFFFF || first + more < first) in.fail();
        spans.push_back({std::uint32_t(space), std::uint32_t(writer), first, first + more});
    }
    if (!in.finished()) spans.clear();
    return in.finished();
}

std::string encode_directory(part_directory const& directory) {
    if (directory.parts.empty()) return {};
    encoder out;
    out.u(directory.base_count);
    out.u(directory.parts.size());
    for (auto& p : directory.parts) {
        out.u(p.id);
        out.u(p.bytes);
    }
    return out.take();
}

bool decode_directory(bytes_view bytes, part_directory& directory) {
    directory = {};
    if (bytes.empty()) return true;
    decoder in(bytes);
    directory.base_count = in.u();
    auto count = in.count(2);
    if (directory.base_count > count) in.fail();
    std::uint64_t total = 0;
    for (std::uint64_t x = 0; in.ok() && x < count; ++x) {
        part_place p{in.u(), in.u()};
        if (p.bytes > 2 * state_bytes_max || (total += p.bytes) > 2 * state_bytes_max) in.fail();
        directory.parts.push_back(p);
    }
    if (!in.finished()) directory = {};
    return in.finished();
}

inline_bytes<16> object_row::sum() const {
    if (!is_appended(h)) {
        row_summer all;
        all.number(std::uint64_t(h)).number(type).bytes(key).number(upto).bytes(parts).bytes(tail).bytes(state);
        return view_of(all.finish());
    }
    lasting_hash all;
    all.number(h).number(std::int64_t(hash)).number(type).words(key).number(std::int64_t(upto));
    encoder out;
    out.u64(all.words(parts).words(tail).words(state).value());
    write_object_hash(out, hash);
    return out.view();
}

object_copy object_row::copy() const {
    encoder out;
    out.u(type);
    out.bytes(key);
    out.u(upto);
    out.bytes(parts);
    out.bytes(tail);
    out.bytes(state);
    return {h, type, std::string(key), std::string(parts), out.take(), hash};
}

object_copy object_row::copy_at(std::uint32_t found_type, std::uint64_t found_hash) const {
    auto made = copy();
    if (is_appended(h)) std::tie(made.type, made.hash) = std::pair(found_type, found_hash);
    return made;
}

inline_bytes<16> sum_of_log(std::uint64_t row, std::int64_t at_ms, bytes_view heads, bytes_view bytes) {
    encoder out;
    out.u64(lasting_hash().number(std::int64_t(row)).number(at_ms).words(heads).words(bytes).value());
    return out.view();
}
bool is_sum_of_log(bytes_view sum, std::uint64_t row, std::int64_t at_ms, bytes_view heads, bytes_view bytes) {
    return sum.size() == row_sum().size() ? same_sum(long_sum_of_log(row, at_ms, heads, bytes), sum)
                                          : same_sum(sum_of_log(row, at_ms, heads, bytes), sum);
}
row_sum sum_of_part(std::uint64_t id, std::int64_t h, bytes_view bytes) {
    return row_summer().number(id).number(std::uint64_t(h)).bytes(bytes).finish();
}
row_sum sum_of_name(std::uint64_t k, bytes_view bytes) { return row_summer().number(k).bytes(bytes).finish(); }
row_sum sum_of_meta(std::uint64_t k, bytes_view value) { return row_summer().number(k).bytes(value).finish(); }
row_sum sum_of_space(std::uint64_t n, std::uint64_t at, bytes_view vector, bytes_view heads) {
    return row_summer().number(n).number(at).bytes(vector).bytes(heads).finish();
}

} // namespace dunlin
