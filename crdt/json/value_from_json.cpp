#include "value_from_json.hpp"
#include "../bytes/digits.hpp"
#include "../decimal.hpp"
#include "../type/ops_context.hpp"
#include "exact_number.hpp"
#include "json_text.hpp"
#include "time_text.hpp"
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <charconv>
#include <cmath>
#include <deque>
#include <limits>
#include <map>

namespace dunlin {

namespace {
constexpr std::string_view bytes_name = "$bytes", bytes_prefix = "$bytes:", all_kinds = "iubdnsyva";
constexpr std::uint64_t alternatives_max = 16;
constexpr std::size_t tried_bytes_max = std::size_t(256) << 20;

/// The bytes in {"$bytes":"base64"}.
std::optional<std::string> plain_bytes(boost::json::value const& from) {
    auto o = from.if_object();
    auto text = o && o->size() == 1 && o->begin()->key() == bytes_name ? o->begin()->value().if_string() : nullptr;
    return text ? from_base64(*text) : std::nullopt;
}

struct named_value {
    char kind = 0;
    bytes_view bytes;
};

/// Calls f(name, value) for each member of a struct.
template <class F> void each_member(bytes_view of, F f) {
    decoder in(of);
    for (auto n = of.empty() ? 0 : in.count(3); n && in.ok(); --n) {
        auto name = in.bytes(), kinds = in.bytes();
        if (kinds.size() != 1) return;
        auto value = cut_value(in, kinds[0]);
        if (in.ok()) f(name, named_value{kinds[0], value});
    }
}

std::string member_bytes(std::string_view name, char kind, bytes_view value) {
    encoder out;
    out.bytes(name);
    out.bytes({&kind, 1});
    put_value(out, kind, value);
    return out.take();
}

std::string alternative(std::uint64_t number, char kind, bytes_view value) {
    encoder out;
    out.u(number);
    out.u8(std::uint8_t(kind));
    put_value(out, kind, value);
    return out.take();
}

std::string list_of(char kind, std::optional<bytes_view> one = {}) {
    encoder out;
    open_list(out, kind);
    if (one) put_value(out, kind, *one);
    return out.take();
}

/// Returns the kinds of values whose JSON form can look like `from`.
std::string_view kinds_like(boost::json::value const& from) {
    if (from.is_null()) return "a";
    if (from.is_bool()) return "ba";
    if (from.is_int64() || from.is_uint64()) return "iuda";
    if (from.is_double()) return "da";
    if (from.is_string()) return "sda";
    if (from.is_array()) return "ya";
    return plain_bytes(from) ? "ysa" : "va";
}

/// Returns the kinds that take `from` only after a conversion. They come last, so "5" stays a string if it can.
std::string_view converted_kinds(boost::json::value const& from) {
    return from.is_string() ? "iun" : from.is_number() ? "dn" : "";
}

/// Infers the kind from the JSON value alone. Returns 0 if the value is ambiguous.
char only_kind(boost::json::value const& from) {
    auto whole = from.if_int64();
    if (whole) return *whole < 0 ? 'i' : char(0);
    if (from.is_uint64() || plain_bytes(from)) return 0;
    return kinds_like(from)[0];
}

/// The whole number that a string means, as digits or as a time. Null if there is none.
boost::json::value whole_number_in(char kind, std::string_view text) {
    std::int64_t whole = 0;
    std::uint64_t large = 0;
    auto reads = [&](auto& to) {
        auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), to);
        return error == std::errc() && stop == text.data() + text.size();
    };
    if (reads(whole)) return whole;
    if (reads(large)) return large;
    auto time = kind == 'i' ? time_from_text(text) : std::nullopt;
    return time ? boost::json::value(*time) : boost::json::value();
}

using holds_value = std::function<bool(char kind, bytes_view value)>;

class reader {
    std::string& problem_;
    std::size_t left_ = tried_bytes_max;
    using result = std::optional<std::string>;
    using test = std::function<bool(bytes_view)>;

