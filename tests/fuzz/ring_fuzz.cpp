// Fuzzes the reader of FILE.ring. It must stay inside of the file, and accept only what the writer makes.
//
//   input := mode u8 | ...            mode mod 2
//     0  bytes       the label, and then the records
//     1  position u8 | piece name | series       a record, which is written around the end of the ring and read back
#include "driver.hpp"
#include <dunlin/lib/store/ring_format.hpp>

namespace {
using dunlin::ring_header_bytes, dunlin::ring_label, dunlin::ring_record;
constexpr std::uint64_t record_room = 300;

class file_in_memory final : public dunlin::mapped_file {
public:
    std::string bytes = std::string(ring_header_bytes + record_room, '\0');

    std::uint64_t size() const override { return bytes.size(); }
    place find() const override { return place::here; }
    void read(std::uint64_t at, std::span<char> into) const override {
        fuzz::must(at + into.size() <= size(), "a read has left the file");
        bytes.copy(into.data(), into.size(), at);
    }
    bool write(std::uint64_t at, dunlin::bytes_view from) override {
        fuzz::must(at + from.size() <= size(), "a write has left the file");
        bytes.replace(at, from.size(), from);
        return true;
    }
    std::uint64_t load(std::uint64_t) const override { return 0; }
    bool store(std::uint64_t, std::uint64_t) override { return false; }
    bool clear(std::uint64_t, std::uint64_t) override { return false; }
    bool sync(std::uint64_t) override { return false; }
};

int read_any_bytes(fuzz::input& in) {
    file_in_memory file;
    file.write(0, in.raw(sizeof(ring_label)));
    file.write(ring_header_bytes, in.raw(record_room));
    auto const label = ring_label::read(file);
    if (!label) return -1;
    std::string buffer;
    std::uint64_t position = 0;
    while (auto const record = ring_record::read(file, *label, position, label->bytes, buffer)) {
        fuzz::must(record->size() == buffer.size(), "a record has two sizes");
        position += record->size();
    }
    return position ? 0 : -1;
}

int write_and_read(fuzz::input& in) {
    file_in_memory file;
    ring_label const label{.bytes = record_room};
    auto const position = std::uint64_t(7) * in.u8();
    ring_record const made{3, in.piece(), in.rest(), position % 2 == 0};
    std::string buffer;
    if (made.size() > record_room || !made.write(file, label, position, buffer)) return -1;
    auto const end = position + made.size();
    auto const found = ring_record::read(file, label, position, end, buffer);
    fuzz::must(found && found->name == made.name && found->series == made.series && found->is_held == made.is_held,
               "a record does not come back");
    fuzz::must(!ring_record::read(file, label, position, end - 1, buffer), "a record reaches beyond the head");
    fuzz::must(!ring_record::read(file, label, position + record_room, end + record_room, buffer),
               "a record is read again in the next round");
    return 0;
}
} // namespace

int fuzz_one(std::uint8_t const* data, std::size_t size) {
    fuzz::input in(data, size);
    return in.u8() % 2 ? write_and_read(in) : read_any_bytes(in);
}

std::vector<std::string> fuzz_samples() {
    file_in_memory file;
    ring_label label{.bytes = record_room};
    label.write(file);
    std::string buffer;
    ring_record const one{1, "main", "an entry"};
    for (std::uint64_t k = 0; k < 3; ++k) one.write(file, label, k * one.size(), buffer);
    return {'\0' + file.bytes.substr(0, sizeof label) + file.bytes.substr(ring_header_bytes),
            "\1\x2A" + fuzz::piece("main") + "an entry"};
}
