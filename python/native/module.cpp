// Module: puts dunlin._native together, and turns errors into exceptions.
#include "bindings.hpp"
#include "values.hpp"
#include <dunlin/net/explain.hpp>

namespace dunlin::python {

namespace {
/// python/dunlin/_errors.py chooses the class.
void raise_error(boost::system::system_error const& e) {
    auto const message = e.code().message(), subject = subject_of(e);
    try {
        auto const error =
            nb::module_::import_("dunlin._errors").attr("error_for")(later_bytes(message)(), later_bytes(subject)());
        PyErr_SetObject(error.type().ptr(), error.ptr());
    } catch (nb::python_error& other) { other.restore(); }
}

void translate(std::exception_ptr const& thrown, void*) {
    try {
        std::rethrow_exception(thrown);
    } catch (boost::system::system_error const& e) { raise_error(e); }
}
} // namespace

void raise_in_python() noexcept {
    try {
        throw;
    } catch (nb::python_error& e) { e.restore(); } catch (nb::builtin_exception const& e) {
        PyErr_SetString(PyExc_TypeError, e.what());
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
    nb::set_leak_warnings(false); // daemon threads keep some objects until the end
    nb::register_exception_translator(translate);
    bind_class<mailbox>(m, "Mailbox").def(nb::init<>()).def("take", &mailbox::take).def("fileno", &mailbox::descriptor);
    bind_class<operation>(m, "Operation")
        .def("has_ended", &operation::has_ended)
        .def("result", &operation::result)
        .def("cancel", &operation::cancel);
    bind_class<request>(m, "Request").def("answer", &request::answer);
    bind_values(m);
    bind_fields(m);
    bind_spaces(m);
    bind_nodes(m);
}