    result wrong(std::string text) {
        problem_ = std::move(text);
        return std::nullopt;
    }
    result wrong(boost::json::value const& from, char const* wanted) {
        return wrong(short_json(from) + " is not " + wanted);
    }
    bool passes(test const& holds, bytes_view value) {
        if (!holds) return true;
        auto size = value.size() + 64;
        if (left_ < size) return false;
        left_ -= size;
        return holds(value);
    }
    result whole_number(char kind, boost::json::value const& from) {
        auto const number = from.is_string() ? whole_number_in(kind, from.get_string()) : from;
        // The numbers just below the least whole number are rounded to it when they are parsed.
        bool is_number = number.is_number() && !(number.is_double() && number.get_double() <= -0x1p63);
        boost::system::error_code no;
        encoder out;
        if (kind == 'i') {
            auto n = is_number ? number.to_number<std::int64_t>(no) : 0;
            if (from.is_string() && (no || !is_number))
                return wrong(from, "a whole number, or a time from 1678 to 2261 such as 2026-12-24T18:00:00Z");
            if (no || !is_number) return wrong(from, "a whole number of 64 bits with a sign");
            out.i(n);
        } else {
            auto n = is_number ? number.to_number<std::uint64_t>(no) : 0;
            if (no || !is_number) return wrong(from, "a whole number from 0 to 18446744073709551615");
            out.u(n);
        }
        return out.take();
    }
    /// For a type that cannot hold a number exactly: the nearest float, unless the number is beyond all floats.
    result nearest_float(bytes_view number, test const& holds) {
        auto exact = bits_double(decoder(number).u64());
        if (!(std::abs(exact) < 0x1.ffffffp127)) return std::nullopt;
        encoder out;
        value_codec<float>::put(out, narrowed(exact));
        return passes(holds, out.view()) ? result(out.take()) : std::nullopt;
    }
    result real_number(boost::json::value const& from) {
        encoder out;
        boost::system::error_code no;
        double d = 0;
        if (from.is_double() && !std::isfinite(from.get_double()))
            return wrong(R"(a number is too large: the limit is 1.8e308, and infinity is written as "Infinity")");
        if (from.is_number())
            d = from.to_number<double>(no);
        else if (auto text = from.if_string(); text && *text == "NaN")
            d = std::numeric_limits<double>::quiet_NaN();
        else if (text && (*text == "Infinity" || *text == "-Infinity"))
            d = (*text)[0] == '-' ? -HUGE_VAL : HUGE_VAL;
        else
            return wrong(from, R"(a number, "NaN", "Infinity" or "-Infinity")");
        if (from.is_number() && !from.is_double() && std::abs(d) >= 0x1p53 && !denotes(json_text(from), d))
            return wrong(short_json(from) + " would become " + number_text(d) +
                         " in a double: round it, or store it in an integer");
        out.u64(double_bits(d));
        return out.take();
    }

    /// A number with a fraction was rounded when its JSON was parsed.
    result exact_number(boost::json::value const& from) {
        auto const text = from.is_string() ? std::string(from.get_string()) : from.is_double() ? "" : json_text(from);
        if (auto const number = decimal::from_text(text)) return number->bytes();
        return wrong(from, R"(a decimal in quotes, such as "12.50")");
    }

    /// Chooses the kind of a value when there is no sample value to take it from. Returns the first kind that fits the
    /// JSON and that the program's type can hold, or 0 if it finds none.
    char kind_of(boost::json::value const& from, test const& holds, holds_value const& as) {
        if (!holds) return only_kind(from);
        char kind = first_kind(kinds_like(from), from, as);
        return kind ? kind : first_kind(converted_kinds(from), from, as, true);
    }
    /// `rounds`: a float may take the nearest value.
    char first_kind(std::string_view kinds, boost::json::value const& from, holds_value const& as,
                    bool rounds = false) {
        for (char kind : kinds) {
            test const fits = [&](bytes_view value) { return as(kind, value); };
            // For a struct, an alternative or a list, test whether the type can hold an empty one. This tests only the
            // kind; the caller checks the content later.
            if (kind == 'v' || kind == 'a') {
                if (as(kind, bytes_view("\0", 1))) return kind;
            } else if (kind == 'y' && from.is_array()) {
                for (char element : all_kinds)
                    if (as(kind, list_of(element))) return kind;
            } else if (auto value = read(kind, from, {}, rounds ? fits : nullptr, 0); value && fits(*value))
                return kind;
        }
        return 0;
    }

