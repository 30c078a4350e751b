#include "index_values.hpp"
#include "../decimal.hpp"
#include "../set.hpp"
#include "copies.hpp"
#include "register_ops.hpp"
#include "shown_value.hpp"

namespace dunlin {

namespace {
template <class Body> struct set_elements : Body {
    static std::optional<frozen_rows> shared(type_ops const& type, void const* field, std::size_t least) {
        auto const& set = *static_cast<Body const*>(field);
        if (auto const* const rows = (set.*&set_elements::frozen)()) return *rows;
        if ((set.*&set_elements::row_count)() < least || set.is_dirty() || set.head().place == header::frozen)
            return std::nullopt;
        auto const copy = make_element(type, owner_of_erased());
        type.freeze(field, copy.get() + 1, owner_of_erased());
        auto const* const rows = (reinterpret_cast<Body const*>(copy.get() + 1)->*&set_elements::frozen)();
        return rows ? std::optional(*rows) : std::nullopt;
    }
    static void add(void const* field, std::vector<std::string>& to) {
        auto const& set = *static_cast<Body const*>(field);
        for (std::uint32_t at = 0; at < (set.*&set_elements::row_count)(); ++at)
            if ((set.*&set_elements::shown)(at)) to.emplace_back((set.*&set_elements::bytes)(at));
    }
};

template <class T> std::string sample_bytes(T const& x) {
    encoder out;
    value_codec<T>::put(out, x);
    return out.take();
}

/// Values that a narrower type changes.
template <class F> void each_extreme(F f) {
    using limits = std::numeric_limits<std::int64_t>;
    f(limits::min());
    f(limits::max());
    f(std::int64_t(1'234'567'890'123'456'789));
    f(~std::uint64_t(0));
    f(0.123'456'789'012'345);
}

register_ops const* as_register(type_ops const& type) {
    return std::string_view("RXN").find(type.kind()[0]) == std::string_view::npos
               ? nullptr
               : static_cast<register_ops const*>(&type);
}
} // namespace

bool has_elements(type_ops const& type) {
    return type.kind().size() == 2 && std::string_view("SGW").find(type.kind()[0]) != std::string_view::npos;
}

char index_kind(type_ops const& type) {
    bool const is_set = has_elements(type);
    char const kind = is_set ? type.kind()[1] : shown_kind(type);
    return std::string_view(is_set ? "iubdnsy" : "iubdnsya").find(kind) == std::string_view::npos ? '\0' : kind;
}

void add_index_values(type_ops const& type, void const* field, std::vector<std::string>& to) {
    if (type.kind()[0] == 'W') return set_elements<remove_wins_body>::add(field, to);
    if (has_elements(type)) return set_elements<set_body>::add(field, to);
    encoder out;
    put_shown_value(type, field, out);
    to.push_back(sortable_value(type.kind().back(), out.take()));
}

std::optional<frozen_rows> shared_elements(type_ops const& type, void const* field, std::size_t least) {
    return (type.kind()[0] == 'W' ? set_elements<remove_wins_body>::shared
                                  : set_elements<set_body>::shared)(type, field, least);
}

std::string sortable_value(char kind, std::string bytes) {
    if (kind == 'd' && bits_double(decoder(bytes).u64()) == 0) return sample_bytes(0.0);
    if (kind != 'a') return bytes;
    decoder in(bytes);
    encoder out;
    auto const alternative = in.u();
    out.u(alternative);
    if (!alternative) return out.take();
    auto const inner = char(in.u8());
    std::string const content(cut_value(in, inner));
    out.u8(std::uint8_t(inner));
    out.raw(inner == 'd' ? sortable_value(inner, content) : content);
    return out.take();
}

std::string plain_value(char kind, std::string sortable) {
    if (kind != 'a') return sortable;
    decoder in(sortable);
    encoder out;
    auto const alternative = in.u();
    out.u(alternative);
    if (!alternative) return out.take();
    auto const inner = char(in.u8());
    out.u8(std::uint8_t(inner));
    put_value(out, inner, bytes_view(sortable).substr(std::min(sortable.size(), out.view().size())));
    return out.take();
}

std::string reading_of(type_ops const& type) {
    auto const* const ops = as_register(type);
    if (!ops) return {};
    encoder seen;
    bool rounds = false;
    each_extreme([&]<class T>(T x) {
        char const kind = type.kind()[1];
        if (kind != 'a' && kind != value_codec<T>::kind) return;
        auto const stored = kind == 'a' ? sample_bytes(std::optional(x)) : sample_bytes(x);
        auto const shown = ops->shown_for(stored);
        rounds = rounds || shown != stored;
        seen.bytes(shown);
    });
    if (!rounds) seen.clear();
    if (auto const empty = ops->default_value()) seen.bytes(*empty);
    return seen.take();
}

char optional_kind(type_ops const& type) {
    if (type.kind() != "Ra") return 0;
    std::string kinds;
    auto const attempt = [&]<class T>(T x) {
        auto const stored = sample_bytes(std::optional(x));
        if (as_register(type)->shown_for(stored) == stored) kinds += value_codec<T>::kind;
    };
    std::apply([&](auto... x) { (attempt(x), ...); },
               std::tuple(0, 0U, false, 0.0, decimal(), std::string(), std::vector<std::byte>()));
    return kinds.size() == 1 ? kinds[0] : '\0';
}

} // namespace dunlin
