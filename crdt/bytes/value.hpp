// Values: encodes the contents of registers, the elements of sets and the keys of maps as canonical bytes.
//
// One letter, the kind of the value, says how a value is encoded:
//   kind  C++ type                                         bytes
//   i     signed integer                                   `i` of codec.hpp
//   u     unsigned integer                                 `u` of codec.hpp
//   b     bool                                             0 or 1
//   d     double                                           8 bytes that sort like numbers; NaN is always 0x7FF8...
//   n     decimal                                          see decimal.hpp
//   s     string                                           any bytes
//   v     described struct                                 its members by name (value_struct.hpp)
//   a     std::optional, std::variant                      one of the alternatives (value_alternative.hpp)
//   y     std::vector of std::uint8_t or std::byte         these bytes
//   y     std::vector of other values                      a list (value_list.hpp)
//   y     a type with `void encode(encoder&) const`        its own bytes
//         and `void decode(decoder&)`
//
// A float is stored as a double. A std::chrono::system_clock::time_point is stored as i: nanoseconds since 1970. A
// std::chrono::duration is stored as nanoseconds too. An enum is stored as its number.
//
// Equal values have equal bytes. Bytes also sort like the values, except for v, a, lists and a type's own bytes.
// Tables, tie-breaking and the canonical order rely on this, because they only see bytes.
//
// On the wire, i, u, b and d are self-delimiting, and all other kinds have a length prefix. So a node can cut out, keep
// and relay kinds of values that it does not know. A program may read a narrower type than was written (int for a
// 64-bit number, a struct with fewer members). Then it sees the nearest value that it can hold, and the exact bytes are
// kept and passed on.
// Bounds  A value has at most 1 MiB. Structs can be nested at most 32 levels deep.
#pragma once
#include "../error.hpp"
#include "shared_bytes.hpp"
#include <algorithm>
#include <boost/json/fwd.hpp>
#include <boost/mp11/algorithm.hpp>
#include <boost/mp11/function.hpp>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <limits>
#include <ratio>
#include <string>
#include <variant>
#include <vector>

