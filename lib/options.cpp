#include "options.hpp"
#include <algorithm>

namespace dunlin {

options::options() = default;
options::options(options const&) = default;
options::options(options&&) noexcept = default;
options& options::operator=(options const&) = default;
options& options::operator=(options&&) noexcept = default;
options::~options() = default;

options& options::join(std::string const& addresses) {
    constexpr char const* between = ", \t\r\n"; // no address has one of these
    for (auto at = addresses.find_first_not_of(between); at != addresses.npos;) {
        auto end = std::min(addresses.find_first_of(between, at), addresses.size());
        join_.push_back(addresses.substr(at, end - at));
        at = addresses.find_first_not_of(between, end);
    }
    return *this;
}

options& options::founders(std::string const& addresses) {
    auto const before = std::ssize(join_);
    join(addresses);
    founders_.insert(founders_.end(), join_.begin() + before, join_.end());
    return *this;
}

} // namespace dunlin
