// Decimal: an exact number with a fraction, such as a price. It is a value, so fields can hold it and indexes order it.
//
//   dunlin::latest<dunlin::decimal> price;
//   price = dunlin::decimal("12.50");         price->text() is "12.5"
//
// Its only arithmetic is plus() and minus(). Its kind is n, and its bytes sort like the numbers:
//   decimal := 0x80 | 0xC0 size | 0x40 size, with all bits inverted       zero, positive, negative
//   size    := exponent + 256 in 2 bytes, big-endian | digits in ASCII | 0x00      it means 0.digits * 10^exponent
// The first and the last digit are not 0.
// Bounds  A decimal has at most 255 digits before its point, and as many behind it.
#pragma once
#include "bytes/value.hpp"
#include <compare>
#include <iosfwd>
#include <optional>

namespace dunlin {

class decimal {
public:
    static constexpr int digits_max = 255;

    decimal() = default;
    /// Takes text such as "-12.50" or "1e3". Throws out_of_bound for other text.
    explicit decimal(std::string_view text);
    static std::optional<decimal> from_text(std::string_view text);
    static std::optional<decimal> from_bytes(bytes_view bytes);

    /// Without an exponent, and without zeros at the end of a fraction.
    std::string text() const;
    /// These two are exact. They throw out_of_bound if the result has too many digits.
    decimal plus(decimal const& other) const;
    decimal minus(decimal const& other) const;
    std::string const& bytes() const { return bytes_; }
    auto operator<=>(decimal const&) const = default;
    template <class Traits>
    friend std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out, decimal const& x) {
        return out << x.text();
    }

private:
    std::string bytes_ = "\x80";
};

template <> struct value_codec<decimal> {
    static constexpr char kind = 'n';
    using view = decimal;
    static void put(encoder& out, decimal const& x) { out.raw(x.bytes()); }
    static fit get(bytes_view b, decimal& x) {
        auto const read = decimal::from_bytes(b);
        x = read.value_or(decimal());
        return read ? fit::exact : fit::none;
    }
};

} // namespace dunlin
