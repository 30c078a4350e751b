# Programs with a mistake: the compiler names the cure in its first lines. Nothing is built.
add_test(NAME compile_errors COMMAND ${PROJECT_SOURCE_DIR}/tests/crdt/compile_errors/check.sh ${CMAKE_CXX_COMPILER}
  "-I$<JOIN:$<TARGET_PROPERTY:dunlin_lib,INTERFACE_INCLUDE_DIRECTORIES>,;-I>" COMMAND_EXPAND_LISTS)
set_tests_properties(compile_errors PROPERTIES LABELS extended)
dunlin_list_test(command compile_errors extended)
