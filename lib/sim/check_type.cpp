#include "check_type.hpp"
#include "world.hpp"
#include <cstdlib>

namespace dunlin {

std::string type_report::message() const {
    return failed_ ? (std::ostringstream() << *failed_).str() : "nothing is broken in the histories that were played";
}

namespace sim::rig {

std::optional<failure> play(subject p, checks const& with) {
    p.steps = with.step_count;
    p.state_bytes = with.most_state_bytes;
    p.delta_bytes = with.most_delta_bytes;
    if (p.types.front()->has_lives()) p.erase = nullptr; // its erase also takes changes that it has not seen
    if (std::getenv("DUNLIN_SEED")) return play(p, sim::world::seed_from_env(with.first_seed), 1);
    return play(p, with.first_seed, with.seed_count);
}

std::string hex(bytes_view bytes) { return to_hex(bytes.substr(0, 64)) + (bytes.size() > 64 ? "..." : ""); }

} // namespace sim::rig
} // namespace dunlin
