// Lasting hash: a quick checksum. Files keep its results, so it must never change.
#pragma once
#include "../../crdt/bytes/codec.hpp"
#include <array>
#include <bit>
#include <boost/endian/conversion.hpp>

namespace dunlin {

class lasting_hash {
    std::uint64_t hash_ = 0xCBF29CE484222325;

    static std::uint64_t word_at(char const* at) {
        return boost::endian::load_little_u64(reinterpret_cast<unsigned char const*>(at));
    }
    static std::uint64_t stirred(std::uint64_t lane, std::uint64_t word) {
        return std::rotl(lane + word * 0xD6E8FEB86659FD93, 29) * 0x9E3779B97F4A7C15;
    }

public:
    lasting_hash& number(std::int64_t n) {
        hash_ = (hash_ ^ std::uint64_t(n)) * 0x100000001B3;
        hash_ ^= hash_ >> 32;
        return *this;
    }
    /// FNV-1a.
    lasting_hash& bytes(bytes_view b) {
        for (char const c : b) hash_ = (hash_ ^ std::uint8_t(c)) * 0x100000001B3;
        return number(std::ssize(b));
    }
    /// For longer bytes. Each step can be undone, so a change within one word of eight bytes always changes the result.
    lasting_hash& words(bytes_view b) {
        number(std::ssize(b));
        if (b.size() >= 32) {
            std::array<std::uint64_t, 4> lanes{1, 2, 3, 4};
            for (; b.size() >= 32; b.remove_prefix(32))
                lanes = {stirred(lanes[0], word_at(&b[0])), stirred(lanes[1], word_at(&b[8])),
                         stirred(lanes[2], word_at(&b[16])), stirred(lanes[3], word_at(&b[24]))};
            for (auto const lane : lanes) hash_ = stirred(hash_, lane);
        }
        for (; b.size() >= 8; b.remove_prefix(8)) hash_ = stirred(hash_, word_at(b.data()));
        std::uint64_t rest = 0;
        for (char const c : b) rest = rest << 8 | std::uint8_t(c);
        hash_ = stirred(hash_, rest);
        return number(0);
    }
    std::uint64_t value() const { return hash_; }
};

} // namespace dunlin
