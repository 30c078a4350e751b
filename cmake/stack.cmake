# The programs of `./run bench stack` and `./run bench cluster`, and a short run of each as a test. The tests ignore the timings.
# All sides must start, give the right answers and exit. A test is skipped if the servers that it compares with are not installed.
set(ahead dunlin_ahead) # these programs are built alone, so they do not use the precompiled headers of the tests
dunlin_program(stack_service benchmarks/stack/service.cpp)
target_link_libraries(stack_service PRIVATE dunlin_gateway)
dunlin_program(spaces_node benchmarks/cluster/spaces_node.cpp)
add_dependencies(long stack_service spaces_node)

# Only this competitor needs hiredis. Without it, the test compares the other two sides.
find_path(hiredis_INCLUDE_DIR hiredis/async.h)
find_library(hiredis_LIBRARY NAMES hiredis)
mark_as_advanced(hiredis_INCLUDE_DIR hiredis_LIBRARY)
set(redis_side)
if(hiredis_INCLUDE_DIR AND hiredis_LIBRARY)
  dunlin_program(stack_redis_service benchmarks/stack/redis_service.cpp)
  target_include_directories(stack_redis_service SYSTEM PRIVATE ${hiredis_INCLUDE_DIR})
  target_link_libraries(stack_redis_service PRIVATE ${hiredis_LIBRARY})
  add_dependencies(long stack_redis_service)
  set(redis_side --redis-service $<TARGET_FILE:stack_redis_service>)
endif()
set(ahead tests_ahead)

dunlin_test(long bench_stack /usr/bin/python3 -B ${PROJECT_SOURCE_DIR}/benchmarks/stack/bench.py
  $<TARGET_FILE:stack_service> ${redis_side} --seconds 1 --rounds 1)
dunlin_test(long bench_cluster /usr/bin/python3 -B ${PROJECT_SOURCE_DIR}/benchmarks/cluster/cluster.py writes idle spaces
  --service $<TARGET_FILE:stack_service> --spaces-node $<TARGET_FILE:spaces_node> --folder ${PROJECT_BINARY_DIR}
  --rows 3:200,3:max --seconds 1 --rounds 1 --nodes 5 --spaces 20 --wait 1 --window 1)
set_tests_properties(bench_stack bench_cluster PROPERTIES RUN_SERIAL ON SKIP_RETURN_CODE 2)
