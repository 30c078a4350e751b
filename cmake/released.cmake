# Tests that the stored data of all releases opens with the current library (tests/released):
#
#   tests/released/NAME/node.cpp       released/NAME/node: declares the structs of that data, and is built as users build
#   tests/released/released_test.cpp   released_tests: runs these nodes, and the scripts beside them, on copies of the data
dunlin_files(nodes tests/released/*/node.cpp)
dunlin_test_program(extended released_tests tests/released/released_test.cpp)

foreach(file ${nodes})
  get_filename_component(release ${file} DIRECTORY)
  get_filename_component(release ${release} NAME)
  set(program released_${release}_node)
  if(DUNLIN_TEST_OBJECTS)
    dunlin_relinked_program(${program})
  else()
    # This does not use dunlin_program, because users have neither our warning flags nor our precompiled headers.
    add_executable(${program} EXCLUDE_FROM_ALL ${file} $<$<TARGET_EXISTS:dunlin_ahead>:$<TARGET_OBJECTS:dunlin_ahead>>)
    target_link_libraries(${program} PRIVATE ${simulator})
    file(GENERATE OUTPUT ${program}.objects CONTENT "$<TARGET_OBJECTS:${program}>")
  endif()
  if(NOT CMAKE_CXX_FLAGS_DEBUG MATCHES sanitize) # compiling them takes much longer than running them
    target_compile_options(${program} PRIVATE -O0)
  endif()
  set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/released/${release} OUTPUT_NAME node)
  add_dependencies(released_tests ${program})
endforeach()
add_dependencies(released_tests dunlin)
