#include "table.hpp"
#include "../bytes/value.hpp"
#include <boost/endian/conversion.hpp>

namespace dunlin {

namespace {
std::uint64_t mix(std::uint64_t a, std::uint64_t b) {
    __extension__ using wide = unsigned __int128;
    auto product = static_cast<wide>(a) * b;
    return std::uint64_t(product) ^ std::uint64_t(product >> 64);
}
/// Reads n bytes, at most 8, as a little-endian number. It uses loads of a fixed size that may overlap, because that is
/// faster than copying n bytes.
inline std::uint64_t load(char const* from, std::size_t n) {
    auto p = reinterpret_cast<unsigned char const*>(from);
    auto one = [p](std::size_t at) { return std::uint64_t(p[at]) << 8 * at; };
    auto four = [p](std::size_t at) { return std::uint64_t(boost::endian::load_little_u32(p + at)) << 8 * at; };
    if (n == 8) return boost::endian::load_little_u64(p);
    if (n >= 4) return four(0) | four(n - 4);
    return n ? one(0) | one(n / 2) | one(n - 1) : 0;
}
constexpr std::uint64_t first = 0x9E3779B97F4A7C15u, second = 0xC2B2AE3D27D4EB4Fu;
} // namespace

// A fast hash that is not cryptographic. Each step multiplies two words to 128 bits and XORs the two halves.
std::uint64_t hash_bytes(bytes_view b) {
    auto p = b.data();
    auto n = b.size();
    std::uint64_t h = n * first ^ second;
    for (; n > 16; p += 16, n -= 16) h = mix(load(p, 8) ^ first ^ h, load(p + 8, 8) ^ second);
    auto low = n > 8 ? load(p, 8) : load(p, n);
    auto high = n > 8 ? load(p + 8, n - 8) : 0;
    return mix(mix(low ^ first ^ h, high ^ second) ^ h, first);
}

// Not inline, so that programs need not compile the std::map and std::set of by_plain_.
minus_zeros::minus_zeros(char kind) : kind_(kind) {}
minus_zeros::~minus_zeros() = default;

void minus_zeros::add(bytes_view key) {
    if (auto plain = with_plain_zeros(kind_, key); plain != key) by_plain_[plain].emplace(key);
}

void minus_zeros::erase(bytes_view key) {
    if (!may_be_in(key)) return;
    auto it = by_plain_.find(with_plain_zeros(kind_, key));
    if (it == by_plain_.end()) return;
    it->second.erase(std::string(key));
    if (it->second.empty()) by_plain_.erase(it);
}

std::set<std::string> const& minus_zeros::of(bytes_view plain) const {
    static std::set<std::string> const none;
    auto it = by_plain_.find(plain);
    return it == by_plain_.end() ? none : it->second;
}

void sort_addresses(std::vector<header*>& all) { std::ranges::sort(all); }

} // namespace dunlin
