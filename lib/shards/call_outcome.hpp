// Call outcome: what the caller is told when a function has thrown. The error must be true of the whole call, and not
// only of the step that has failed.
// Threads  These functions only compute.
#pragma once
#include "call_message.hpp"
#include <exception>

namespace dunlin::sharding {

call_message failure_of(std::exception_ptr const& thrown);
/// Throws at the caller what failure_of() has sent.
[[noreturn]] void throw_failure(boost::system::error_code ec, std::string const& payload);
/// True for the errors that tell a caller that its function has not run.
bool says_not_run(boost::system::error_code ec);
/// True for the errors that tell a program to try again.
bool invites_repeat(boost::system::error_code ec);
/// Makes the error call_failed. Its text names the error that was thrown, without the advice.
void wrap_error(call_message& failure);

} // namespace dunlin::sharding
