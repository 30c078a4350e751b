#include "bookmark.hpp"
#include "../space/core/index/field_terms.hpp"
#include <algorithm>
#include <bit>

namespace dunlin::web {

namespace {
constexpr std::size_t bookmark_place_max = 512;
constexpr std::size_t bookmark_sealed_size = bookmark_place_max + 16 + tag_size; // 16 for three numbers

/// The shortest bytes above the lesser text that are not above the greater one.
std::string shortest_separator(std::string const& a, std::string const& b) {
    auto const common = std::size_t(std::ranges::mismatch(a, b).in1 - a.begin());
    return std::max(a, b).substr(0, common + 1);
}

/// The same for two numbers, bit by bit. They may be inside of an optional.
std::optional<std::string> roundest_number(std::string const& a, std::string const& b) {
    constexpr auto sign = std::uint64_t(1) << 63;
    std::size_t const head = a.starts_with("\1s") && b.starts_with("\1s") ? 2 : 0;
    auto const one = integer_in(a.substr(head)), other = integer_in(b.substr(head));
    if (!one || !other || *one == *other) return std::nullopt;
    auto const low = std::uint64_t(std::min(*one, *other)) ^ sign, high = std::uint64_t(std::max(*one, *other)) ^ sign;
    return a.substr(0, head) + std::to_string(std::int64_t((high & ~(std::bit_floor(low ^ high) - 1)) ^ sign));
}
} // namespace

std::optional<bookmark> bookmark::between(index_row const& a, index_row const& b, std::size_t passed,
                                          sorted_numbers numbers) {
    if (numbers == (a.value == b.value ? sorted_numbers::keys : sorted_numbers::references)) {
        bool const is_key = numbers == sorted_numbers::keys;
        auto const number = is_key ? roundest_number(a.key, b.key) : roundest_number(a.value, b.value);
        if (!number) return std::nullopt;
        return bookmark{is_key ? index_row{*number, a.value} : index_row{{}, *number}, passed};
    }
    auto place = a.value == b.value ? index_row{shortest_separator(a.key, b.key), a.value}
                                    : index_row{{}, shortest_separator(a.value, b.value)};
    if (place.key.size() + place.value.size() > bookmark_place_max) return std::nullopt;
    return bookmark{std::move(place), passed};
}

std::string bookmark::text(secret32 const& key, octets<12> const& nonce, std::string_view listing) const {
    encoder out;
    out.u(passed);
    out.bytes(place.key);
    out.bytes(place.value);
    auto bytes = out.take();
    bytes.resize(bookmark_sealed_size);
    seal(key, nonce, listing, bytes);
    return to_base64url(std::string(view_of(nonce)) + bytes);
}

std::optional<bookmark> bookmark::read(std::string_view text, secret32 const& key, std::string_view listing) {
    octets<12> nonce{};
    octets<nonce.size() + bookmark_sealed_size> all{};
    if (!from_base64url(text, all)) return std::nullopt;
    std::copy_n(all.begin(), nonce.size(), nonce.begin());
    std::string bytes(view_of(all).substr(nonce.size()));
    if (!open(key, nonce, listing, bytes)) return std::nullopt;
    decoder in(bytes);
    bookmark found;
    found.passed = in.u();
    found.place.key = in.bytes();
    found.place.value = in.bytes();
    return found;
}

} // namespace dunlin::web
