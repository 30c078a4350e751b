#include "codec.hpp"
#include "mailbox.hpp"
#include <datetime.h>
#include <dunlin/crdt/decimal.hpp>
#include <dunlin/crdt/json/time_text.hpp>
#include <dunlin/crdt/type/register_ops.hpp>

namespace dunlin::python {

namespace {
constexpr std::int64_t microseconds_in_day = 86'400'000'000;

/// They stay until the process ends.
struct {
    nb::handle epoch, first_date, microsecond, decimal, uuid;
    nb::handle store, seek, read, copy, utcoffset;
} known;

void require_type(bool has_it, char const* wanted, nb::handle value) {
    if (!has_it) throw_other_type(wanted, value);
}

[[noreturn]] void refuse_value(nb::handle value, std::string const& why) {
    throw nb::value_error((nb::str(value).c_str() + (" " + why)).c_str());
}

std::int64_t floor_of(std::int64_t number, std::int64_t unit) { return number / unit - (number % unit < 0); }

nb::object timedelta_of(std::int64_t microseconds) {
    auto const days = floor_of(microseconds, microseconds_in_day), rest = microseconds - days * microseconds_in_day;
    return checked_object(PyDelta_FromDSU(int(days), int(rest / 1'000'000), int(rest % 1'000'000)));
}

/// It divides in Python, because the timedelta of pandas has nanoseconds.
std::int64_t nanoseconds_in(nb::handle span, nb::handle value, char const* range) {
    auto const parts = checked_object(PyNumber_Divmod(span.ptr(), known.microsecond.ptr()));
    if (nb::bool_(nb::object(parts[1])))
        refuse_value(value, "has nanoseconds, and would read back without them; round it to microseconds");
    std::int64_t count = 0;
    if (!nb::try_cast(parts[0], count) || __builtin_mul_overflow(count, 1000, &count))
        refuse_value(value, std::string("is out of range; ") + range);
    return count;
}

std::int64_t stored_time(nb::handle value) {
    require_type(PyDateTime_Check(value.ptr()), "a datetime", value);
    if (value.attr(known.utcoffset)().is_none())
        refuse_value(value, "has no time zone; give it one, as in datetime.now(UTC)");
    return nanoseconds_in(value - known.epoch, value, "times go from the year 1678 to 2261");
}

std::int64_t stored_duration(nb::handle value) {
    require_type(PyDelta_Check(value.ptr()), "a timedelta", value);
    return nanoseconds_in(value, value, "a timedelta has at most 292 years");
}

std::int64_t stored_day(nb::handle value) {
    auto* const o = value.ptr();
    require_type(PyDate_Check(o), "a date", value);
    if (PyDateTime_Check(o)) throw nb::type_error("a date is needed here, not a datetime; use its date()");
    auto const day = std::chrono::year(PyDateTime_GET_YEAR(o)) / PyDateTime_GET_MONTH(o) / PyDateTime_GET_DAY(o);
    return stored_date(std::chrono::sys_days(day).time_since_epoch().count());
}

std::int64_t stored_time_of_day(nb::handle value) {
    auto* const o = value.ptr();
    require_type(PyTime_Check(o), "a time", value);
    if (PyDateTime_TIME_GET_TZINFO(o) != Py_None)
        refuse_value(value, "has a time zone, and would read back without it; store the zone in another field");
    std::int64_t const minutes = PyDateTime_TIME_GET_HOUR(o) * 60 + PyDateTime_TIME_GET_MINUTE(o);
    return ((minutes * 60 + PyDateTime_TIME_GET_SECOND(o)) * 1'000'000 + PyDateTime_TIME_GET_MICROSECOND(o)) * 1000;
}

/// A string that another program has spelt differently stays a string, because no query would find it as a UUID.
nb::object read_uuid(bytes_view text) {
    constexpr bytes_view zero = "00000000-0000-0000-0000-000000000000";
    auto const fits = [](char c, char place) {
        return place == '-' ? c == '-' : (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
    };
    if (text.empty()) text = zero;
    return std::ranges::equal(text, zero, fits) ? known.uuid(from_value('s', text)) : from_value('s', text);
}

bytes_view checked_cut(decoder& in, char kind) {
    auto const value = cut_value(in, kind);
    if (!in.ok()) throw nb::value_error("the bytes of a value are damaged");
    return value;
}
} // namespace

codec::codec(nb::handle self, char kind, std::string_view form, std::vector<part> parts, std::optional<unsigned> places)
    : self_(self), kind_(kind), parts_(std::move(parts)), places_(places) {
    constexpr std::array words{"",        "time", "date",     "clock", "duration",
                               "decimal", "uuid", "optional", "tuple", "dataclass"};
    auto const* const word = std::ranges::find(words, form);
    if (word == words.end()) throw nb::value_error("no codec has this form");
    shape_ = shape(word - words.begin());
}

// ---- writing

dynamic_value codec::write(nb::handle value, writing how) const {
    try {
        if (shape_ != shape::plain) return write_known(value, how);
        nb::object const hook = self_.attr(how == writing::stored ? known.store : known.seek);
        return to_value(kind_, hook.is_none() ? nb::borrow(value) : hook(value));
    } catch (...) { rethrow_as_bad_value(); }
}

dynamic_value codec::write_known(nb::handle value, writing how) const {
    if (kind_ == 'i' && !PyDateTime_CheckExact(value.ptr())) { // see read_time()
        auto const read = nb::getattr(value, "_dunlin_exact", nb::none());
        if (!read.is_none() && nb::cast<codec const&>(read[0]).shape_ == shape_) return nb::cast<std::int64_t>(read[1]);
    }
    switch (shape_) {
    case shape::time:
        return stored_time(value);
    case shape::date:
        return stored_day(value);
    case shape::clock:
        return stored_time_of_day(value);
    case shape::duration:
        return stored_duration(value);
    case shape::decimal:
        return write_decimal(value, how);
    case shape::uuid:
        require_type(nb::isinstance(value, known.uuid), "a UUID", value);
        return to_value('s', nb::str(value));
    default:
        return {kind_, write_parts(value, how)};
    }
}

dynamic_value codec::write_decimal(nb::handle value, writing how) const {
    bool const is_int = PyLong_Check(value.ptr()) && !PyBool_Check(value.ptr());
    require_type(is_int || nb::isinstance(value, known.decimal), "a Decimal", value);
    decimal const number(nb::str(known.decimal(value)).c_str());
    auto const text = number.text();
    if (auto const point = text.find('.'); places_ && how == writing::stored && point != text.npos)
        if (text.size() - point - 1 > *places_)
            refuse_value(value, "has more than " + std::to_string(*places_) + " places; round it with quantize()");
    return number;
}

std::string codec::write_parts(nb::handle value, writing how) const {
    encoder out;
    auto const put = [&](part const& one, nb::handle from) {
        put_value(out, one.of->kind_, one.of->write(from, how).bytes());
    };
    if (shape_ == shape::optional) {
        out.u(!value.is_none());
        if (!value.is_none()) out.u8(std::uint8_t(parts_[0].of->kind_)), put(parts_[0], value);
    } else if (shape_ == shape::tuple) {
        require_type(PyTuple_Check(value.ptr()), "a tuple", value);
        out.raw(tuple_head());
        for (auto const element : value) put(parts_[0], element);
    } else {
        nb::object const of = self_.attr("of");
        if (!nb::isinstance(value, of))
            throw_other_type(("a " + nb::cast<std::string>(of.attr("__name__"))).c_str(), value);
        out.u(parts_.size());
        for (auto const& member : parts_) {
            put_value(out, 's', member.name);
            put_value(out, 's', {&member.of->kind_, 1});
            put(member, nb::getattr(value, member.name.c_str()));
        }
        if (!value.type().is(of) || (how == writing::stored && !nb::cast<bool>(self_.attr("is_simple"))))
            self_.attr("require_same")(value, read_dataclass(out.view()));
    }
    return out.take();
}

// ---- reading

nb::object codec::read(bytes_view bytes, reading how) const {
    switch (shape_) {
    case shape::plain:
        return after_hook(from_value(kind_, bytes), how);
    case shape::decimal: {
        auto text = dynamic_value('n', std::string(bytes)).as<decimal>().text();
        if (text.find('.') == text.npos) text += '.';
        text.resize(std::max(text.size(), text.find('.') + 1 + places_.value_or(0)), '0');
        return known.decimal(text);
    }
    case shape::uuid:
        return read_uuid(bytes);
    case shape::optional:
        return read_optional(bytes, how);
    case shape::tuple:
        return read_tuple(bytes);
    case shape::dataclass:
        return read_dataclass(bytes);
    default:
        return read_time(decoder(bytes).i(), how);
    }
}

nb::object codec::read_native(nb::handle native, reading how) const {
    return shape_ == shape::plain ? after_hook(nb::borrow(native), how) : read(to_value(kind_, native).bytes(), how);
}

nb::object codec::blank(reading how) const {
    nb::object const empty = self_.attr("empty");
    return empty.is_none() ? read(register_ops::zero_of(kind_), how) : read_native(empty, how);
}

nb::object codec::after_hook(nb::object value, reading how) const {
    nb::object const hook = self_.attr(how == reading::copy ? known.copy : known.read);
    return hook.is_none() ? value : hook(value);
}

/// Python's times end at microseconds. A query or a cursor needs the stored number, so the value remembers that.
nb::object codec::read_time(std::int64_t nanoseconds, reading how) const {
    auto const microseconds = floor_of(nanoseconds, 1000);
    if (shape_ == shape::date) {
        constexpr std::int64_t whole_days_max = 106'751;
        auto const nearest = std::clamp(floor_of(microseconds, microseconds_in_day), -whole_days_max, whole_days_max);
        return known.first_date + timedelta_of(days_of_date(nanoseconds).value_or(nearest) * microseconds_in_day);
    }
    auto value = timedelta_of(microseconds);
    if (shape_ != shape::duration) value = known.epoch + value;
    if (shape_ == shape::clock) value = value.attr("time")();
    return nanoseconds % 1000 && how == reading::exact ? self_.attr("exact")(value, nanoseconds) : value;
}

nb::object codec::read_optional(bytes_view bytes, reading how) const {
    decoder in(bytes);
    auto const& inner = *parts_[0].of;
    auto const choice = in.u();
    if (choice == 1 && char(in.u8()) == inner.kind_) return inner.read(checked_cut(in, inner.kind_), how);
    if (choice) self_.attr("refuse_other_type")("");
    return nb::none();
}

nb::object codec::read_tuple(bytes_view bytes) const {
    auto const head = tuple_head();
    auto const& inner = *parts_[0].of;
    nb::list found;
    if (bytes.starts_with(head))
        for (decoder in(bytes.substr(head.size())); in.left();)
            found.append(inner.read(checked_cut(in, inner.kind_), reading::inside));
    else if (bytes.size() > head.size())
        self_.attr("refuse_other_type")("");
    return nb::tuple(found);
}

/// Members are found by name, so a program may add some.
nb::object codec::read_dataclass(bytes_view bytes) const {
    decoder in(bytes);
    nb::dict found;
    for (auto count = in.u(); count; --count) {
        auto const name = checked_cut(in, 's'), kind = checked_cut(in, 's');
        auto const value = checked_cut(in, kind.empty() ? 'y' : kind[0]);
        auto const member = std::ranges::find(parts_, name, &part::name);
        if (member == parts_.end()) continue;
        if (kind != bytes_view(&member->of->kind_, 1)) self_.attr("refuse_other_type")(member->name);
        found[member->name.c_str()] = member->of->read(value, reading::inside);
    }
    for (auto const& member : parts_) {
        if (found.contains(member.name.c_str())) continue;
        if (bytes != register_ops::zero_of('v')) self_.attr("require_default")(member.name);
        if (member.is_needed) found[member.name.c_str()] = member.of->blank(reading::inside);
    }
    return self_.attr("of")(**found);
}

bool codec::describes(bytes_view bytes) const {
    decoder in(bytes);
    auto const reads = [&](part const& one) { return one.of->describes(cut_value(in, one.of->kind_)) && in.ok(); };
    auto const reads_member = [&](part const& one) {
        return cut_value(in, 's') == one.name && cut_value(in, 's') == bytes_view(&one.of->kind_, 1) && reads(one);
    };
    if (shape_ == shape::dataclass) return in.u() == parts_.size() && std::ranges::all_of(parts_, reads_member);
    if (shape_ == shape::optional) return in.u() == 0 || (char(in.u8()) == parts_[0].of->kind_ && reads(parts_[0]));
    if (shape_ != shape::tuple) return true;
    if (!bytes.starts_with(tuple_head())) return false;
    for (in = decoder(bytes.substr(tuple_head().size())); in.left();)
        if (!reads(parts_[0])) return false;
    return true;
}

void bind_codec(nb::module_& m) {
    PyDateTime_IMPORT;
    if (!PyDateTimeAPI) throw nb::python_error();
    auto const kept = [](PyObject* made) { return checked_object(made).release(); };
    known.epoch = kept(PyDateTimeAPI->DateTime_FromDateAndTime(1970, 1, 1, 0, 0, 0, 0, PyDateTime_TimeZone_UTC,
                                                               PyDateTimeAPI->DateTimeType));
    known.first_date = kept(PyDate_FromDate(1970, 1, 1));
    known.microsecond = timedelta_of(1).release();
    known.decimal = nb::getattr(nb::module_::import_("decimal"), "Decimal").release();
    known.uuid = nb::getattr(nb::module_::import_("uuid"), "UUID").release();
    for (auto const& [to, name] :
         {std::pair(&known.store, "_store"), std::pair(&known.seek, "_seek"), std::pair(&known.read, "_read"),
          std::pair(&known.copy, "_copy"), std::pair(&known.utcoffset, "utcoffset")})
        *to = kept(PyUnicode_InternFromString(name));

    using given_parts = std::vector<std::tuple<std::string, codec const*, bool>>;
    auto const make = [](nb::pointer_and_handle<codec> self, char kind, std::string const& form,
                         given_parts const& given, std::optional<unsigned> places) {
        std::vector<codec::part> parts;
        for (auto const& [name, of, is_needed] : given) parts.push_back({name, of, is_needed});
        new (self.p) codec(self.h, kind, form, std::move(parts), places);
    };
    auto const native_for = [](codec::writing how) {
        return [how](codec const& self, nb::handle value) { return from_value(self.write(value, how)); };
    };
    nb::class_<codec>(m, "Codec")
        .def("__init__", make, nb::arg(), nb::arg(), nb::arg(), nb::arg().none())
        .def("to_native", native_for(codec::writing::stored), nb::arg().none())
        .def("sought", native_for(codec::writing::sought), nb::arg().none())
        .def("from_native",
             [](codec const& self, nb::handle native) { return self.read_native(native, codec::reading::exact); })
        .def("blank", [](codec const& self) { return self.blank(codec::reading::exact); });
}

} // namespace dunlin::python
