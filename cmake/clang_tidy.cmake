# clang-tidy checks all sources. Each call below defines a test, in which clang reads the files as one unit (tests/clang_tidy.sh).
# Fewer tests would need less CPU time in total, but could not be spread evenly over two cores.
function(dunlin_clang_tidy name)
  file(GLOB_RECURSE files CONFIGURE_DEPENDS ${ARGN})
  if(NOT TARGET stack_redis_service) # hiredis is not installed
    list(FILTER files EXCLUDE REGEX "/redis_service\\.cpp$")
  endif()
  if(NOT TARGET httplib_service)
    list(FILTER files EXCLUDE REGEX "/httplib_service\\.cpp$")
  endif()
  if(NOT TARGET etcd_client) # nghttp2 is not installed
    list(FILTER files EXCLUDE REGEX "/etcd_client\\.cpp$")
  endif()
  dunlin_test(long_tidy clang_tidy_${name} bash ${PROJECT_SOURCE_DIR}/tests/clang_tidy.sh ${dunlin_include} ${files})
endfunction()
dunlin_clang_tidy(crdt_net crdt/*.cpp net/*.cpp)
dunlin_clang_tidy(lib_to_m lib/[a-m]*.cpp)
dunlin_clang_tidy(lib_from_n lib/[n-z]*.cpp)
dunlin_clang_tidy(programs cli/*.cpp examples/*.cpp benchmarks/*.cpp tests/histories/*.cpp)
dunlin_clang_tidy(tests_crdt tests/crdt/*_test.cpp)
dunlin_clang_tidy(tests_net tests/net/*.cpp)
dunlin_clang_tidy(tests_lib tests/lib/*.cpp)
dunlin_clang_tidy(tests_sim tests/sim/*.cpp)
dunlin_clang_tidy(other_tests tests/tidy*_test.cpp tests/released/*_test.cpp
  tests/cli/*.cpp tests/conformance/*.cpp tests/crash/*.cpp tests/fuzz/*.cpp)
