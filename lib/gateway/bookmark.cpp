#include "bookmark.hpp"
#include <algorithm>

namespace dunlin::web {

namespace {
constexpr std::size_t bookmark_place_max = 512;
constexpr std::size_t bookmark_sealed_size = bookmark_place_max + 16 + tag_size; // 16 for three numbers

/// The shortest bytes above the lesser text that are not above the greater one.
std::string shortest_separator(std::string const& a, std::string const& b) {
    auto const common = std::size_t(std::ranges::mismatch(a, b).in1 - a.begin());
    return std::max(a, b).substr(0, common + 1);
}
} // namespace

std::optional<bookmark> bookmark::between(index_row const& a, index_row const& b, std::size_t passed) {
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
