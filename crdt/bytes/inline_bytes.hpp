// Inline bytes: a copy of bytes that needs no allocation if they are few. Queues use it for entries, which are mostly
// short, and stay too long for the allocator to have their memory at hand.
#pragma once
#include <boost/container/small_vector.hpp>
#include <concepts>
#include <string_view>

namespace dunlin {

template <std::size_t inside> class inline_bytes {
    boost::container::small_vector<char, inside> bytes_;

public:
    inline_bytes() = default;
    template <std::convertible_to<std::string_view> T>
    requires(!std::same_as<T, inline_bytes>) inline_bytes(T const& from) {
        std::string_view const all(from);
        bytes_.assign(all.data(), all.data() + all.size());
    }

    std::size_t size() const { return bytes_.size(); }
    operator std::string_view() const { return {bytes_.data(), bytes_.size()}; }
};

} // namespace dunlin
