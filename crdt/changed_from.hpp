// Changed from: a field F that was a latest<Old> before, and shows the values that were stored then
// (docs/guides/changes.md).
//
//   dunlin::changed_from<std::string, dunlin::latest<std::optional<std::string>>> name;
//   dunlin::changed_from<std::string, dunlin::text> body;
//   dunlin::changed_from<std::string, dunlin::latest<std::int64_t>, cents_in, price_of> price;
//
// F is a latest, a counter or a text. `Forth` makes its value of an Old, and `Back` does the reverse. They must give
// the same result on all nodes, and throw for a value that does not fit. Without both, values are converted by way of
// their JSON.
//
// Concurrent  of the writes of older and newer programs, the latest one counts. A counter adds to the old number. Older
//             programs see the writes of a latest, unless it has `Forth` without `Back`.
#pragma once
#include "indexed.hpp"

namespace dunlin {

template <class Old, class F, auto Forth = nullptr, auto Back = nullptr> class changed_from : public F {
    using now = value_of_field<F>;
    static constexpr bool is_usual = std::is_null_pointer_v<decltype(Forth)>;

    template <class T> static std::string bytes_of(T const& v) {
        encoder out;
        value_codec<T>::put(out, v);
        return out.take();
    }
    template <class From, class To, auto Convert> static conversion made() {
        if constexpr (!std::is_null_pointer_v<decltype(Convert)>)
            return [](bytes_view bytes) -> std::optional<std::string> {
                From v{};
                value_codec<From>::get(bytes, v);
                try {
                    To const other = Convert(v);
                    return value_fits(other) ? std::optional(bytes_of(other)) : std::nullopt;
                } catch (std::bad_alloc const&) { throw; } catch (...) {
                    return std::nullopt;
                }
            };
        else if constexpr (!is_usual)
            return {};
        else if constexpr (requires {
                               typename To::value_type;
                               To().has_value();
                           })
            return usual_conversion(value_codec<From>::kind, 'a', bytes_of(To(typename To::value_type())));
        else
            return usual_conversion(value_codec<From>::kind, value_codec<To>::kind, bytes_of(To()));
    }

public:
    using F::operator=;
    static field_rules const& rules() {
        static auto const& one = *new field_rules([] {
            field_rules all;
            if constexpr (requires { F::rules(); }) all = F::rules();
            all.earlier.push_back({value_codec<Old>::kind, made<Old, now, Forth>(), made<now, Old, Back>(), is_usual});
            return all;
        }());
        return one;
    }
};
template <class Old, class F> constexpr bool has_own_value<changed_from<Old, F>> = has_own_value<F>;

} // namespace dunlin