    result members(boost::json::value const& from, bytes_view like, test const& holds, unsigned depth) {
        auto all = from.if_object();
        if (!all) return wrong(from, "an object");
        std::map<std::string_view, named_value> known;
        std::string names;
        each_member(like, [&](bytes_view name, named_value const& m) {
            known[name] = m;
            names += (names.empty() ? "" : ", ") + json_name(name);
        });
        named_bytes found;
        std::deque<std::string> own_names;
        for (auto& [shown_name, one] : *all) {
            auto name = bytes_of_name(shown_name);
            auto it = name ? known.find(*name) : known.end();
            if (!name || (!known.empty() && it == known.end()))
                return wrong("there is no member " + short_json(shown_name) + "; there are: " + names);
            auto as = [&](char kind, bytes_view value) {
                encoder single;
                single.u(1);
                single.raw(member_bytes(*name, kind, value));
                return passes(holds, single.view());
            };
            char kind = it != known.end() ? it->second.kind : kind_of(one, holds, as);
            if (!kind) return unclear(one, holds, "the member " + short_json(shown_name));
            test fits;
            if (holds) fits = [&](bytes_view value) { return as(kind, value); };
            auto value = read(kind, one, it != known.end() ? it->second.bytes : bytes_view(), fits, depth + 1);
            if (!value) return wrong("member " + short_json(shown_name) + ": " + problem_);
            found.emplace_back(own_names.emplace_back(*name), member_bytes(*name, kind, *value));
        }
        if (!holds && !known.empty() && found.size() != known.size())
            return wrong(short_json(from) + " must have all members: " + names);
        encoder out;
        put_members(out, found);
        return out.take();
    }

    result unclear(boost::json::value const& one, test const& holds, std::string const& what) {
        if (holds) return wrong(what + " cannot be " + short_json(one));
        return wrong("this node does not know the type of " + what +
                     ", as no program has told it: ask a node whose program declares it");
    }

    /// Finds the kind of a list's elements, by testing which empty list the program's type can hold. Returns 0 if it
    /// holds none. Also returns 0 if it holds several: such a type is not a list, but takes any bytes.
    char only_element(test const& holds) {
        char found = 0;
        for (char kind : all_kinds) {
            if (!passes(holds, list_of(kind))) continue;
            if (found) return 0;
            found = kind;
        }
        return found;
    }
    result elements(boost::json::value const& from, bytes_view like, test const& holds, unsigned depth) {
        auto all = from.if_array();
        if (!all) return wrong(from, R"(a list, or bytes such as {"$bytes":"AAEC"})");
        decoder of(like);
        char kind = list_kind(of);
        bytes_view sample = kind && !of.done() ? cut_value(of, kind) : bytes_view();
        if (!kind && !holds && !all->empty()) kind = only_kind(all->front());
        if (!kind && holds) kind = only_element(holds);
        if (!kind) return unclear(from, holds, "the elements");
        // For whole numbers, bools and strings, `holds` tests only the finished list, which is faster.
        bool simple = bytes_view("iubs").find(kind) != bytes_view::npos;
        test fits;
        if (holds && !simple) fits = [&](bytes_view value) { return passes(holds, list_of(kind, value)); };
        encoder out;
        open_list(out, kind);
        for (auto& one : *all) {
            auto value = read(kind, one, sample, fits, depth + 1);
            if (!value) return value;
            put_value(out, kind, *value);
        }
        return out.take();
    }

    result one_of(boost::json::value const& from, bytes_view like, test const& holds, unsigned depth) {
        if (from.is_null()) return std::string(1, '\0');
        decoder in(like);
        if (auto number = like.empty() ? 0 : in.u(); number && !holds) {
            char kind = char(in.u8());
            auto value = read(kind, from, cut_value(in, kind), nullptr, depth + 1);
            return value ? result(alternative(number, kind, *value)) : value;
        }
        for (bool converts : {false, true})
            for (std::uint64_t number = 1; holds && number <= alternatives_max; ++number) {
                auto as = [&](char kind, bytes_view value) { return passes(holds, alternative(number, kind, value)); };
                char kind = first_kind(converts ? converted_kinds(from) : kinds_like(from), from, as, converts);
                if (!kind) continue;
                auto value = read(
                    kind, from, {}, [&](bytes_view b) { return as(kind, b); }, depth + 1);
                if (value) return alternative(number, kind, *value);
            }
        return unclear(from, holds, "the value");
    }

