// A test program has the structs of all its tests, and their nodes stand for programs that lack some of these.
// tests/sim/rules/undeclared_test.cpp shows the structs again.
#include <dunlin/crdt/type/program_structs.hpp>

[[maybe_unused]] static bool const has_hidden_structs = (dunlin::hide_program_structs(), true);
