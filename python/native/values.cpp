#include "values.hpp"
#include "bindings.hpp"
#include <boost/json/value.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cmath>
#include <dunlin/crdt/counter.hpp>
#include <dunlin/crdt/decimal.hpp>
#include <dunlin/crdt/json/json_text.hpp>

namespace dunlin::python {

void throw_other_type(char const* wanted, nb::handle got) {
    auto const name = nb::cast<std::string>(got.type().attr("__name__"));
    throw nb::type_error((std::string(wanted) + " is needed here, not " + name).c_str());
}

nb::object checked_object(PyObject* made) {
    if (!made) throw nb::python_error();
    return nb::steal(made);
}

void rethrow_as_bad_value() {
    raise_in_python();
    nb::python_error const problem;
    auto const bad = nb::module_::import_("dunlin._errors").attr("as_bad_value")(problem.value());
    PyErr_SetObject(bad.type().ptr(), bad.ptr());
    throw nb::python_error();
}

namespace {
template <class Number> Number checked_number(Number n) {
    if (n == Number(-1) && PyErr_Occurred()) throw nb::python_error();
    return n;
}

struct count_note {
    std::uint64_t field = 0;
    std::optional<std::int64_t> difference{};
};

/// An int has no documented room for more data, so the notes are kept beside the objects. Free threads have many
/// tables, so that they seldom meet.
class locked_notes {
    struct alignas(64) table {
        mutex_without_gil mutex;
        boost::unordered_flat_map<PyObject*, count_note> notes;
    };
    static inline auto &tables_ = *new std::array < table, is_free_threaded ? 256 : 1 > ;
    table& own_;

public:
    /// Each thread allocates from pages of its own.
    explicit locked_notes(PyObject* count)
        : own_(tables_.at((reinterpret_cast<std::uintptr_t>(count) >> 16) % tables_.size())) {
        own_.mutex.lock();
    }
    ~locked_notes() { own_.mutex.unlock(); }
    locked_notes(locked_notes const&) = delete;
    locked_notes& operator=(locked_notes const&) = delete;

