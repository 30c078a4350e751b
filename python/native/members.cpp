#include "members.hpp"
#include "bindings.hpp"
#include <dunlin/dunlin.hpp>

namespace dunlin::python {

nb::object make_instance(nb::handle cls, any_field field, nb::handle space) {
    static auto* const field_slot = PyUnicode_InternFromString("_field");
    static auto* const origin_slot = PyUnicode_InternFromString("_read_from"); // see python/dunlin/_origins.py
    static auto const new_object = reinterpret_cast<newfunc>(PyType_GetSlot(&PyBaseObject_Type, Py_tp_new));
    auto made = nb::steal(new_object(reinterpret_cast<PyTypeObject*>(cls.ptr()), nb::tuple().ptr(), nullptr));
    if (!made.is_valid() || PyObject_GenericSetAttr(made.ptr(), field_slot, nb::cast(std::move(field)).ptr()) < 0 ||
        PyObject_GenericSetAttr(made.ptr(), origin_slot, nb::make_tuple(space, 0).ptr()) < 0)
        throw nb::python_error();
    return made;
}

nb::object read_count(any_field const& f, field_form::member const* inside) {
    auto const [value, name] =
        f.read([&](dynamic_field const& d) { return std::pair(d.view<counter>(inside).value(), d.identity(inside)); });
    return make_count(value, name);
}

void store_count(any_field const& f, field_form::member const* inside, nb::handle count) {
    f.change([&](dynamic_field const& d) {
        auto const difference = take_difference(count, d.identity(inside));
        auto& stored = d.as<counter>(inside);
        auto const sum = wide_int(stored.value()) + difference;
        if (saturated(sum) != sum) throw_out_of_bound("a Counter has 64 bits");
        stored += difference;
    });
}

namespace {
struct counter_member {
    field_form::member const* member;
};
/// The base of _ValueMember, which has the attributes that get_value() names.
struct value_member {
    field_form::member const* member;
};

nb::object field_of(PyObject* instance) {
    static auto* const name = PyUnicode_InternFromString("_field");
    return nb::getattr(instance, name);
}

[[noreturn]] void throw_foreign() { throw nb::type_error("this object does not come from a node"); }

/// Python calls the slots of a descriptor only with an instance of its class.
template <class Descriptor> field_form::member const* member_of(PyObject* self) {
    if (!nb::inst_ready(self)) throw_foreign();
    return nb::inst_ptr<Descriptor>(self)->member;
}

/// An object in a copy has a Snapshot (python/dunlin/_snapshot.py) instead of a Field. Then this is null.
any_field const* as_field(nb::handle object) {
    static auto const field_type = nb::type<any_field>();
    return object.type().is(field_type) && nb::inst_ready(object) ? nb::inst_ptr<any_field>(object) : nullptr;
}

PyObject* get_counter(PyObject* self, PyObject* instance, PyObject*) {
    if (!instance || instance == Py_None) return Py_NewRef(self);
    try {
        auto const object = field_of(instance);
        auto const* const member = member_of<counter_member>(self);
        if (auto const* const f = as_field(object)) return read_count(*f, member).release().ptr();
        return object.attr("member")(member->name).attr("count")().release().ptr();
    } catch (...) { return raise_in_python(), nullptr; }
}

int set_counter(PyObject* self, PyObject* instance, PyObject* value) {
    try {
        auto object = field_of(instance);
        if (!as_field(object)) object = object.attr("follow")();
        auto const* const f = as_field(object);
        if (!f) throw_foreign();
        auto const* const member = member_of<counter_member>(self);
        value ? store_count(*f, member, value) : f->change([&](dynamic_field const& d) { d[*member].erase(); });
        return 0;
    } catch (...) { return raise_in_python(), -1; }
}

/// Null if the object is a copy, or has another class than the member.
any_field const* field_with(nb::handle object, field_form::member const* member) {
    auto const* const f = as_field(object);
    if (!f) return nullptr;
    auto const& all = f->get().form().members;
    return !std::less()(member, all.data()) && std::less()(member, all.data() + all.size()) ? f : nullptr;
}

PyObject* get_value(PyObject* self, PyObject* instance, PyObject*) {
    static auto* const name = PyUnicode_InternFromString("from_native");
    if (!instance || instance == Py_None) return Py_NewRef(self);
    try {
        auto const object = field_of(instance);
        auto const* const member = member_of<value_member>(self);
        auto const* const f = field_with(object, member);
        if (!f) return nb::handle(self).attr("read")(nb::handle(instance)).release().ptr();
        auto native = from_value(f->read([&](dynamic_field const& d) { return d.value_of(*member); }));
        auto const from_native = nb::getattr(self, name);
        return (from_native.is_none() ? native : from_native(native)).release().ptr();
    } catch (...) { return raise_in_python(), nullptr; }
}

template <class Descriptor> void make_descriptor(Descriptor* self, dynamic_type const& type, std::string const& name) {
    new (self) Descriptor{&type.form().at(name)};
}
} // namespace

void bind_members(nb::module_& m) {
    static PyType_Slot const of_counter[] = {{Py_tp_descr_get, reinterpret_cast<void*>(get_counter)},
                                             {Py_tp_descr_set, reinterpret_cast<void*>(set_counter)},
                                             {}};
    static PyType_Slot const of_value[] = {{Py_tp_descr_get, reinterpret_cast<void*>(get_value)}, {}};
    nb::class_<counter_member>(m, "CounterMember", nb::is_final(), nb::type_slots(of_counter))
        .def("__init__", make_descriptor<counter_member>);
    nb::class_<value_member>(m, "ValueMember", nb::type_slots(of_value)).def("__init__", make_descriptor<value_member>);
}

} // namespace dunlin::python
