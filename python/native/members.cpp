#include "members.hpp"
#include "bindings.hpp"
#include "kept_values.hpp"
#include <dunlin/dunlin.hpp>
#include <structmember.h>

namespace dunlin::python {

namespace {
/// A name in the __slots__ of a class. Python would look it up at each use, which takes as long as a whole read.
class slot {
public:
    constexpr explicit slot(char const* name) : name_(name) {}

    nb::object get(nb::handle instance) {
        auto* const member = member_in(instance);
        if (!member) return nb::getattr(instance, name_);
        auto value = nb::steal(PyMember_GetOne(reinterpret_cast<char const*>(instance.ptr()), member));
        if (!value.is_valid()) throw nb::python_error();
        return value;
    }
    /// For a slot that is set only once. It counts no reference, so threads that share the value do not meet.
    nb::handle peek(nb::handle instance) {
        auto* const* const place = place_in(instance);
        if (!place || !*place) throw nb::type_error("this descriptor is not complete");
        return *place;
    }
    /// For a new instance.
    void fill(nb::handle instance, nb::object value) {
        auto** const place = place_in(instance);
        if (!place || *place) throw nb::type_error("this class is no subclass of dunlin.Object");
        *place = value.release().ptr();
    }

private:
    char const* name_;
    std::atomic<PyObject*> found_ = nullptr; // it is never freed, because another thread may be using it

