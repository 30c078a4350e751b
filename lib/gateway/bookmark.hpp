// Bookmark: where a listing goes on after a page that has found only hidden rows. It is the parameter `resume`.
//
//   text := base64url of: nonce 12 | encrypted (u passed, s key, s value, zeros up to a fixed size) | tag 16
//
// Encryption is not enough: a client can locate any place by moving an object of its own around it. So the place is no
// row, but the roundest place within a long run of hidden rows.
#pragma once
#include "../../net/system/crypto.hpp"
#include "../space/core/index/index_page.hpp"

namespace dunlin::web {

/// What a listing sorts as numbers (lib/space/core/index/integer_keys.hpp).
enum class sorted_numbers : std::uint8_t { none, keys, references };

struct bookmark {
    index_row place;
    std::size_t passed = 0; // the allowed rows between the start of the listing and the place

    /// Takes the bytes with which both rows begin, and one more. Returns nothing if these are too many.
    static std::optional<bookmark> between(index_row const& a, index_row const& b, std::size_t passed,
                                           sorted_numbers numbers = sorted_numbers::none);

    std::string text(secret32 const& key, octets<12> const& nonce, std::string_view listing) const;
    /// Returns nothing if text() has not made this with that key, for that listing.
    static std::optional<bookmark> read(std::string_view text, secret32 const& key, std::string_view listing);
};

} // namespace dunlin::web
