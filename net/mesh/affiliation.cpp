#include "affiliation.hpp"
#include <array>

namespace dunlin {

namespace {
constexpr std::array affiliation_flags{&affiliation::knows,       &affiliation::names,
                                       &affiliation::newly_names, &affiliation::is_established,
                                       &affiliation::is_blank,    &affiliation::may_have_erred}; // from bit 0 on
} // namespace

std::string affiliation::write() const {
    std::uint64_t flags = 0;
    for (std::size_t bit = 0; bit < affiliation_flags.size(); ++bit)
        flags |= std::uint64_t(this->*affiliation_flags.at(bit)) << bit;
    encoder out;
    out.u64(cluster);
    out.u64(peer_name);
    out.u(flags);
    return out.take();
}

std::optional<affiliation> affiliation::read(bytes_view bytes) {
    decoder in(bytes);
    affiliation found{in.u64(), in.u64()};
    auto const flags = in.u();
    for (std::size_t bit = 0; bit < affiliation_flags.size(); ++bit)
        found.*affiliation_flags.at(bit) = (flags >> bit & 1) != 0;
    return in.ok() ? std::optional(found) : std::nullopt;
}

bool belong_together(affiliation const& a, affiliation const& b) {
    if (!a.cluster || !b.cluster || a.cluster == b.cluster || a.knows || b.knows) return true;
    if (a.is_blank || b.is_blank || (a.names && b.names && !a.may_have_erred && !b.may_have_erred)) return true;
    return (a.newly_names || b.newly_names) && !(a.is_established && b.is_established);
}

} // namespace dunlin
