# Tests the programs and files of earlier releases with the current library (tests/released):
#
#   tests/released/NAME/*.cpp          released/NAME/*: programs as users of that release wrote and built them
#   tests/released/released_test.cpp   released_tests: these programs still run, and files of that release still open
#   tests/released/upgrade_test.cpp    upgrade_tests: old nodes of each release, built from git history, run with current nodes
dunlin_files(programs tests/released/*/*.cpp)
dunlin_test_program(extended released_tests tests/released/released_test.cpp)
dunlin_gtest_program(upgrade_tests tests/released/upgrade_test.cpp)
dunlin_list_test(program upgrade_tests tests/released/upgrade_test.cpp)

# Building an old release takes minutes. So CI mixes only the last one into a cluster, and the long tests mix the others.
set(numbered ${programs})
list(FILTER numbered INCLUDE REGEX "/[0-9]+\\.[0-9]+/node\\.cpp$")
list(SORT numbered COMPARE NATURAL)
list(GET numbered -1 node_of_last_release)

# The upgrades of a release are divided into parts that run side by side, also while the next release is compiled.
function(dunlin_upgrades label release)
  string(MAKE_C_IDENTIFIER release_${release} name)
  foreach(part RANGE 3)
    dunlin_test(${label} upgrades_${release}_${part} upgrade_tests --gtest_filter=formats.*:*/${name})
    set_tests_properties(upgrades_${release}_${part} PROPERTIES SKIP_REGULAR_EXPRESSION "\\[  SKIPPED \\]"
      ENVIRONMENT "GTEST_TOTAL_SHARDS=4;GTEST_SHARD_INDEX=${part}")
  endforeach()
endfunction()

foreach(file ${programs})
  get_filename_component(name ${file} NAME_WE)
  get_filename_component(release ${file} DIRECTORY)
  get_filename_component(release ${release} NAME)
  set(program released_${release}_${name})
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
  file(STRINGS ${file} uses_gateway REGEX "^#include <dunlin/lib/gateway/")
  if(uses_gateway)
    target_link_libraries(${program} PRIVATE dunlin_gateway)
  endif()
  set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/released/${release} OUTPUT_NAME ${name})
  add_dependencies(released_tests ${program})
  if(name STREQUAL node)
    add_dependencies(upgrade_tests ${program})
    if(file STREQUAL node_of_last_release)
      dunlin_upgrades(upgrades ${release})
    else()
      dunlin_upgrades(long_old_releases ${release})
    endif()
  endif()
endforeach()
add_dependencies(released_tests dunlin)
add_dependencies(upgrade_tests dunlin)
