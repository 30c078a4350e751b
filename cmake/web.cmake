# The tests of the JavaScript client: those in js/test need only Node.js, and those in tests/web use real nodes.
dunlin_program(js_service tests/web/service.cpp)
target_link_libraries(js_service PRIVATE dunlin_gateway)
set_target_properties(js_service PROPERTIES EXCLUDE_FROM_ALL ON)

# dunlin_web_test(LABEL NAME NEEDS FILES...): see tests/web/run.sh.
function(dunlin_web_test label name needs)
  dunlin_test(${label} ${name} bash ${PROJECT_SOURCE_DIR}/tests/web/run.sh $<TARGET_FILE:js_service> ${needs} ${ARGN})
  set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77)
endfunction()

dunlin_files(tests js/test/*_test.js)
dunlin_web_test(quick js_with_fakes node ${tests})
dunlin_web_test(quick js_with_nodes npm tests/web/nodes_test.mjs)
dunlin_web_test(extended js_package npm tests/web/package_test.mjs)
dunlin_web_test(long_suites js_in_chromium chromium tests/web/browser_test.mjs)
dunlin_web_test(long_suites js_behind_nginx chromium,nginx tests/web/nginx_test.mjs)
set_tests_properties(js_in_chromium js_behind_nginx PROPERTIES RUN_SERIAL ON) # they depend on timing