    auto* operator->() const { return &own_.notes; }
};

count_note note_of(PyObject* count) {
    locked_notes const notes(count);
    auto const known = notes->find(count);
    return known == notes->end() ? count_note() : known->second;
}

PyTypeObject* count_type = nullptr;

// math.nan. Python finds a NaN in a collection only by its identity, so every read gives this one.
nb::handle the_nan;

template <class Slot> Slot slot_of_int(int number) {
    return reinterpret_cast<Slot>(PyType_GetSlot(&PyLong_Type, number));
}

/// Null after an error.
PyObject* new_count(std::int64_t value, count_note note) noexcept {
    static auto const make = slot_of_int<newfunc>(Py_tp_new);
    auto const number = nb::steal(PyLong_FromLongLong(value));
    auto const arguments = nb::steal(number.is_valid() ? PyTuple_Pack(1, number.ptr()) : nullptr);
    auto count = nb::steal(arguments.is_valid() ? make(count_type, arguments.ptr(), nullptr) : nullptr);
    try {
        if (count.is_valid()) locked_notes(count.ptr())->insert_or_assign(count.ptr(), note);
    } catch (std::bad_alloc const&) { return PyErr_NoMemory(); }
    return count.release().ptr();
}

void free_count(PyObject* count) {
    static auto const free_int = slot_of_int<destructor>(Py_tp_dealloc);
    locked_notes { count } -> erase(count);
    free_int(count);
    Py_DECREF(count_type);
}

PyObject* refuse_overflow() noexcept {
    try {
        nb::module_::import_("dunlin._errors").attr("refuse_overflow")("a Counter has 64 bits");
    } catch (...) { raise_in_python(); }
    return nullptr;
}

template <int Sign> PyObject* add_to_count(PyObject* count, PyObject* other) {
    if (!PyLong_Check(other)) Py_RETURN_NOTIMPLEMENTED;
    auto note = note_of(count);
    int too_large = 0, too_much = 0;
    wide_int const value = PyLong_AsLongLongAndOverflow(count, &too_large);
    auto const more = wide_int(PyLong_AsLongLongAndOverflow(other, &too_much)) * Sign;
    auto const difference = more + note.difference.value_or(0);
    if (too_large || too_much || saturated(value + more) != value + more || saturated(difference) != difference)
        return refuse_overflow();
    note.difference = std::int64_t(difference);
    return new_count(std::int64_t(value + more), note);
}

/// Copies and pickles are plain numbers.
PyObject* reduce_count(PyObject* count, PyObject*) { return Py_BuildValue("O(N)", &PyLong_Type, PyNumber_Long(count)); }

void bind_count(nb::module_& m) {
    static PyMethodDef methods[] = {{"__reduce__", reduce_count, METH_NOARGS, nullptr}, {}};
    static char documentation[] = "The value of a counter. Change the field with += and -=.";
    PyType_Slot slots[] = {{Py_nb_inplace_add, reinterpret_cast<void*>(add_to_count<1>)},
                           {Py_nb_inplace_subtract, reinterpret_cast<void*>(add_to_count<-1>)},
                           {Py_tp_dealloc, reinterpret_cast<void*>(free_count)},
                           {Py_tp_methods, methods},
                           {Py_tp_doc, documentation},
                           {}};
    PyType_Spec spec{"dunlin.Counter", 0, 0, Py_TPFLAGS_DEFAULT | Py_TPFLAGS_IMMUTABLETYPE, slots};
    if (!count_type) {
        auto made = checked_object(PyType_FromSpecWithBases(&spec, reinterpret_cast<PyObject*>(&PyLong_Type)));
        count_type = reinterpret_cast<PyTypeObject*>(made.release().ptr());
    }
    m.attr("Counter") = nb::handle(reinterpret_cast<PyObject*>(count_type));
}

/// Each lookup of a reference in a dict compares it. Python would take longer for that than for the whole read.
PyObject* compare_key(PyObject* key, PyObject* other, int how) {
    if ((how != Py_EQ && how != Py_NE) || PyUnicode_Check(other)) return PyUnicode_Type.tp_richcompare(key, other, how);
    auto const equals = nb::steal(PyObject_CallMethod(key, "_equals", "(O)", other));
    return equals.is_valid() ? PyBool_FromLong(equals.is(Py_True) == (how == Py_EQ)) : nullptr;
}

void bind_key(nb::module_& m) {
    PyType_Slot slots[] = {{Py_tp_richcompare, reinterpret_cast<void*>(compare_key)},
                           {Py_tp_hash, reinterpret_cast<void*>(PyUnicode_Type.tp_hash)},
                           {}};
    PyType_Spec spec{"dunlin._native.Key", 0, 0, Py_TPFLAGS_DEFAULT | Py_TPFLAGS_BASETYPE, slots};
    m.attr("Key") = checked_object(PyType_FromSpecWithBases(&spec, reinterpret_cast<PyObject*>(&PyUnicode_Type)));
}

/// A C++ string may have any bytes. Those that are no UTF-8 become surrogates, as in file names.
std::string utf8_of(nb::handle text) {
    if (!PyUnicode_Check(text.ptr())) throw_other_type("a str", text);
    if (PyUnicode_IS_ASCII(text.ptr()))
        return {static_cast<char const*>(PyUnicode_DATA(text.ptr())), std::size_t(PyUnicode_GET_LENGTH(text.ptr()))};
    auto const bytes = checked_object(PyUnicode_AsEncodedString(text.ptr(), "utf-8", "surrogateescape"));
    auto utf8 = string_of(nb::borrow<nb::bytes>(bytes));
    auto const length = PyUnicode_GetLength(text.ptr());
    if (PyUnicode_GetLength(from_value({'s', utf8}).ptr()) != length)
        throw nb::value_error("the surrogates in this str would read back as other characters; store it as bytes");
    return utf8;
}

double exact_double(nb::handle integer) {
    auto const exact = checked_object(PyNumber_Index(integer.ptr()));
    auto const nearest = checked_number(PyLong_AsDouble(exact.ptr()));
    if (nb::float_(nearest).equal(exact)) return nearest;
    auto const text = std::string("no float equals ") + nb::repr(exact).c_str() + "; round it with float()";
    throw nb::value_error(text.c_str());
}

nb::object from_double(double number) {
    if (std::isnan(number)) return nb::borrow(the_nan);
    return nb::float_(number);
}
} // namespace

dynamic_value to_value(char kind, nb::handle from) try {
    auto* const o = from.ptr();
    bool const is_int = PyLong_Check(o) && !PyBool_Check(o);
    switch (kind) {
    case 'i':
    case 'u':
        if (!is_int) throw_other_type("an int", from);
        if (kind == 'u') return checked_number(PyLong_AsUnsignedLongLong(o));
        return checked_number(PyLong_AsLongLong(o));
    case 'd':
        if (!is_int && !PyFloat_Check(o)) throw_other_type("a float", from);
        return is_int ? exact_double(from) : checked_number(PyFloat_AsDouble(o));
    case 'b':
        if (!PyBool_Check(o)) throw_other_type("a bool", from);
        return o == Py_True;
    case 'n':
        return decimal(utf8_of(from));
    case 's':
        return {kind, utf8_of(from)};
    default:
        if (!PyBytes_Check(o)) throw_other_type("bytes", from);
        return {kind, string_of(nb::borrow<nb::bytes>(from))};
    }
} catch (...) { rethrow_as_bad_value(); }

nb::object from_value(char kind, bytes_view bytes) {
    switch (kind) {
    case 'i':
        return nb::int_(decoder(bytes).i());
    case 'u':
        return nb::int_(decoder(bytes).u());
    case 'd':
        return from_double(bits_double(decoder(bytes).u64()));
    case 'b':
        return nb::bool_(decoder(bytes).u8() != 0);
    case 'n':
        return nb::str(dynamic_value(kind, std::string(bytes)).as<decimal>().text().c_str());
    case 's':
        return checked_object(PyUnicode_DecodeUTF8(bytes.data(), std::ssize(bytes), "surrogateescape"));
    default:
        return nb::bytes(bytes.data(), bytes.size());
    }
}

nb::object make_count(std::int64_t value, std::uint64_t field) { return checked_object(new_count(value, {field})); }

std::int64_t take_difference(nb::handle count, std::uint64_t field) {
    locked_notes const notes(count.ptr());
    auto const note = notes->find(count.ptr());
    if (note == notes->end() || note->second.field != field || !note->second.difference)
        throw nb::type_error("a Counter changes only by += and -= with an int, or by del; assigning would lose the "
                             "concurrent additions of other nodes");
    return *std::exchange(note->second.difference, std::nullopt);
}

void bind_values(nb::module_& m) {
    bind_count(m);
    bind_key(m);
    the_nan = nb::object(nb::module_::import_("math").attr("nan")).release();
    m.def(
        "encode", [](char kind, nb::handle value) { return later_bytes(to_value(kind, value).bytes())(); }, nb::arg(),
        nb::arg().none());
    m.def("as_json", [](char kind, nb::bytes const& bytes) {
        boost::json::value shown;
        value_to_json(kind, string_of(bytes), shown);
        return json_text(shown);
    });
    // The arguments and the result of a shard function, as sharding::encoded() in lib/sharded.hpp has them.
    m.def("join", [](std::vector<std::pair<char, nb::object>> const& natives) {
        encoder out;
        for (auto const& [kind, native] : natives)
            out.u8(std::uint8_t(kind)), put_value(out, 'y', to_value(kind, native).bytes());
        return later_bytes(out.take())();
    });
    m.def("split", [](nb::bytes const& bytes) {
        std::vector<std::pair<std::string, nb::object>> found;
        for (decoder in(bytes_view(bytes.c_str(), bytes.size())); in.left();) {
            auto const kind = char(in.u8());
            auto const value = cut_value(in, 'y');
            if (!in.ok()) throw nb::value_error("the bytes of a value are damaged");
            found.emplace_back(std::string(1, kind), from_value(kind, value));
        }
        return found;
    });
}

} // namespace dunlin::python
