// The scenarios of the crash test. Each function prints what it did, and throws crash::failure if a check fails.
#pragma once
#include "cluster.hpp"

namespace crash {

void kill_at_random(std::filesystem::path const& folder, long rounds, std::size_t nodes, std::uint64_t seed);
void kill_threads(std::filesystem::path const& folder, long rounds, std::uint64_t seed);
void fail_calls(std::filesystem::path const& folder, long count, std::uint64_t seed);
/// If the machine does not allow a part of this scenario, the function prints the name of that part and the reason.
void cut_networks(std::filesystem::path const& folder, std::uint64_t seed);

} // namespace crash
