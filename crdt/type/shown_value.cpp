#include "shown_value.hpp"
#include "../bounded_counter.hpp"
#include "../counter.hpp"
#include "../disable_wins_flag.hpp"
#include "../flag.hpp"
#include "register_ops.hpp"

namespace dunlin {

char shown_kind(type_ops const& type) {
    auto const& kind = type.kind();
    if (kind == "C" || kind == "B") return 'i';
    if (kind == "F" || kind == "D") return 'b';
    return kind.size() == 2 && std::string_view("RXN").find(kind[0]) != std::string_view::npos ? kind[1] : '\0';
}

void put_shown_value(type_ops const& type, void const* field, encoder& out) {
    switch (type.kind()[0]) {
    case 'C':
        return out.i(static_cast<counter const*>(field)->value());
    case 'B':
        return out.i(static_cast<bounded_counter const*>(field)->value());
    case 'F':
        return out.u8(static_cast<flag const*>(field)->value());
    case 'D':
        return out.u8(static_cast<disable_wins_flag const*>(field)->value());
    default:
        auto const bytes = static_cast<register_ops const&>(type).shown(field);
        bool const is_zero = type.kind()[1] == 'd' && bits_double(decoder(bytes).u64()) == 0;
        is_zero ? out.u64(double_bits(0)) : out.raw(bytes);
    }
}

} // namespace dunlin
