# The example of docs/guides/sharding.md, and its test with a cluster that grows and shrinks.
dunlin_program(fleet examples/fleet/fleet.cpp)
target_link_libraries(fleet PRIVATE dunlin_gateway)
add_dependencies(extended fleet)

dunlin_test(long_processes fleet_grows_and_shrinks python3 -B ${PROJECT_SOURCE_DIR}/tests/soak/fleet_test.py $<TARGET_FILE:fleet>
  $<TARGET_FILE:dunlin>)
set_tests_properties(fleet_grows_and_shrinks PROPERTIES RUN_SERIAL ON) # it depends on timing
