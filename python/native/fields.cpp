// Fields: types, and the fields of objects.
#include "bindings.hpp"
#include "values.hpp"
#include <dunlin/dunlin.hpp>

namespace dunlin::python {

namespace {
using any_field = held<dynamic_field>;

dynamic_value value_for(any_field const& f, nb::handle value) { return to_value(f.get().form().value_kind, value); }

nb::object read_count(any_field const& f, field_form::member const* inside) {
    auto const [value, name] =
        f.read([&](dynamic_field const& d) { return std::pair(d.view<counter>(inside).value(), d.identity(inside)); });
    return make_count(value, name);
}

void store_count(any_field const& f, field_form::member const* inside, nb::handle count) {
    f.change([&](dynamic_field const& d) {
        auto const difference = take_difference(count, d.identity(inside));
        d.as<counter>(inside) += difference;
    });
}

/// The descriptor of a counter in a class. It is in C++, because += is the hottest path.
struct counter_member {
    field_form::member const* member;
};

nb::object field_of(PyObject* instance) {
    static auto* const name = PyUnicode_InternFromString("_field");
    return nb::getattr(instance, name);
}

template <class T> T const& unwrapped(nb::handle h) {
    T const* found = nullptr;
    if (!nb::try_cast(h, found, false) || !found) throw nb::type_error("this object does not come from a node");
    return *found;
}

PyObject* get_counter(PyObject* self, PyObject* instance, PyObject*) {
    if (!instance || instance == Py_None) return Py_NewRef(self);
    try {
        auto const object = field_of(instance);
        return read_count(unwrapped<any_field>(object), unwrapped<counter_member>(self).member).release().ptr();
    } catch (...) { return raise_in_python(), nullptr; }
}

int set_counter(PyObject* self, PyObject* instance, PyObject* value) {
    try {
        auto const object = field_of(instance);
        auto const& f = unwrapped<any_field>(object);
        auto const* const member = unwrapped<counter_member>(self).member;
        value ? store_count(f, member, value) : f.change([&](dynamic_field const& d) { d[*member].erase(); });
        return 0;
    } catch (...) { return raise_in_python(), -1; }
}

void bind_types(nb::module_& m) {
    using declarations = std::vector<std::pair<std::string, std::string>>;
    bind_class<dynamic_type>(m, "Type").def("__init__",
                                            [](dynamic_type* self, std::string const& name, declarations const& fields,
                                               std::vector<dynamic_type> const& structs) {
                                                std::vector<field_declaration> all;
                                                for (auto const& [field, type] : fields) all.push_back({field, type});
                                                new (self) dynamic_type(name, all, structs);
                                            });
    static PyType_Slot const slots[] = {{Py_tp_descr_get, reinterpret_cast<void*>(get_counter)},
                                        {Py_tp_descr_set, reinterpret_cast<void*>(set_counter)},
                                        {}};
    nb::class_<counter_member>(m, "CounterMember", nb::is_final(), nb::type_slots(slots))
        .def("__init__", [](counter_member* self, dynamic_type const& type, std::string const& name) {
            new (self) counter_member{&type.form().at(name)};
        });
}

/// These bind a function of dynamic_field that takes numbers. They wrap its result if it is a field.
template <class R, class... A> auto reading(R (dynamic_field::*call)(A...) const) {
    return [call](any_field const& f, A... a) {
        return f.read([&](dynamic_field const& d) {
            if constexpr (std::same_as<R, dynamic_field>)
                return f.with((d.*call)(a...));
            else
                return (d.*call)(a...);
        });
    };
}
template <class... A> auto changing(void (dynamic_field::*call)(A...) const) {
    return [call](any_field const& f, A... a) { f.change([&](dynamic_field const& d) { (d.*call)(a...); }); };
}
/// The same for one that takes a value.
auto with_value(bool (dynamic_field::*call)(dynamic_value const&) const) {
    return [call](any_field const& f, nb::handle value) {
        auto const v = value_for(f, value);
        return f.change([&](dynamic_field const& d) { return (d.*call)(v); });
    };
}

void bind_collections(nb::class_<any_field>& c) {
    c.def("size", reading(&dynamic_field::size))
        .def("contains", with_value(&dynamic_field::contains), nb::arg().none())
        .def("insert", with_value(&dynamic_field::insert), nb::arg().none())
        .def("remove", with_value(&dynamic_field::remove), nb::arg().none())
        .def("values",
             [](any_field const& f) {
                 nb::list all;
                 for (auto const& v : f.read(std::mem_fn(&dynamic_field::values))) all.append(from_value(v));
                 return all;
             })
        .def(
            "at",
            [](any_field const& f, nb::handle key) {
                auto const v = value_for(f, key);
                return f.read([&](dynamic_field const& d) { return f.with(d.at(v)); });
            },
            nb::arg().none());
}

/// Negative positions count from the end. That must happen under the lock, because the list may change at any time.
std::size_t position_in(dynamic_field const& list, std::int64_t index) {
    auto const size = std::int64_t(list.size());
    if (index < -size || index >= size) throw std::out_of_range("list index out of range");
    return std::size_t(index < 0 ? index + size : index);
}

std::size_t place_in(std::size_t size, std::int64_t index) {
    auto const end = std::int64_t(size);
    return std::size_t(index < 0 ? std::max(index, -end) + end : std::min(index, end));
}

void bind_lists(nb::class_<any_field>& c) {
    c.def("value_at",
          [](any_field const& f, std::int64_t index) {
              return from_value(f.read([&](dynamic_field const& d) { return d.value_at(position_in(d, index)); }));
          })
        .def("pop",
             [](any_field const& f, std::int64_t index) {
                 return from_value(f.change([&](dynamic_field const& d) {
                     auto const at = position_in(d, index);
                     auto value = d.value_at(at);
                     return d.erase_at(at), value;
                 }));
             })
        .def("set_at",
             [](any_field const& f, std::int64_t index, nb::handle value) {
                 auto const v = value_for(f, value);
                 f.change([&](dynamic_field const& d) { d.set_at(position_in(d, index), v); });
             })
        .def("splice",
             [](any_field const& f, std::int64_t from, std::int64_t to, nb::tuple const& values) {
                 std::vector<dynamic_value> all;
                 for (auto const one : values) all.push_back(value_for(f, one));
                 f.change([&](dynamic_field const& d) {
                     auto const first = place_in(d.size(), from),
                                count = std::max(first, place_in(d.size(), to)) - first;
                     if (!all.empty()) d.insert_at(first + count, all); // first, because it may refuse a value
                     if (count) d.erase_at(first, count);
                 });
             })
        .def("erase_at",
             [](any_field const& f, std::int64_t index) {
                 f.change([&](dynamic_field const& d) { d.erase_at(position_in(d, index)); });
             })
        .def("field_at",
             [](any_field const& f, std::int64_t index) {
                 return f.read([&](dynamic_field const& d) { return f.with(d.field_at(position_in(d, index))); });
             })
        .def("fields",
             [](any_field const& f) {
                 return f.read([&](dynamic_field const& d) {
                     std::vector<any_field> all;
                     for (std::size_t at = 0; at < d.size(); ++at) all.push_back(f.with(d.field_at(at)));
                     return all;
                 });
             })
        .def("insert_field",
             [](any_field const& f, std::int64_t index) {
                 return f.change(
                     [&](dynamic_field const& d) { return f.with(d.insert_field(place_in(d.size(), index))); });
             })
        .def("move", [](any_field const& f, std::int64_t from, std::int64_t to) {
            f.change([&](dynamic_field const& d) { d.move(position_in(d, from), position_in(d, to)); });
        });
}

void bind_texts_and_expiries(nb::class_<any_field>& c) {
    auto const in_ms = [](double seconds) {
        return std::chrono::ceil<std::chrono::milliseconds>(from_seconds(std::min(seconds, 9e9)));
    };
    c.def("text",
          [](any_field const& f) { return f.read([](dynamic_field const& d) { return d.view<text>().str(); }); })
        .def("set_text", [](any_field const& f,
                            std::string const& now) { f.change([&](dynamic_field const& d) { d.as<text>() = now; }); })
        .def("edit_text",
             [](any_field const& f, std::int64_t index, std::size_t count, std::string const& inserted) {
                 f.change([&](dynamic_field const& d) {
                     auto& t = d.as<text>();
                     auto const at = place_in(t.size(), index);
                     t.replace(at, std::min(count, t.size() - at), inserted);
                 });
             })
        .def("deadline",
             [](any_field const& f) {
                 auto const ms = f.read([](dynamic_field const& d) { return d.view<expiry>().deadline_ms(); });
                 return ms == never_ms ? std::nullopt : std::optional(double(ms) / 1000);
             })
        .def("expire",
             [in_ms](any_field const& f, double seconds, bool only_later) {
                 auto const after = in_ms(seconds);
                 f.change(
                     [&](dynamic_field const& d) { only_later ? d.as<expiry>().keep(after) : d.as<expiry>()(after); });
             })
        .def("never", [](any_field const& f) { f.change([](dynamic_field const& d) { d.as<expiry>().never(); }); });
}

void bind_counters(nb::class_<any_field>& c) {
    c.def("count", [](any_field const& f) { return read_count(f, nullptr); })
        .def(
            "store_count", [](any_field const& f, nb::handle count) { store_count(f, nullptr, count); },
            nb::arg().none())
        .def("available",
             [](any_field const& f) {
                 return f.read([](dynamic_field const& d) { return d.view<bounded_counter>().available(); });
             })
        .def("deposit",
             [](any_field const& f, std::int64_t n) {
                 f.change([&](dynamic_field const& d) { d.as<bounded_counter>().deposit(n); });
             })
        .def("try_spend",
             [](any_field const& f, std::int64_t n) {
                 return f.change([&](dynamic_field const& d) { return d.as<bounded_counter>().try_spend(n); });
             })
        .def("spend", [](any_field const& f, std::int64_t n, double timeout) {
            auto const deadline = from_seconds(timeout);
            return operation(
                f, [&](dynamic_field const& d, auto done) { d.spend(n, deadline, std::move(done)); }, holding(f));
        });
}
} // namespace

void bind_fields(nb::module_& m) {
    bind_types(m);
    auto c = bind_class<any_field>(m, "Field");
    c.def("key", [](any_field const& f) { return f.read([](dynamic_field const& d) { return d.key(); }); })
        .def("identity", [](any_field const& f) { return f.read([](dynamic_field const& d) { return d.identity(); }); })
        .def("exists", reading(&dynamic_field::exists))
        .def("erase", changing(&dynamic_field::erase))
        .def("member",
             [](any_field const& f, std::string const& name) {
                 return f.read([&](dynamic_field const& d) { return f.with(d[name]); });
             })
        .def("get", [](any_field const& f) { return from_value(f.read(std::mem_fn(&dynamic_field::get))); })
        .def("set", with_value(&dynamic_field::set), nb::arg().none());
    bind_collections(c);
    bind_lists(c);
    bind_texts_and_expiries(c);
    bind_counters(c);
}

} // namespace dunlin::python
