// Module: puts dunlin._native together, and turns errors into exceptions.
#include "bindings.hpp"
#include "codec.hpp"
#include "inspector.hpp"
#include "last_stop.hpp"
#include "values.hpp"
#include <dunlin/net/explain.hpp>
#include <dunlin/net/system/platform.hpp>

namespace dunlin::python {

namespace {
/// python/dunlin/_errors.py chooses the class.
void raise_error(boost::system::system_error const& e) {
    auto const message = code_of(e).message(), subject = subject_of(e);
    without_unwinding([&] {
        auto* const errors = PyImport_ImportModule("dunlin._errors");
        if (!errors) return;
        auto* const make = PyObject_GetAttrString(errors, "error_for");
        auto* const first = PyBytes_FromStringAndSize(message.data(), std::ssize(message));
        auto* const second = PyBytes_FromStringAndSize(subject.data(), std::ssize(subject));
        auto* const error =
            make && first && second ? PyObject_CallFunctionObjArgs(make, first, second, nullptr) : nullptr;
        if (error) PyErr_SetObject(PyExceptionInstance_Class(error), error);
        for (auto* const owned : {errors, make, first, second, error}) Py_XDECREF(owned);
    });
}

/// What is caught but is no C++ exception is the unwinding of a daemon thread: see without_unwinding().
void sleep_if_unwound(std::exception_ptr const& thrown) {
    if (!thrown) sleep_for_ever();
}

void translate(std::exception_ptr const& thrown, void*) {
    sleep_if_unwound(thrown);
    try {
        std::rethrow_exception(thrown);
    } catch (boost::system::system_error const& e) { raise_error(e); }
}
} // namespace

void raise_in_python() noexcept {
    sleep_if_unwound(std::current_exception());
    try {
        throw;
    } catch (nb::python_error& e) { e.restore(); } catch (nb::builtin_exception const& e) {
        PyErr_SetString(e.type() == nb::exception_type::value_error ? PyExc_ValueError : PyExc_TypeError, e.what());
    } catch (boost::system::system_error const& e) { raise_error(e); } catch (std::exception const& e) {
        PyErr_SetString(PyExc_RuntimeError, e.what());
    }
}

} // namespace dunlin::python

NB_MODULE(_native, m) {
    using namespace dunlin::python;
    // A class can be bound only once, so a module that is imported again shares all with the first.
    static nb::handle first;
    if (first) return void(nb::borrow<nb::dict>(m.attr("__dict__")).update(first));
    first = nb::object(m.attr("__dict__")).release();
    engine::prepare();
    prepare_last_stop();
    nb::set_leak_warnings(false); // daemon threads keep some objects until the end
    nb::register_exception_translator(translate);
    bind_class<mailbox>(m, "Mailbox")
        .def(nb::init<>())
        .def("take", &mailbox::take)
        .def("wake", [](mailbox const& box) { box.put(later()); })
        .def("fileno", &mailbox::descriptor);
    bind_class<operation>(m, "Operation")
        .def("has_ended", &operation::has_ended)
        .def("is_done", &operation::is_done)
        .def("result", &operation::result)
        .def("cancel", &operation::cancel);
    bind_class<request>(m, "Request").def("answer", &request::answer);
    m.def("refuse_other_tasks", [] { engine::current().refuse_other_tasks(); });
    m.def("process_start", &dunlin::platform::process_start);
    m.def("machine_id", &dunlin::platform::machine_id);
    m.attr("IN_ARCHIVE") = dunlin::receipt::in_archive;
    m.attr("SECOND_MACHINE") = dunlin::receipt::second_machine;
    bind_sigterm(m);
    bind_values(m);
    bind_codec(m);
    bind_fields(m);
    bind_table(m);
    bind_trees(m);
    bind_spaces(m);
    bind_rules(m);
    bind_classes(m);
    bind_nodes(m);
    bind_transactions(m);
    bind_siblings(m);
    bind_marks(m);
    bind_inspector(m);
}
