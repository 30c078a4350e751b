#include "ring_format.hpp"
#include "lasting_hash.hpp"
#include <cstring>
#include <filesystem>

namespace dunlin {

namespace {
struct record_start {
    std::uint32_t sum, series_bytes, space;
    std::uint16_t name_bytes, is_held;
};

template <class T> std::span<char> memory_of(T& plain) { return {reinterpret_cast<char*>(&plain), sizeof plain}; }

std::uint64_t sum_of_label(ring_label const& label) {
    return lasting_hash().words({reinterpret_cast<char const*>(&label), sizeof label - sizeof label.sum}).value();
}

std::uint32_t sum_of_record(std::uint64_t position, bytes_view whole) {
    return std::uint32_t(lasting_hash().number(std::int64_t(position)).words(whole.substr(4)).value());
}

void read_around(mapped_file const& from, ring_label const& label, std::uint64_t position, std::span<char> into) {
    auto const at = position % label.bytes, fitting = std::min<std::uint64_t>(into.size(), label.bytes - at);
    from.read(ring_header_bytes + at, into.first(fitting));
    if (fitting < into.size()) from.read(ring_header_bytes, into.subspan(fitting));
}
} // namespace

std::string ring_path(std::string const& vfs, std::string const& data_file) {
    std::error_code failed;
    auto const target = vfs.empty() ? std::filesystem::weakly_canonical(data_file, failed).string() : std::string();
    return (target.empty() ? data_file : target) + ring_suffix;
}

std::optional<ring_label> ring_label::read(mapped_file const& from) {
    ring_label found;
    if (from.size() <= ring_header_bytes) return std::nullopt;
    from.read(0, memory_of(found));
    bool const is_sound = found.format == ring_label().format && found.sum == sum_of_label(found) &&
                          found.bytes >= sizeof(record_start) && found.bytes <= from.size() - ring_header_bytes;
    return is_sound ? std::optional(found) : std::nullopt;
}

bool ring_label::write(mapped_file& to) {
    sum = sum_of_label(*this);
    return to.write(0, {memory_of(*this).data(), sizeof *this});
}

std::uint64_t ring_record::size() const { return sizeof(record_start) + name.size() + series.size(); }

std::optional<ring_record> ring_record::read(mapped_file const& from, ring_label const& label, std::uint64_t position,
                                             std::uint64_t head, std::string& buffer) {
    record_start start{};
    if (position >= head || head - position > label.bytes) return std::nullopt;
    read_around(from, label, position, memory_of(start));
    auto const bytes = std::uint64_t(sizeof start) + start.name_bytes + start.series_bytes;
    if (bytes > head - position) return std::nullopt;
    buffer.resize(bytes);
    std::memcpy(buffer.data(), &start, sizeof start); // its writer may be changing it, so it is read only once
    read_around(from, label, position + sizeof start, std::span(buffer).subspan(sizeof start));
    if (start.sum != sum_of_record(position, buffer)) return std::nullopt;
    auto const rest = bytes_view(buffer).substr(sizeof start);
    return ring_record{start.space, rest.substr(0, start.name_bytes), rest.substr(start.name_bytes),
                       start.is_held != 0};
}

bool ring_record::write(mapped_file& to, ring_label const& label, std::uint64_t position, std::string& buffer) const {
    record_start start{0, std::uint32_t(series.size()), space, std::uint16_t(name.size()), is_held};
    buffer.assign(memory_of(start).data(), sizeof start).append(name).append(series);
    start.sum = sum_of_record(position, buffer);
    std::memcpy(buffer.data(), &start.sum, sizeof start.sum);
    auto const at = position % label.bytes, fitting = std::min<std::uint64_t>(buffer.size(), label.bytes - at);
    return to.write(ring_header_bytes + at, bytes_view(buffer).substr(0, fitting)) &&
           (fitting == buffer.size() || to.write(ring_header_bytes, bytes_view(buffer).substr(fitting)));
}

} // namespace dunlin
