# The targets that use dunlin::gateway: its tests, an example and two fuzz targets. Other files link it to further programs.
dunlin_files(tests tests/gateway/*_test.cpp)
dunlin_test_program(quick gateway_tests ${tests})
foreach(program gateway_tests gateway fuzz_edit fuzz_request)
  target_link_libraries(${program} PRIVATE dunlin_gateway)
endforeach()
target_link_libraries(gateway_tests PRIVATE OpenSSL::SSL) # for a client, and for certificates
dunlin_test(extended gateway_page bash ${PROJECT_SOURCE_DIR}/tests/gateway/page.sh $<TARGET_FILE:gateway>
  ${PROJECT_SOURCE_DIR}/docs/reference/gateway.md)
dunlin_test(long_suites gateway_schemathesis bash ${PROJECT_SOURCE_DIR}/tests/gateway/schemathesis.sh $<TARGET_FILE:gateway>)
set_tests_properties(gateway_schemathesis PROPERTIES SKIP_RETURN_CODE 77)

# A second build of the gateway, with a point at every co_await. The program has all gateway sources, so it does not link
# dunlin_gateway.
dunlin_files(tests tests/gateway/points/*.cpp)
dunlin_test_program(long_points gateway_points_tests ${tests} ${PROJECT_BINARY_DIR}/inspector_files.cpp)
file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${layers} ${layers}/lib/gateway/*.cpp)
dunlin_points(gateway_points_tests ${PROJECT_BINARY_DIR}/gateway_points ${sources})
dunlin_batches(gateway_points_tests "a_to_o=lib/gateway/[a-o]")
target_link_libraries(gateway_points_tests PRIVATE OpenSSL::SSL)
add_dependencies(gateway_points_tests inspector_files)
