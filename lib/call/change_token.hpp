// Change token: names an entry of a space, as a text that a client can carry to another node.
//
//   token := base64url of: writer 24 | u number | check 3
// `check` is a hash of the rest and the name of the space. It finds mistakes, not forgers: a forged token only waits.
#pragma once
#include "../../crdt/causal/writer.hpp"
#include <optional>
#include <string>

namespace dunlin {

struct change_token {
    writer_id writer{};
    std::uint64_t number = 0;

    std::string text(std::string_view space) const;
    /// Returns nothing if text() has not made this for that space.
    static std::optional<change_token> read(std::string_view text, std::string_view space);
};

/// Writes bytes as base64url, with a check that also covers `subject`.
std::string checked_text(std::string bytes, std::string_view subject);
/// The reverse of checked_text(). Returns nothing if the check fails.
std::optional<std::string> checked_bytes(std::string_view text, std::string_view subject);

} // namespace dunlin
