// Digits: writes bytes as text, in hex or base64, and reads base64.
//
// Each string of bytes has exactly one text in base64, and the readers accept no other. Secret keys pass through the
// base64 functions, so these use no table and do not branch on the value of a digit.
// Source  RFC 4648.
#pragma once
#include "codec.hpp"
#include <optional>
#include <span>

namespace dunlin {

/// Two digits for each byte, in lower case.
std::string to_hex(bytes_view bytes);

/// Base64 with `+`, `/` and padding.
std::string to_base64(bytes_view bytes);
std::optional<std::string> from_base64(std::string_view text);

/// Base64 with `-` and `_`, without padding.
std::string to_base64url(bytes_view bytes);
/// Returns false unless the text holds exactly out.size() bytes.
[[nodiscard]] bool from_base64url(std::string_view text, std::span<std::uint8_t> out);

} // namespace dunlin
