// Inspector: answers the requests of an inspector that is mounted in a Python application. It opens no port, and checks
// no rights: python/dunlin/_inspector.py decides which requests come here.
#pragma once
#include "bindings.hpp"

namespace dunlin::python {

/// Binds nothing if the module is built without the gateway.
void bind_inspector(nb::module_& m);

} // namespace dunlin::python
