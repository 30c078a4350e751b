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
    space_first = 16, // space_first to space_last: the alternatives of space_message, in their order
    space_last = 26,
    may_ignore = 0x80,
    ephemerals = may_ignore | 27, // this kind and the following ones are the last alternatives of space_message
    closed = may_ignore | 28,
    progress = may_ignore | 29,
    compare = may_ignore | 30,
    compared = may_ignore | 31,
    hurry = may_ignore | 32,
    keep = may_ignore | 33,
    kept = may_ignore | 34,
    ask = may_ignore | 35,
    answer = may_ignore | 36,
    call = may_ignore | 37,
    reply = may_ignore | 38,
    archive = may_ignore | 39,
    slice = may_ignore | 40
};
static_assert((slice & ~may_ignore) - space_first + 1 == std::variant_size_v<space_message>);

inline std::uint8_t of(space_message const& content) {
    auto k = std::uint8_t(space_first + content.index());
    return k > space_last ? std::uint8_t(k | may_ignore) : k;
}
inline bool is_in_space(std::uint8_t k) {
    return (k >= space_first && k <= space_last) || (k >= ephemerals && k <= slice);
}
/// The index of the alternative of space_message that has the kind `k`.
inline std::size_t index_of(std::uint8_t k) { return std::size_t((k & ~may_ignore) - space_first); }

} // namespace dunlin::message_kind
