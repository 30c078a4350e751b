# Every way to link dunlin, tried in projects outside of this one: see tests/consumers/link.sh.
function(link_test way)
  add_test(NAME link_${way} COMMAND bash ${PROJECT_SOURCE_DIR}/tests/consumers/link.sh ${way})
  set_tests_properties(link_${way} PROPERTIES TIMEOUT 1800 ENVIRONMENT
    "CXX=${CMAKE_CXX_COMPILER};CMAKE_GENERATOR=${CMAKE_GENERATOR};CMAKE_CXX_COMPILER_LAUNCHER=${CMAKE_CXX_COMPILER_LAUNCHER}")
endfunction()

link_test(subproject) # only runs the configure step
link_test(headers) # runs the configure step, and compiles the installed headers
link_test(installed) # this test and the next one compile the layers
link_test(readme)
# These tests run alone, because each uses all cores, and because ./run reports the time of link_readme.
set_tests_properties(link_installed link_readme PROPERTIES RUN_SERIAL ON)
