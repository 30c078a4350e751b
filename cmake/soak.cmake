# The services of `./run soak`, a short soak, and the tests of its checkers: see tests/soak/README.md.
set(ahead dunlin_ahead) # the service is built alone, so it does not use the precompiled headers of the tests
set(linked dunlin_lib)
dunlin_program(soak_service tests/soak/service.cpp)
dunlin_program(routine_service tests/soak/routine_service.cpp)
set(ahead tests_ahead)
set(linked ${simulator})
target_link_libraries(soak_service PRIVATE dunlin_gateway ${CMAKE_DL_LIBS})
target_link_libraries(routine_service PRIVATE dunlin_gateway)
set_target_properties(soak_service routine_service PROPERTIES EXCLUDE_FROM_ALL ON)

dunlin_test(long_processes soak_checker python3 -B ${PROJECT_SOURCE_DIR}/tests/soak/checker_test.py)
dunlin_test(long_processes soak_decision_checker python3 -B ${PROJECT_SOURCE_DIR}/tests/soak/decision_checker_test.py)
dunlin_test(long_processes soak_routine_checker python3 -B ${PROJECT_SOURCE_DIR}/tests/soak/routine_checker_test.py)
dunlin_test(long_processes soak python3 -B ${PROJECT_SOURCE_DIR}/tests/soak/soak.py $<TARGET_FILE:soak_service> $<TARGET_FILE:dunlin>
  --seconds 20 --seed 3)
set_tests_properties(soak PROPERTIES RUN_SERIAL ON)
