#include "value.hpp"
#include "../decimal.hpp"
#include "../json/json_text.hpp"
#include "../type/ops_context.hpp"
#include "../type/table.hpp"
#include "digits.hpp"
#include <bit>
#include <boost/json/value.hpp>
#include <boost/system/system_error.hpp>
#include <charconv>
#include <cmath>
#include <cstring>
#include <limits>
#include <locale>
#include <sstream>

namespace dunlin {

namespace {
constexpr std::uint64_t sign = std::uint64_t(1) << 63;
constexpr std::uint64_t one_nan = 0x7FF8000000000000u;
} // namespace

bool is_utf8(bytes_view b) {
    for (std::size_t k = 0; k < b.size();) {
        if (std::uint64_t word = 0; k + sizeof word <= b.size()) {
            std::memcpy(&word, b.data() + k, sizeof word);
            if (!(word & 0x8080808080808080)) { // ASCII
                k += sizeof word;
                continue;
            }
        }
        auto c = std::uint8_t(b[k]);
        std::size_t n = c < 0x80                ? 1
                        : c >= 0xC2 && c < 0xE0 ? 2
                        : c >= 0xE0 && c < 0xF0 ? 3
                        : c >= 0xF0 && c < 0xF5 ? 4
                                                : 0;
        if (!n || k + n > b.size()) return false;
        for (std::size_t x = 1; x < n; ++x)
            if ((std::uint8_t(b[k + x]) & 0xC0) != 0x80) return false;
        auto second = n > 1 ? std::uint8_t(b[k + 1]) : 0;
        if ((c == 0xE0 && second < 0xA0) || (c == 0xED && second >= 0xA0) || (c == 0xF0 && second < 0x90) ||
            (c == 0xF4 && second >= 0x90))
            return false;
        k += n;
    }
    return true;
}

/// Bits that sort like the numbers: a negative number has all bits inverted, a positive one has the top bit set.
std::uint64_t double_bits(double d) {
    auto b = std::isnan(d) ? one_nan : std::bit_cast<std::uint64_t>(d);
    return b & sign ? ~b : b | sign;
}

double bits_double(std::uint64_t b) { return std::bit_cast<double>(b & sign ? b & ~sign : ~b); }

double number_of(char const* first, char const* last) {
    double d = 0;
#ifdef __cpp_lib_to_chars // libc++ 19 has from_chars for integers only
    if (std::from_chars(first, last, d).ec != std::errc::result_out_of_range) return d;
#endif
    std::istringstream in(std::string(first, last)); // unlike from_chars, it tells an overflow from an underflow
    in.imbue(std::locale::classic());
    return in >> d || std::abs(d) < 1 ? d : std::copysign(HUGE_VAL, d);
}

double widened(float x) {
    if (!std::isfinite(x)) return x;
    char digits[32];
    double d = number_of(digits, std::to_chars(digits, digits + sizeof digits, x).ptr);
    return float(d) == x ? d : double(x);
}

float narrowed(double d) {
    constexpr double most = std::numeric_limits<float>::max();
    return std::isinf(d) ? float(d) : float(std::clamp(d, -most, most));
}

void put_value(encoder& out, char kind, bytes_view value) {
    if (kind == 'i' || kind == 'u' || kind == 'b' || kind == 'd')
        out.raw(value);
    else
        out.bytes(value);
}

bytes_view cut_value(decoder& in, char kind) {
    auto from = in.position();
    switch (kind) {
    case 'i':
        in.i();
        break;
    case 'u':
        in.u();
        break;
    case 'b':
        in.u8();
        break;
    case 'd':
        in.u64();
        break;
    default:
        return in.bytes(value_bytes_max);
    }
    return in.ok() ? bytes_view(from, std::size_t(in.position() - from)) : bytes_view();
}

void put_members(encoder& out, named_bytes& members) {
    std::sort(members.begin(), members.end());
    out.u(members.size());
    for (auto& m : members) out.raw(m.second);
}

namespace {
bool check_struct(decoder& in, unsigned depth) {
    if (depth >= depth_max) return false;
    bytes_view last;
    auto n = in.count(3);
    for (std::uint64_t k = 0; k < n && in.ok(); ++k) {
        auto name = in.bytes(512), kinds = in.bytes(1);
        if (kinds.size() != 1 || name.empty() || (k && name <= last)) return false;
        last = name;
        auto bytes = cut_value(in, kinds[0]);
        if (in.ok() && !check_value(kinds[0], bytes, depth + 1)) return false;
    }
    return in.finished();
}

bool check_alternative(decoder& in, unsigned depth) {
    if (in.u() == 0) return in.finished();
    if (depth >= depth_max) return false;
    auto kind = char(in.u8());
    auto bytes = cut_value(in, kind);
    return in.finished() && check_value(kind, bytes, depth + 1);
}
} // namespace

bool check_value(char kind, bytes_view value, unsigned depth) {
    decoder in(value);
    switch (kind) {
    case 'i':
        in.i();
        return in.finished();
    case 'u':
        in.u();
        return in.finished();
    case 'b':
        return value.size() == 1 && std::uint8_t(value[0]) <= 1;
    case 'd':
        return value.size() == 8 && double_bits(bits_double(in.u64())) == decoder(value).u64();
    case 'a':
        return check_alternative(in, depth);
    case 'v':
        return check_struct(in, depth);
    default:
        return value.size() <= value_bytes_max;
    }
}

namespace {
constexpr bytes_view list_mark("\xFF[\xFF]", 4);
}

void open_list(encoder& out, char kind) {
    out.raw(list_mark);
    out.u8(std::uint8_t(kind));
}

char list_kind(decoder& in) {
    for (char c : list_mark)
        if (in.u8() != std::uint8_t(c)) return 0;
    auto kind = char(in.u8());
    return in.ok() && bytes_view("iubdnsyva").find(kind) != bytes_view::npos ? kind : char(0);
}

bool nests_too_deep(char kind, bytes_view value, unsigned depth) {
    if (depth > depth_max) return true;
    decoder in(value);
    auto next_does = [&](char k) { return nests_too_deep(k, cut_value(in, k), depth + 1); };
    if (kind == 'a') return in.u() != 0 && next_does(char(in.u8()));
    if (kind == 'v')
        for (auto n = in.count(3); n && in.ok(); --n) {
            in.bytes();
            auto kinds = in.bytes();
            if (kinds.size() != 1) return false;
            if (next_does(kinds[0])) return true;
        }
    if (kind == 'y')
        if (char k = list_kind(in))
            while (in.ok() && !in.done())
                if (next_does(k)) return true;
    return false;
}

namespace {
/// Calls f(offset) for each double in a value.
template <class F> void each_double(char kind, bytes_view value, std::size_t at, unsigned depth, F& f) {
    if (kind == 'd') return void(value.size() == 8 && (f(at), true));
    if (depth > depth_max || (kind != 'a' && kind != 'v' && kind != 'y')) return;
    decoder in(value);
    auto next = [&](char k) {
        auto one = cut_value(in, k);
        if (in.ok()) each_double(k, one, at + std::size_t(one.data() - value.data()), depth + 1, f);
    };
    if (kind == 'a') return void(in.u() != 0 && (next(char(in.u8())), true));
    if (kind == 'y') {
        if (char k = list_kind(in))
            while (in.ok() && !in.done()) next(k);
        return;
    }
    for (auto n = in.count(3); n && in.ok(); --n) {
        in.bytes();
        auto kinds = in.bytes();
        if (kinds.size() != 1) return;
        next(kinds[0]);
    }
}
} // namespace

std::string with_plain_zeros(char kind, bytes_view value) {
    std::string plain(value);
    auto one = [&](std::size_t at) {
        encoder zero;
        zero.u64(double_bits(0.0));
        if (decoder(value.substr(at, 8)).u64() == double_bits(-0.0)) plain.replace(at, 8, zero.view());
    };
    each_double(kind, value, 0, 0, one);
    return plain;
}

bool value_fits(char kind, bytes_view bytes) { return bytes.size() <= value_bytes_max && !nests_too_deep(kind, bytes); }

namespace {
/// Returns false if these bytes are not a list.
bool list_to_json(bytes_view value, boost::json::value& out, unsigned depth) {
    decoder in(value);
    char kind = list_kind(in);
    if (!kind || depth >= depth_max) return false;
    boost::json::array all;
    while (!in.done()) {
        auto one = cut_value(in, kind);
        if (!in.ok() || !check_value(kind, one, depth + 1)) return false;
        value_to_json(kind, one, all.emplace_back(nullptr), depth + 1);
    }
    out = std::move(all);
    return true;
}
} // namespace

void value_to_json(char kind, bytes_view value, boost::json::value& out, unsigned depth) {
    decoder in(value);
    switch (kind) {
    case 'i':
        out = in.i();
        return;
    case 'u':
        out = in.u();
        return;
    case 'b':
        out = value == bytes_view("\1", 1);
        return;
    case 'd': {
        auto d = bits_double(in.u64());
        if (std::isfinite(d))
            out = d;
        else
            out = number_text(d);
        return;
    }
    case 's':
        if (is_utf8(value)) return void(out = boost::json::string_view(value.data(), value.size()));
        [[fallthrough]];
    default:
        if (auto const number = kind == 'n' ? decimal::from_bytes(value) : std::nullopt)
            return void(out = boost::json::string(number->text()));
        if (kind == 'y' && list_to_json(value, out, depth)) return;
        out.emplace_object()["$bytes"] = to_base64(value);
        return;
    case 'a': {
        if (in.u() == 0) return void(out = nullptr);
        auto inner = char(in.u8());
        return value_to_json(inner, cut_value(in, inner), out, depth + 1);
    }
    case 'v':
        break;
    }
    auto& o = out.emplace_object();
    for (auto n = in.count(3); n && in.ok(); --n) {
        auto name = in.bytes(), kinds = in.bytes();
        if (kinds.size() != 1) return;
        auto bytes = cut_value(in, kinds[0]);
        value_to_json(kinds[0], bytes, o[json_name(name)], depth + 1);
    }
}

std::string value_to_key(char kind, bytes_view value) {
    decoder in(value);
    switch (kind) {
    case 'i':
        return std::to_string(in.i());
    case 'u':
        return std::to_string(in.u());
    case 'b':
        return value == bytes_view("\1", 1) ? "true" : "false";
    case 'd':
        return number_text(bits_double(in.u64()));
    case 's':
        return json_name(value);
    case 'n':
        if (auto const number = decimal::from_bytes(value)) return number->text();
    }
    return "$bytes:" + to_base64(value);
}

/// A name that begins with "$bytes:" is encoded too, so that two names never become one in JSON.
std::string json_name(bytes_view name) {
    constexpr bytes_view as_bytes = "$bytes:";
    bool plain = is_utf8(name) && !name.starts_with(as_bytes);
    return plain ? std::string(name) : std::string(as_bytes) + to_base64(name);
}

void refuse_time(double seconds, bool is_duration) {
    auto const years = std::int64_t(std::clamp(seconds / std::chrono::years::period::num, -1e18, 1e18));
    throw boost::system::system_error(
        crdt_errc::out_of_bound,
        (is_duration ? "a duration has at most 292 years, and not " + std::to_string(years)
                     : "a time lies between the years 1678 and 2261, and not in " + std::to_string(1970 + years)) +
            "; for 'never', use an optional value");
}

} // namespace dunlin
