# The programs of `./run bench request`, `stack`, `cluster` and `decisions`, and a short run of each as a test. The tests ignore the timings.
# All sides must start, give the right answers and exit. A test is skipped if the servers that it compares with are not installed.
set(ahead dunlin_ahead) # these programs are built alone, so they do not use the precompiled headers of the tests
dunlin_program(stack_service benchmarks/stack/service.cpp)
target_link_libraries(stack_service PRIVATE dunlin_gateway)
dunlin_program(spaces_node benchmarks/cluster/spaces_node.cpp)
dunlin_program(decisions_node benchmarks/cluster/decisions_node.cpp)
dunlin_program(shards_node benchmarks/cluster/shards_node.cpp)
target_link_libraries(shards_node PRIVATE dunlin_gateway)
dunlin_program(floor_node benchmarks/cluster/floor_node.cpp)
target_link_libraries(floor_node PRIVATE ${sqlite})
dunlin_program(players benchmarks/python/players.cpp)
dunlin_program(request_dunlin benchmarks/request/on_dunlin.cpp)
dunlin_program(request_threads benchmarks/request/on_threads.cpp)
dunlin_program(request_sqlite benchmarks/request/on_sqlite.cpp)
target_link_libraries(request_sqlite PRIVATE ${sqlite})

# The rows in C++ of `./run bench wide`.
dunlin_program(wide benchmarks/wide/wide.cpp)
target_link_libraries(wide PRIVATE ${sqlite})

# Only these competitors need hiredis. Without it, the test of the stack compares the other two sides.
find_path(hiredis_INCLUDE_DIR hiredis/async.h)
find_library(hiredis_LIBRARY NAMES hiredis)
mark_as_advanced(hiredis_INCLUDE_DIR hiredis_LIBRARY)
set(redis_side)
if(hiredis_INCLUDE_DIR AND hiredis_LIBRARY)
  dunlin_program(stack_redis_service benchmarks/stack/redis_service.cpp)
  dunlin_program(request_redis benchmarks/request/on_redis.cpp)
  foreach(program stack_redis_service request_redis)
    target_include_directories(${program} SYSTEM PRIVATE ${hiredis_INCLUDE_DIR})
    target_link_libraries(${program} PRIVATE ${hiredis_LIBRARY})
  endforeach()
  dunlin_test(long_benchmarks bench_request /usr/bin/python3 -B ${PROJECT_SOURCE_DIR}/benchmarks/request/request.py --only cpp
    --programs $<TARGET_FILE_DIR:request_dunlin> --folder ${PROJECT_BINARY_DIR} --rounds 1 --scale 0.05 NEEDS request_threads request_sqlite request_redis)
  set_tests_properties(bench_request PROPERTIES SKIP_RETURN_CODE 2)
  set(redis_side --redis-service $<TARGET_FILE:stack_redis_service>)
endif()

# Only the client of etcd needs nghttp2.
find_path(nghttp2_INCLUDE_DIR nghttp2/nghttp2.h)
find_library(nghttp2_LIBRARY NAMES nghttp2)
mark_as_advanced(nghttp2_INCLUDE_DIR nghttp2_LIBRARY)
if(nghttp2_INCLUDE_DIR AND nghttp2_LIBRARY)
  dunlin_program(etcd_client benchmarks/cluster/etcd_client.cpp)
  target_include_directories(etcd_client SYSTEM PRIVATE ${nghttp2_INCLUDE_DIR})
  target_link_libraries(etcd_client PRIVATE ${nghttp2_LIBRARY})
  set(etcd_side NEEDS etcd_client)
endif()
set(ahead tests_ahead)

dunlin_test(long_benchmarks bench_stack /usr/bin/python3 -B ${PROJECT_SOURCE_DIR}/benchmarks/stack/bench.py
  $<TARGET_FILE:stack_service> ${redis_side} --seconds 1 --rounds 1)
dunlin_test(long_benchmarks bench_cluster /usr/bin/python3 -B ${PROJECT_SOURCE_DIR}/benchmarks/cluster/cluster.py writes shards floor rankings idle spaces
  --shards-node $<TARGET_FILE:shards_node> --floor-node $<TARGET_FILE:floor_node> --holders 6
  --service $<TARGET_FILE:stack_service> --spaces-node $<TARGET_FILE:spaces_node> --folder ${PROJECT_BINARY_DIR}
  --rows 3:200,3:max --seconds 1 --rounds 1 --nodes 5 --spaces 20 --wait 1 --window 1)
set(short_decisions /usr/bin/python3 -B ${PROJECT_SOURCE_DIR}/benchmarks/cluster/decisions.py --folder ${PROJECT_BINARY_DIR}
  --programs $<TARGET_FILE_DIR:decisions_node> --rounds 1 --callers 10 --names 30 --window 1 --jobs 30)
dunlin_test(long_benchmarks bench_claims ${short_decisions} claims ${etcd_side})
dunlin_test(long_benchmarks bench_failover ${short_decisions} failover ${etcd_side})
dunlin_test(long_benchmarks bench_owners_and_jobs ${short_decisions} takeover idle jobs)
set_tests_properties(bench_stack bench_cluster bench_claims bench_failover bench_owners_and_jobs PROPERTIES RUN_SERIAL ON SKIP_RETURN_CODE 2)
