#include "value_sums.hpp"
#include "../../crdt/error.hpp"
#include <boost/json/parse.hpp>
#include <boost/multiprecision/cpp_int.hpp>
#include <cmath>

namespace dunlin {

struct value_sums::large {
    using integer =
        boost::multiprecision::number<boost::multiprecision::cpp_int_backend<>, boost::multiprecision::et_off>;
    integer units;
    std::size_t places = 0;
};

/// It passes over all but a sign, a point and the digits.
void value_sums::add_exactly(std::string text) {
    if (large_.use_count() != 1) large_ = std::make_shared<large>(large_ ? *large_ : large());
    auto const places = text.size() - std::min(text.find('.'), text.size() - 1) - 1;
    for (; large_->places < places; ++large_->places) large_->units *= 10;
    text.append(large_->places - places, '0');
    large::integer units;
    for (char const c : text)
        if (c >= '0' && c <= '9') units = units * 10 + (c - '0');
    large_->units += text.starts_with('-') ? -units : units;
}

/// Neumaier's summation, so that the order of the objects hardly matters.
void value_sums::add_real(double x) {
    auto const sum = real_ + x;
    if (std::isfinite(sum)) rounded_off_ += std::abs(real_) >= std::abs(x) ? real_ - sum + x : x - sum + real_;
    real_ = sum;
}

void value_sums::note_extremes(bytes_view low, bytes_view high) {
    // The first byte nearly always decides, and a call of memcmp would take longer than all the rest of add().
    auto const is_less = [](bytes_view a, bytes_view b) {
        return a.empty() || b.empty() || a[0] == b[0] ? a < b : std::uint8_t(a[0]) < std::uint8_t(b[0]);
    };
    if (!count || is_less(low, least)) least = low;
    if (!count || is_less(greatest, high)) greatest = high;
}

void value_sums::add(char of_kind, bytes_view sortable) {
    if (of_kind == 'a' && sortable.size() < 2) return;
    note_extremes(sortable, sortable);
    ++count;
    kind = of_kind == 'a' ? sortable[1] : of_kind;
    if (of_kind == 'a') sortable.remove_prefix(2);
    auto const add_whole = [this](auto number) {
        std::int64_t sum = 0;
        __builtin_add_overflow(small_, number, &sum) ? add_exactly(std::to_string(number)) : void(small_ = sum);
    };
    decoder in(sortable);
    if (kind == 'i') add_whole(in.i());
    if (kind == 'u' || kind == 'b') add_whole(in.u());
    if (kind == 'd') add_real(bits_double(in.u64()));
    if (kind == 'n') add_exactly(decimal::from_bytes(sortable).value_or(decimal()).text());
}

void value_sums::add(value_sums const& other) {
    objects += other.objects;
    if (!other.count) return;
    note_extremes(other.least, other.greatest);
    count += other.count;
    kind = other.kind;
    add_exactly(other.exact_sum());
    add_real(other.real_);
    rounded_off_ += other.rounded_off_;
}

std::string value_sums::exact_sum() const {
    if (!large_) return std::to_string(small_);
    auto all = *this;
    all.add_exactly(std::to_string(small_));
    auto const& [units, places] = *all.large_;
    auto text = abs(units).str();
    text.insert(0, places + 1 - std::min(text.size(), places + 1), '0');
    text.insert(text.size() - places, ".");
    text.erase(text.find_last_not_of('0') + 1);
    if (text.ends_with('.')) text.pop_back();
    return (units < 0 ? "-" : "") + text;
}

/// JSON reads a number in the same way in every locale.
double value_sums::real_sum() const {
    return real_ + rounded_off_ + boost::json::parse(exact_sum()).to_number<double>();
}

std::string value_sums::bytes() const {
    encoder out;
    out.u(objects);
    out.u(count);
    out.u8(std::uint8_t(kind));
    for (auto const& text : {least, greatest, exact_sum()}) out.bytes(text);
    for (auto const x : {real_, rounded_off_}) out.u64(double_bits(x));
    return out.take();
}

value_sums value_sums::read(bytes_view bytes) {
    constexpr std::size_t sum_bytes_max = 600;
    decoder in(bytes);
    value_sums made;
    made.objects = in.u();
    made.count = in.u();
    made.kind = char(in.u8());
    made.least = in.bytes();
    made.greatest = in.bytes();
    std::string sum(in.bytes());
    made.real_ = bits_double(in.u64());
    made.rounded_off_ = bits_double(in.u64());
    if (!in.finished() || sum.empty() || sum.size() > sum_bytes_max)
        throw boost::system::system_error(crdt_errc::malformed, "the sums of a shard");
    made.add_exactly(std::move(sum));
    return made;
}

} // namespace dunlin
