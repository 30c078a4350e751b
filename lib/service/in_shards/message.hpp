// Write messages: a write request on its way to a holder, and its outcome on the way back. Both are values of
// sharding::encoded(), in the order of travelling() in message.cpp. In the notation of crdt/bytes/codec.hpp:
//
//   operations := {u 16 * names that the path shares with the one before + flags, [u n, n x bytes name], [bytes name of
//                 the operation], bytes value}
//   flags      := 1 more names follow | 2 another operation | 4 the value has its bytes, not its JSON | 8 keeps_zero
//
// Errors   Bytes of another form throw bad_call.
// Threads  These functions only compute.
#pragma once
#include "../write_request.hpp"

namespace dunlin::service {

std::string request_bytes(write_request const& r);
write_request read_write_request(bytes_view bytes);

std::string outcome_bytes(write_result const& done);
std::string outcome_bytes(boost::system::system_error const& failure);
/// Throws the failure, with the code and the text that it had at the holder.
write_result read_write_outcome(bytes_view bytes);

} // namespace dunlin::service
