// The functions that each file tests/fuzz/NAME_fuzz.cpp must define, and helpers for them. In the preset `fuzz`,
// libfuzzer.cpp calls these functions. In all other presets, driver.cpp calls them.
#pragma once
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

/// Decodes one input, and aborts the program if a check fails. Returns 0 if the input is accepted, -1 if it is refused.
int fuzz_one(std::uint8_t const* data, std::size_t size);

/// Returns a few well-formed inputs. The fuzzer damages them to build its corpus.
std::vector<std::string> fuzz_samples();

namespace fuzz {

inline void must(bool holds, char const* what) {
    if (holds) return;
    std::fprintf(stderr, "BROKEN PROMISE: %s\n", what);
    std::abort();
}

/// Reads bytes and byte strings from a fuzz input. After the end of the input, u8() returns 0.
class input {
    std::string_view left_;

public:
    input(std::uint8_t const* data, std::size_t size) : left_(reinterpret_cast<char const*>(data), size) {}
    bool done() const { return left_.empty(); }
    std::uint8_t u8() {
        if (left_.empty()) return 0;
        auto b = std::uint8_t(left_[0]);
        left_.remove_prefix(1);
        return b;
    }
    std::string_view raw(std::size_t n) {
        auto b = left_.substr(0, n);
        left_.remove_prefix(b.size());
        return b;
    }
    /// Reads a length of 2 bytes, then that many bytes. Returns fewer bytes if the input ends earlier.
    std::string_view piece() {
        auto high = std::size_t(u8());
        return raw(high << 8 | u8());
    }
    std::string_view rest() { return raw(left_.size()); }
};
/// Encodes `bytes` in the form that input::piece() reads.
inline std::string piece(std::string_view bytes) {
    std::string out{char(bytes.size() >> 8), char(bytes.size())};
    return out.append(bytes);
}

inline void write_samples(std::filesystem::path const& folder) {
    std::filesystem::create_directories(folder);
    std::size_t n = 0;
    for (auto& s : fuzz_samples())
        std::ofstream(folder / ("sample-" + std::to_string(n++)), std::ios::binary)
            .write(s.data(), std::streamsize(s.size()));
}

} // namespace fuzz
