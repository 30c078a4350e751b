// Message kinds: the number that begins each message. Private to net/wire/message_writer.cpp and
// net/wire/message_reader.cpp.
#pragma once
#include "message.hpp"

namespace dunlin::message_kind {

enum : std::uint8_t {
    name_space = 1,
    name_writer = 2,
    ping = 3,
    pong = 4,
    close = 5,
    peers = 6,
    tool_request = 7,
    tool_answer = 8,
    holds = 9,
    space_first = 16 // the alternatives of space_message have this kind and the following ones, in their order
};

inline std::uint8_t of(space_message const& content) { return std::uint8_t(space_first + content.index()); }
/// The index of the alternative of space_message that has the kind `k`.
inline std::size_t index_of(std::uint8_t k) { return std::size_t(k - space_first); }
inline bool is_in_space(std::uint8_t k) { return k >= space_first && index_of(k) < std::variant_size_v<space_message>; }

} // namespace dunlin::message_kind