    PyMemberDef* member_in(nb::handle instance) {
        auto* found = found_.load(std::memory_order_acquire);
        if (!found || !PyObject_TypeCheck(instance.ptr(), PyDescr_TYPE(found))) found = search(instance);
        return found ? reinterpret_cast<PyMemberDescrObject*>(found)->d_member : nullptr;
    }
    PyObject* search(nb::handle instance) {
        nb::object descriptor = nb::none();
        for (auto const base : instance.type().attr("__mro__")) // a subclass may hide it behind a property
            if (!Py_IS_TYPE(descriptor.ptr(), &PyMemberDescr_Type)) descriptor = nb::getattr(base, name_, nb::none());
        if (!Py_IS_TYPE(descriptor.ptr(), &PyMemberDescr_Type)) return nullptr;
        if (!PyObject_TypeCheck(instance.ptr(), PyDescr_TYPE(descriptor.ptr()))) return nullptr;
        return found_ = descriptor.release().ptr();
    }
    PyObject** place_in(nb::handle instance) {
        auto const* const member = member_in(instance);
        return member ? reinterpret_cast<PyObject**>(reinterpret_cast<char*>(instance.ptr()) + member->offset)
                      : nullptr;
    }
};

nb::handle field_type() {
    static auto const type = nb::type<any_field>();
    return type;
}

constinit slot field_slot("_field"), from_native_slot("from_native");
constinit slot origin_slot("_dunlin_read_from"); // see python/dunlin/_origins.py

nb::object instance_around(nb::handle cls, nb::object wrapper, nb::handle origin) {
    static auto const new_object = reinterpret_cast<newfunc>(PyType_GetSlot(&PyBaseObject_Type, Py_tp_new));
    auto made = nb::steal(new_object(reinterpret_cast<PyTypeObject*>(cls.ptr()), nb::tuple().ptr(), nullptr));
    if (!made.is_valid()) throw nb::python_error();
    field_slot.fill(made, std::move(wrapper));
    origin_slot.fill(made, nb::borrow(origin));
    return made;
}

nb::list instances_around(nb::type_object const& cls, nb::list const& fields, nb::handle origin) {
    nb::list all;
    for (auto const one : fields) all.append(instance_around(cls, nb::borrow(one), origin));
    return all;
}

nb::dict instances_by_key(nb::type_object const& cls, nb::list const& fields, nb::handle origin) {
    nb::dict all;
    for (auto const one : fields)
        all[key_of(nb::cast<any_field const&>(one))] = instance_around(cls, nb::borrow(one), origin);
    return all;
}

nb::object wrapped(any_field field) {
    auto wrapper = nb::inst_alloc(field_type());
    new (nb::inst_ptr<any_field>(wrapper)) any_field(std::move(field));
    nb::inst_mark_ready(wrapper);
    return wrapper;
}

/// Returns the kept value, or else make(). That sets its argument to false if the value is not worth keeping. The
/// reader 0 keeps none.
template <class Make>
nb::object read_once(any_field const& f, field_form::member const* member, std::uint64_t reader, Make make) {
    auto* const room = reader ? kept_value_of(f.get(), member) : nullptr;
    if (auto known = room ? room->find(reader) : nb::object(); known.is_valid()) return known;
    bool keeps = room != nullptr;
    auto made = make(keeps);
    if (keeps) room->keep(reader, made);
    return made;
}
} // namespace

nb::object make_instance(nb::handle cls, any_field field, nb::handle origin) {
    return instance_around(cls, wrapped(std::move(field)), origin);
}

for_python later_fields(std::vector<any_field> all) {
    return [all = std::move(all)] {
        nb::list made;
        for (auto const& one : all) made.append(wrapped(one));
        return made;
    };
}

nb::object key_of(any_field const& f) {
    return read_once(f, nullptr, 1, [&](bool&) { return from_value('s', f.get().key()); });
}

bool is_open_copy(any_field const& f) {
    return f.get().is_frozen() && f.read([](dynamic_field const& d) { return d.is_in_transaction(); });
}

nb::object read_count(any_field const& f, field_form::member const* inside) {
    auto const [value, name] = f.read([&](dynamic_field const& d) {
        auto const count = d.view<counter>(inside).value();
        if (inside && !count) d.require_not_gone();
        return std::pair(count, d.identity(inside));
    });
    return make_count(value, name);
}

void store_count(any_field const& f, field_form::member const* inside, nb::handle count) {
    // A transaction has no concurrent additions, so it may assign any number.
    bool const assigns = is_open_copy(f);
    auto const assigned = assigns ? to_value('i', count).as<std::int64_t>() : 0;
    f.change([&](dynamic_field const& d) {
        if (inside && !d.exists()) d[*inside].require_first_values();
        auto const difference = assigns ? wide_int(assigned) - d.view<counter>(inside).value()
                                        : wide_int(take_difference(count, d.identity(inside)));
        auto& stored = d.as<counter>(inside);
        auto const sum = stored.value() + difference;
        if (saturated(sum) != sum || saturated(difference) != difference) throw_out_of_bound("a Counter has 64 bits");
        stored += std::int64_t(difference);
    });
}

namespace {
struct counter_member {
    field_form::member const* member;
};
/// The base of _ValueMember, which has the attributes that get_value() names.
struct value_member {
    field_form::member const* member;
    std::uint64_t reader = 0; // see kept_value; 0 if its values can change
    bool has_references = false;
    bool is_redirected = false; // in a transaction, an object that was opened outside stands for its private copy
};

[[noreturn]] void throw_foreign() { throw nb::type_error("this object does not come from a node"); }

/// Python calls the slots of a descriptor only with an instance of its class.
template <class Descriptor> field_form::member const* member_of(PyObject* self) {
    if (!nb::inst_ready(self)) throw_foreign();
    return nb::inst_ptr<Descriptor>(self)->member;
}

/// An object in a copy has a Snapshot (python/dunlin/_snapshot.py) instead of a Field. Then this is null.
any_field const* as_field(nb::handle object) {
    return object.type().is(field_type()) && nb::inst_ready(object) ? nb::inst_ptr<any_field>(object) : nullptr;
}

/// Null if the object is a copy, or has another class than the member.
any_field const* field_with(nb::handle object, field_form::member const* member) {
    auto const* const f = as_field(object);
    if (!f) return nullptr;
    auto const& all = f->get().form().members;
    return !std::less()(member, all.data()) && std::less()(member, all.data() + all.size()) ? f : nullptr;
}

nb::handle main_name, origin_name;

/// What it was read from (python/dunlin/_origins.py), or None.
nb::object parent_of(nb::handle value) {
    auto const origin = nb::getattr(value, origin_name, nb::none());
    return origin.is_none() ? origin : nb::borrow(PyTuple_GET_ITEM(origin.ptr(), 0));
}

nb::object home_of(nb::handle value) {
    static auto const space_type = nb::type<held<dynamic_objects>>();
    auto above = nb::borrow(value);
    while (!above.is_none() && !above.type().is(space_type)) above = parent_of(above);
    auto const name = above.is_none() ? "main" : nb::inst_ptr<held<dynamic_objects>>(above)->space_name();
    return name == "main" || name.find('#') != name.npos ? nb::borrow(main_name) : nb::str(name.data(), name.size());
}

void require_not_gone(nb::handle instance) {
    auto const object = field_slot.get(instance);
    if (auto const* const f = as_field(object)) f->read([](dynamic_field const& d) { d.require_not_gone(); });
}

void keep_existing(nb::handle instance) {
    auto const object = field_slot.get(instance);
    if (auto const* const f = as_field(object)) f->change<false>([](dynamic_field const& d) { d.keep_existing(); });
}

PyObject* get_counter(PyObject* self, PyObject* instance, PyObject*) {
    if (!instance || instance == Py_None) return Py_NewRef(self);
    try {
        auto const object = field_slot.get(instance);
        auto const* const member = member_of<counter_member>(self);
        if (auto const* const f = as_field(object)) {
            auto const make = [&](bool&) { return read_count(*f, member); };
            return read_once(*f, member, field_with(object, member) ? 1 : 0, make).release().ptr();
        }
        return object.attr("member")(member->name).attr("count")().release().ptr();
    } catch (...) { return raise_in_python(), nullptr; }
}

int set_counter(PyObject* self, PyObject* instance, PyObject* value) {
    try {
        auto object = field_slot.get(instance);
        if (!as_field(object)) object = object.attr("follow")();
        auto const* const f = as_field(object);
        if (!f) throw_foreign();
        auto const* const member = member_of<counter_member>(self);
        if (!value) keep_existing(instance);
        value ? store_count(*f, member, value) : f->change<false>([&](dynamic_field const& d) { d[*member].erase(); });
        return 0;
    } catch (...) { return raise_in_python(), -1; }
}

PyObject* get_value(PyObject* self, PyObject* instance, PyObject*) {
    if (!instance || instance == Py_None) return Py_NewRef(self);
    try {
        auto const object = field_slot.get(instance);
        auto const* const member = member_of<value_member>(self);
        auto const* const f = field_with(object, member);
        auto const& own = *nb::inst_ptr<value_member>(self);
        if (!f || (own.is_redirected && engine::runs_transaction() && !is_open_copy(*f)) ||
            (own.has_references && !home_of(instance).is(main_name)))
            return nb::handle(self).attr("read")(nb::handle(instance)).release().ptr();
        auto const make = [&](bool& keeps) {
            encoder bytes;
            auto const kind = f->read([&](dynamic_field const& d) {
                d.require_not_gone();
                return d.put_value_of(*member, bytes);
            });
            auto native = from_value(kind, bytes.view());
            auto const from_native = from_native_slot.peek(self);
            // Free threads that count the references of one string lose more than decoding it would cost.
            keeps = keeps && bytes.size() <= snapshot_attachment::value_bytes_max &&
                    !(is_free_threaded && from_native.is_none());
            return from_native.is_none() ? native : from_native(native);
        };
        return read_once(*f, member, own.reader, make).release().ptr();
    } catch (...) { return raise_in_python(), nullptr; }
}

void make_counter_member(counter_member* self, dynamic_type const& type, std::string const& name) {
    new (self) counter_member{&type.form().at(name)};
}

void make_value_member(value_member* self, dynamic_type const& type, std::string const& name, bool is_constant,
                       bool has_references, bool is_redirected) {
    static constinit std::atomic<std::uint64_t> last_reader = 1;
    new (self) value_member{&type.form().at(name), is_constant ? ++last_reader : 0, has_references, is_redirected};
}

/// Otherwise all threads that use it would count its references in one word of memory.
void share_between_threads([[maybe_unused]] nb::handle object) {
#if defined(Py_GIL_DISABLED) && PY_VERSION_HEX >= 0x030E0000
    PyUnstable_Object_EnableDeferredRefcount(object.ptr());
#endif
}
} // namespace

std::optional<any_field> field_from(nb::handle space, nb::handle instance) {
    if (!parent_of(instance).is(space)) return std::nullopt;
    auto const object = field_slot.get(instance);
    auto const* const field = as_field(object);
    return field ? std::optional(*field) : std::nullopt;
}

void bind_members(nb::module_& m) {
    main_name = checked_object(PyUnicode_InternFromString("main")).release();
    origin_name = checked_object(PyUnicode_InternFromString("_dunlin_read_from")).release();
    m.def("home_of", home_of, nb::arg().none());
    m.def("instances", instances_around);
    m.def("instances_by_key", instances_by_key);
    m.def("require_not_gone", require_not_gone);
    m.def("keep_existing", keep_existing);
    m.def("share_between_threads", share_between_threads);
    static PyType_Slot const of_counter[] = {{Py_tp_descr_get, reinterpret_cast<void*>(get_counter)},
                                             {Py_tp_descr_set, reinterpret_cast<void*>(set_counter)},
                                             {}};
    static PyType_Slot const of_value[] = {{Py_tp_descr_get, reinterpret_cast<void*>(get_value)}, {}};
    nb::class_<counter_member>(m, "CounterMember", nb::type_slots(of_counter)).def("__init__", make_counter_member);
    nb::class_<value_member>(m, "ValueMember", nb::type_slots(of_value)).def("__init__", make_value_member);
}

} // namespace dunlin::python
