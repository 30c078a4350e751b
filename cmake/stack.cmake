# The service of `./run bench stack`, and a short run of that comparison as a test. The test ignores the timings. Both services
# must start, give the same answers and exit. The test is skipped if the servers of the other stack are not installed.
set(ahead dunlin_ahead) # the service is built alone, so it does not use the precompiled headers of the tests
dunlin_program(stack_service benchmarks/stack/service.cpp)
set(ahead tests_ahead)
target_link_libraries(stack_service PRIVATE dunlin_gateway)
dunlin_test(long bench_stack /usr/bin/python3 -B ${PROJECT_SOURCE_DIR}/benchmarks/stack/bench.py
  $<TARGET_FILE:stack_service> --seconds 1 --rounds 1)
set_tests_properties(bench_stack PROPERTIES RUN_SERIAL ON SKIP_RETURN_CODE 2)
add_dependencies(long stack_service)