    result any(char kind, boost::json::value const& from, bytes_view like, test const& holds, unsigned depth) {
        switch (kind) {
        case 'i':
        case 'u':
            return whole_number(kind, from);
        case 'b':
            if (!from.is_bool()) return wrong(from, "true or false");
            return std::string(1, char(from.get_bool()));
        case 'd':
            return real_number(from);
        case 'n':
            return exact_number(from);
        case 's':
            if (auto text = from.if_string()) return std::string(*text);
            if (auto bytes = plain_bytes(from)) return bytes;
            return wrong(from, "a string");
        case 'v':
            return members(from, like, holds, depth);
        case 'a':
            return one_of(from, like, holds, depth);
        }
        if (auto bytes = plain_bytes(from)) return bytes;
        if (kind == 'y') return elements(from, like, holds, depth);
        return wrong(from, R"(bytes such as {"$bytes":"AAEC"})");
    }

public:
    explicit reader(std::string& problem) : problem_(problem) {}

    result read(char kind, boost::json::value const& from, bytes_view like, test const& holds, unsigned depth) {
        if (depth >= depth_max) return wrong("a value has at most 32 levels");
        auto value = any(kind, from, like, holds, depth);
        if (!value || passes(holds, *value)) return value;
        if (auto near = kind == 'd' ? nearest_float(*value, holds) : std::nullopt) return near;
        return wrong(short_json(from) + " is outside of what the program's type can hold");
    }
};

/// Parses a map key as a number. Returns null if the key is not a number.
boost::json::value number_in(char kind, std::string_view name) {
    if (name == "-0" || name.empty()) return nullptr;
    if (auto whole = whole_number_in(kind, name); !whole.is_null()) return whole;
    if (name == "NaN" || name == "Infinity" || name == "-Infinity") return boost::json::string_view(name);
    auto plain = name.find_first_not_of("+-.0123456789e") == name.npos;
    auto d = plain ? number_of(name.data(), name.data() + name.size()) : 0;
    return number_text(d) == name ? boost::json::value(d) : nullptr;
}

char const* keys_of(char kind) {
    switch (kind) {
    case 'i':
    case 'u':
        return "its keys are whole numbers";
    case 'd':
    case 'n':
        return "its keys are numbers";
    case 'b':
        return "its keys are true and false";
    case 's':
        return "after $bytes: comes base64";
    }
    return "its keys look like $bytes:AAEC";
}
} // namespace

std::string short_json(boost::json::value const& v) {
    constexpr std::size_t most = 100;
    auto text = json_text(v);
    if (text.size() <= most) return text;
    auto end = most;
    while (end && (std::uint8_t(text[end]) & 0xC0) == 0x80) --end; // do not cut inside a UTF-8 character
    return text.substr(0, end) + "...";
}

std::optional<std::string> bytes_of_name(std::string_view name) {
    if (!name.starts_with(bytes_prefix)) return std::string(name);
    return from_base64(name.substr(bytes_prefix.size()));
}

std::optional<std::string> value_from_json(char kind, boost::json::value const& from, value_hint const& of,
                                           std::string& problem) {
    auto value = reader(problem).read(kind, from, of.like, of.holds, 0);
    if (value && (!check_value(kind, *value) || !value_fits(kind, *value))) {
        problem = short_json(from) + " is not a valid value, or larger than 1 MiB";
        return std::nullopt;
    }
    return value;
}

std::optional<std::string> value_from_key(char kind, std::string_view name, std::string& problem,
                                          value_type_test type) {
    std::optional<std::string> found;
    if (kind == 's')
        found = bytes_of_name(name);
    else if (kind == 'b')
        found = name == "true" || name == "false" ? std::optional(std::string(1, char(name == "true"))) : std::nullopt;
    else if (kind == 'i' || kind == 'u' || kind == 'd')
        found = value_from_json(kind, number_in(kind, name), {}, problem);
    else if (kind == 'n' && !name.starts_with(bytes_prefix))
        found = value_from_json(kind, boost::json::string_view(name), {}, problem);
    else if (name.starts_with(bytes_prefix))
        found = bytes_of_name(name);
    if (found && check_value(kind, *found)) {
        if (!type.holds || type.holds(*found)) return found;
        if (kind == 'd') return value_from_json(kind, number_in(kind, name), {{}, type.holds}, problem);
        problem =
            "the key " + short_json(boost::json::string_view(name)) + " is outside of what the program's type can hold";
        return std::nullopt;
    }
    problem = short_json(boost::json::string_view(name)) + " is not a valid key of this map: " + keys_of(kind);
    return std::nullopt;
}

} // namespace dunlin