namespace dunlin {

/// The value of a field that no C++ struct declares. Only its bytes are known. Snapshots share them.
class raw_value {
public:
    shared_bytes bytes;
};

/// How well stored bytes fit a C++ type, best first:
///   exact     The type holds exactly the stored value.
///   whole     Everything was read, but the type has more members. These have their initial values.
///   part      The type lacks a part of the stored value, or would write it as other bytes.
///   nearest   The result is the nearest value that the type can hold.
///   none      Nothing could be read.
enum class fit { exact, whole, part, nearest, none };

/// Writes the bytes of a value so that cut_value finds their end.
void put_value(encoder& out, char kind, bytes_view value);
/// Reads one value that put_value wrote; `in` fails if there is none.
bytes_view cut_value(decoder& in, char kind);
/// True if the bytes are canonical for the kind.
bool check_value(char kind, bytes_view value, unsigned depth = 0);
void value_to_json(char kind, bytes_view value, boost::json::value& out, unsigned depth = 0);
/// Returns a map key as a name for a JSON object. Strings stay as they are, and numbers are written in digits.
std::string value_to_key(char kind, bytes_view value);
/// Makes a name valid for JSON, which needs UTF-8. Returns the name itself, or "$bytes:" and the name in base64.
/// Different names stay different.
std::string json_name(bytes_view name);

/// Well-formed UTF-8: no surrogates, no overlong encodings, nothing above U+10FFFF.
bool is_utf8(bytes_view b);

std::uint64_t double_bits(double d);
double bits_double(std::uint64_t bits);
/// Parses a decimal number and returns the nearest double.
double number_of(char const* first, char const* last);

/// The fallback for a type that cannot be a value. It declares all members of a codec, so that the user sees only one
/// compiler error: the static_assert in checked_value.
template <class T> struct value_codec {
    static constexpr char kind = 0;
    using view = T;
    static void put(encoder&, T const&) {}
    static fit get(bytes_view, T&) { return fit::none; }
};

template <class T>
concept value = std::is_object_v<T> && value_codec<T>::kind != 0 &&
                requires(encoder& out, T const& x, T& y, bytes_view b) {
    { value_codec<T>::kind } -> std::convertible_to<char>;
    value_codec<T>::put(out, x);
    { value_codec<T>::get(b, y) } -> std::same_as<fit>;
};

/// Stops the compilation if T cannot be a value. Every field type that holds a T uses this check. The message cannot
/// name T, but the compiler prints T in the line above it.
template <class T> struct checked_value {
    using type = T;
    static constexpr bool is_value = value<T>;
    static_assert(is_value,
                  "this type cannot be held here. These can: integers, bool, float, double, enum class, std::string, "
                  "std::chrono::system_clock::time_point, durations; std::vector, std::optional and std::variant of "
                  "these; structs of "
                  "these with BOOST_DESCRIBE_STRUCT. For a std::map use dunlin::map, for a std::set use dunlin::set");
};
template <class T> using checked = typename checked_value<T>::type;

/// A type that writes and reads its own bytes. `decode` is called on a T(). The bytes may be malicious: `decode` has to
/// call fail() for bytes that `encode` would not have written.
template <class T>
concept has_own_bytes = std::is_class_v<T> && std::default_initializable<T> &&
    requires(T const& x, T& y, encoder& out, decoder& in) {
    x.encode(out);
    y.decode(in);
};

template <class T>
requires(std::signed_integral<T> && !std::same_as<T, bool>) struct value_codec<T> {
    static constexpr char kind = 'i';
    using view = T;
    static void put(encoder& out, T x) { out.i(x); }
    static fit get(bytes_view b, T& x) {
        decoder in(b);
        auto n = in.i();
        if (!in.finished()) return fit::none;
        x = T(std::clamp<std::int64_t>(n, std::numeric_limits<T>::min(), std::numeric_limits<T>::max()));
        return std::int64_t(x) == n ? fit::exact : fit::nearest;
    }
};

template <class T>
requires(std::unsigned_integral<T> && !std::same_as<T, bool>) struct value_codec<T> {
    static constexpr char kind = 'u';
    using view = T;
    static void put(encoder& out, T x) { out.u(x); }
    static fit get(bytes_view b, T& x) {
        decoder in(b);
        auto n = in.u();
        if (!in.finished()) return fit::none;
        x = T(std::min<std::uint64_t>(n, std::numeric_limits<T>::max()));
        return std::uint64_t(x) == n ? fit::exact : fit::nearest;
    }
};

template <> struct value_codec<bool> {
    static constexpr char kind = 'b';
    using view = bool;
    static void put(encoder& out, bool x) { out.u8(x); }
    static fit get(bytes_view b, bool& x) {
        if (b.size() != 1 || std::uint8_t(b[0]) > 1) return fit::none;
        x = b[0] != 0;
        return fit::exact;
    }
};

template <> struct value_codec<double> {
    static constexpr char kind = 'd';
    using view = double;
    static void put(encoder& out, double x) { out.u64(double_bits(x)); }
    static fit get(bytes_view b, double& x) {
        if (b.size() != 8) return fit::none;
        x = bits_double(decoder(b).u64());
        return fit::exact;
    }
};

/// The double with the same digits: 0.1f becomes 0.1, not 0.10000000149011612. It reads back as the same float.
double widened(float x);
float narrowed(double d); // the float that is nearest to d

template <> struct value_codec<float> {
    static constexpr char kind = 'd';
    using view = float;
    static void put(encoder& out, float x) { value_codec<double>::put(out, widened(x)); }
    static fit get(bytes_view b, float& x) {
        double d = 0;
        if (value_codec<double>::get(b, d) == fit::none) return fit::none;
        x = narrowed(d);
        return double_bits(widened(x)) == double_bits(d) ? fit::exact : fit::nearest;
    }
};

/// A time_point of the system's clock, whatever its unit: nanoseconds since 1970, from the year 1677 to 2262.
template <std::signed_integral Count, class Period>
requires(std::ratio_divide<Period, std::nano>::den ==
         1) struct value_codec<std::chrono::sys_time<std::chrono::duration<Count, Period>>> {
    static constexpr char kind = 'i';
    using unit = std::chrono::duration<Count, Period>;
    using view = std::chrono::sys_time<unit>;
    static constexpr std::int64_t in_unit = std::ratio_divide<Period, std::nano>::num;
    template <class T> using range = std::numeric_limits<T>;

    static std::int64_t nanoseconds(view x) {
        constexpr auto least = range<std::int64_t>::min() / in_unit, most = range<std::int64_t>::max() / in_unit;
        return std::clamp<std::int64_t>(x.time_since_epoch().count(), least, most) * in_unit;
    }
    static void put(encoder& out, view x) { out.i(nanoseconds(x)); }
    static fit get(bytes_view b, view& x) {
        std::int64_t n = 0;
        if (value_codec<std::int64_t>::get(b, n) == fit::none) return fit::none;
        x = view(unit(Count(std::clamp<std::int64_t>(n / in_unit, range<Count>::min(), range<Count>::max()))));
        return nanoseconds(x) == n ? fit::exact : fit::nearest;
    }
};

/// A duration, whatever its unit: nanoseconds, up to 292 years.
template <class T>
requires(
    boost::mp11::mp_similar<T, std::chrono::seconds>::value&& value<std::chrono::sys_time<T>>) struct value_codec<T> {
    static constexpr char kind = 'i';
    static constexpr bool is_duration = true;
    using view = T;
    using time = std::chrono::sys_time<T>;
    static void put(encoder& out, T x) { value_codec<time>::put(out, time(x)); }
    static fit get(bytes_view b, T& x) {
        time since{};
        auto const how = value_codec<time>::get(b, since);
        x = since.time_since_epoch();
        return how;
    }
};

template <> struct value_codec<std::string> {
    static constexpr char kind = 's';
    using view = std::string_view;
    static void put(encoder& out, std::string_view x) { out.raw(x); }
    static fit get(bytes_view b, std::string& x) {
        x.assign(b);
        return fit::exact;
    }
    static fit get(bytes_view b, std::string_view& x) {
        x = b;
        return fit::exact;
    }
};

template <class T>
concept raw_byte = std::same_as<T, std::uint8_t> || std::same_as<T, std::byte>;

template <class T> constexpr bool is_raw_bytes = false;
template <raw_byte T> constexpr bool is_raw_bytes<std::vector<T>> = true;

template <raw_byte T> struct value_codec<std::vector<T>> {
    static constexpr char kind = 'y';
    using view = std::vector<T>;
    static void put(encoder& out, view const& x) { out.raw({reinterpret_cast<char const*>(x.data()), x.size()}); }
    static fit get(bytes_view b, view& x) {
        auto from = reinterpret_cast<T const*>(b.data());
        x.assign(from, from + b.size());
        return fit::exact;
    }
};

/// An enum is stored as its number. The type of the number must be declared (enum class, or enum name : int). Otherwise
/// a new enumerator may change that type, and a number without an enumerator is not a valid value. Never change the
/// number of an enumerator.
template <class T>
requires(std::is_enum_v<T>&& requires { T{0}; }) struct value_codec<T> {
    using number = std::underlying_type_t<T>;
    static constexpr char kind = value_codec<number>::kind;
    using view = T;
    static void put(encoder& out, T x) { value_codec<number>::put(out, number(x)); }
    static fit get(bytes_view b, T& x) {
        number n{};
        auto how = value_codec<number>::get(b, n);
        x = T(n);
        return how;
    }
};

/// If T::decode accepts bytes that T::encode would write differently, `get` returns fit::part, and the field keeps the
/// original bytes. So all nodes hold the same bytes, even if encode is not canonical, or decode accepts too much.
template <has_own_bytes T> struct value_codec<T> {
    static constexpr char kind = 'y';
    using view = T;
    static void put(encoder& out, T const& x) { x.encode(out); }
    static fit get(bytes_view b, T& x) {
        x = T();
        try {
            decoder in(b);
            x.decode(in);
            if (in.finished()) return bytes(x) == b ? fit::exact : fit::part;
        } catch (...) {} // a user's decode() may trust a wrong length and throw
        x = T();
        return fit::none;
    }

private:
    static std::string bytes(T const& x) {
        encoder out;
        put(out, x);
        return out.take();
    }
};

/// What the untyped code of sets, maps and lists knows of the C++ type of their values. Null: the type is not known.
struct value_type_test {
    std::string (*sample)() = nullptr;   // the bytes of some value
    bool (*holds)(bytes_view) = nullptr; // true if the type can hold these bytes

