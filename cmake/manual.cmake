# The site builds without a warning, and the commands of the C++ tutorial work. cmake/snippets.cmake has the C++ blocks.
dunlin_test(long_suites site bash ${PROJECT_SOURCE_DIR}/run docs)

set(tutorial ${PROJECT_SOURCE_DIR}/docs/tutorials/cpp.md)
file(READ ${tutorial} page)
string(REGEX MATCH "<!-- fragment: stopped -->\n```cpp\n([^`]*)```" block "${page}")
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/tutorial_service.cpp CONTENT "${CMAKE_MATCH_1}" @ONLY)
dunlin_program(tutorial_service ${PROJECT_BINARY_DIR}/tutorial_service.cpp)
set_target_properties(tutorial_service PROPERTIES EXCLUDE_FROM_ALL ON)
dunlin_test(quick tutorial bash ${PROJECT_SOURCE_DIR}/tests/tutorial.sh $<TARGET_FILE:tutorial_service> $<TARGET_FILE:dunlin> ${tutorial})
set_tests_properties(tutorial PROPERTIES TIMEOUT 300)
