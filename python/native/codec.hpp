// Codec: converts between the Python values of one type and their bytes. Every field, element, key, condition and
// argument passes through one. python/dunlin/_values.py makes them from annotations.
//
// It is the base of a Python class, which owns all that it refers to. For a type of the program, that class has hooks,
// which turn a value into one that C++ knows (_store, _seek) and back (_read, _copy). So do not use it under the lock.
#pragma once
#include "values.hpp"

namespace dunlin::python {

class codec {
public:
    /// A member of a dataclass, or what an optional or a tuple holds. A needed member has no default.
    struct part {
        std::string name;
        codec const* of;
        bool is_needed;
    };
    enum class writing : std::uint8_t {
        stored, // refuses a value that would not read back equal
        sought  // takes any value that equals one of this type, as 1 equals 1.0
    };
    enum class reading : std::uint8_t {
        exact,  // a time remembers its nanoseconds
        inside, // of a tuple or a dataclass
        copy    // for plain()
    };

    /// `form` is one of the words of `shape`, or empty. `places` is for a decimal.
    codec(nb::handle self, char kind, std::string_view form, std::vector<part> parts, std::optional<unsigned> places);

    /// Throws BadValue.
    dynamic_value write(nb::handle value, writing how) const;
    nb::object read(bytes_view bytes, reading how) const;
    /// The same for what from_value() has made of the bytes.
    nb::object read_native(nb::handle native, reading how) const;
    /// What a value reads as that was never written.
    nb::object blank(reading how) const;
    /// True if each dataclass in these bytes has the members that this program would write.
    bool describes(bytes_view bytes) const;

private:
    enum class shape : std::uint8_t { plain, time, date, clock, duration, decimal, uuid, optional, tuple, dataclass };

    nb::handle self_;
    char kind_;
    shape shape_;
    std::vector<part> parts_;
    std::optional<unsigned> places_;

    dynamic_value write_known(nb::handle value, writing how) const;
    dynamic_value write_decimal(nb::handle value, writing how) const;
    std::string write_parts(nb::handle value, writing how) const;
    nb::object after_hook(nb::object value, reading how) const;
    nb::object read_time(std::int64_t nanoseconds, reading how) const;
    nb::object read_optional(bytes_view bytes, reading how) const;
    nb::object read_tuple(bytes_view bytes) const;
    nb::object read_dataclass(bytes_view bytes) const;
    std::string tuple_head() const { return std::string("\xff[\xff]") + parts_[0].of->kind_; }
};

void bind_codec(nb::module_& m);

} // namespace dunlin::python
