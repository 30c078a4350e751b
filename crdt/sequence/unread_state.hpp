// Unread state: the bytes of a text or a list whose markers are decoded only when they are needed.
#pragma once
#include "../error.hpp"
#include "../type/ops_context.hpp"
#include <memory>
#include <optional>

namespace dunlin::sequence {

struct unread_state {
    std::string bytes;
    std::vector<std::uint32_t> slots;
    std::uint32_t self;

    /// The content of the state in the rest of `l.in`, if the reader may leave its markers unread, and that pays.
    static std::optional<bytes_view> content_in(state_reader const& l) {
        auto const content = decoder(l.in).bytes();
        bool const pays = l.unread_bytes && l.in.left() - content.size() >= std::max(content.size(), l.unread_bytes);
        return pays ? std::optional(content) : std::nullopt;
    }
    static std::shared_ptr<unread_state const> rest_of(state_reader& l) {
        return std::make_shared<unread_state>(
            unread_state{std::string(l.in.raw(l.in.left())), {l.slots.begin(), l.slots.end()}, l.self});
    }
    template <class F> void read(F decode) const {
        decoder in(bytes);
        state_reader l{in, slots, self};
        decode(l);
        require(in.finished(), "the markers of a stored text or list cannot be read");
    }
};

} // namespace dunlin::sequence
