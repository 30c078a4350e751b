#include "duration_text.hpp"
#include <utility>

namespace dunlin {

namespace {
class duration_reader {
public:
    explicit duration_reader(std::string_view text) : rest_(text) {}

    std::optional<std::int64_t> read() {
        take_sign();
        bool const is_valid = take("P") ? read_iso() : read_clock();
        return is_valid && rest_.empty() ? std::optional(sum_) : std::nullopt;
    }

private:
    static constexpr std::int64_t second = 1'000'000'000, minute = 60 * second, hour = 60 * minute, day = 24 * hour;
    std::string_view rest_;
    std::int64_t sum_ = 0, sign_ = 1;

    bool take(std::string_view word) { return rest_.starts_with(word) && (rest_.remove_prefix(word.size()), true); }
    void take_sign() { sign_ = !take("+") && take("-") ? -1 : 1; }
    bool is_at_digit() const { return !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9'; }
    int take_digit() { return std::exchange(rest_, rest_.substr(1))[0] - '0'; }

    bool is_number_before(char sign) const {
        auto const end = rest_.find_first_not_of("0123456789.");
        return end != rest_.npos && rest_[end] == sign;
    }

    bool add(std::int64_t count, std::int64_t unit) {
        return !__builtin_mul_overflow(count, sign_ * unit, &count) && !__builtin_add_overflow(sum_, count, &sum_);
    }

    bool add_number(std::int64_t unit, std::int64_t most = 1'000'000'000'000) {
        if (!is_at_digit()) return false;
        std::int64_t count = 0;
        while (is_at_digit() && count <= most) count = 10 * count + take_digit();
        if (count > most || !add(count, unit)) return false;
        if (unit != second || !take(".")) return true;
        while (is_at_digit() && unit > 1)
            if (!add(take_digit(), unit /= 10)) return false;
        return unit != second;
    }

    bool read_iso() {
        bool has_part = false;
        auto const part = [&](std::string_view letter, std::int64_t unit) {
            return !is_number_before(letter[0]) || (has_part = true, add_number(unit) && take(letter));
        };
        return part("W", 7 * day) && part("D", day) &&
               (!take("T") || (part("H", hour) && part("M", minute) && part("S", second))) && has_part;
    }

    /// The days and the time have a sign each. "8:30" is refused, because it may be hours or minutes.
    bool read_clock() {
        if (is_number_before(' ')) {
            if (!add_number(day)) return false;
            if ((take(" days") || take(" day")) && rest_.empty()) return true;
            if (!take(", ") && !take(" ")) return false;
            take_sign();
        }
        return add_number(hour) && take(":") && add_number(minute, 59) && take(":") && add_number(second, 59);
    }
};
} // namespace

std::optional<std::int64_t> duration_from_text(std::string_view text) { return duration_reader(text).read(); }

} // namespace dunlin