    template <class T> static value_type_test of() {
        auto sample = [] {
            encoder out;
            value_codec<T>::put(out, T());
            return out.take();
        };
        auto holds = [](bytes_view bytes) {
            T x{};
            return value_codec<T>::get(bytes, x) <= fit::whole;
        };
        return {sample, holds};
    }
};

[[noreturn]] void refuse_time(double seconds, bool is_duration);

/// Throws out_of_bound for a time or a duration that nanoseconds cannot hold, at any depth of the value. Bounds of
/// queries need no check, because the nearest time is right for them.
template <class T> void check_times([[maybe_unused]] T const& x) {
    using codec = value_codec<T>;
    if constexpr (requires { codec::in_unit; }) {
        if (codec::nanoseconds(x) / codec::in_unit != x.time_since_epoch().count())
            refuse_time(std::chrono::duration<double>(x.time_since_epoch()).count(), false);
    } else if constexpr (requires { codec::is_duration; }) {
        using of_time = value_codec<typename codec::time>;
        if (of_time::nanoseconds(typename codec::time(x)) / of_time::in_unit != x.count())
            refuse_time(std::chrono::duration<double>(x).count(), true);
    } else if constexpr (requires { typename codec::members; }) {
        boost::mp11::mp_for_each<typename codec::members>([&](auto m) { check_times(x.*m.pointer); });
    } else if constexpr (codec::kind == 'a' && requires { x.has_value(); }) {
        if (x) check_times(*x);
    } else if constexpr (codec::kind == 'a' && requires { x.index(); }) {
        std::visit([](auto const& one) { check_times(one); }, x);
    } else if constexpr (requires { typename codec::inside; }) {
        for (auto const& one : x) check_times(one);
    }
}

/// True if a value with these bytes has at most 1 MiB and is nested at most 32 levels deep.
bool value_fits(char kind, bytes_view bytes);
/// The same check for a C++ value. It has to encode structs, alternatives, lists and types with their own bytes.
template <value T> bool value_fits(T const& x) {
    constexpr char kind = value_codec<T>::kind;
    if constexpr (kind == 'v' || kind == 'a' || (kind == 'y' && !is_raw_bytes<T>)) {
        encoder out;
        value_codec<T>::put(out, x);
        return value_fits(kind, out.view());
    } else if constexpr (requires { x.size(); })
        return x.size() <= value_bytes_max;
    else
        return true;
}

template <> struct value_codec<raw_value> {
    static constexpr char kind = '?';
    static void put(encoder& out, raw_value const& x) { out.raw(x.bytes); }
    static fit get(bytes_view b, raw_value& x) {
        x.bytes = shared_bytes(b);
        return fit::exact;
    }
};

} // namespace dunlin

#include "value_alternative.hpp"
#include "value_list.hpp"
#include "value_struct.hpp"
