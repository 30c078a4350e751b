# Every way to install and link dunlin, tried outside of this project: see tests/consumers/.
function(consumer_test name)
  dunlin_test(packaging link_${name} ${ARGN})
  set_tests_properties(link_${name} PROPERTIES TIMEOUT 3600 SKIP_RETURN_CODE 77 WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/tests/consumers)
endfunction()

function(link_test way)
  consumer_test(${way} bash link.sh ${way})
  set_tests_properties(link_${way} PROPERTIES ENVIRONMENT
    "CXX=${CMAKE_CXX_COMPILER};CMAKE_GENERATOR=${CMAKE_GENERATOR}")
endfunction()

link_test(requirements)
link_test(subproject) # only runs the configure step
link_test(preferred) # only runs the configure step
link_test(headers) # runs the configure step, and compiles the installed headers
link_test(installed) # this test and the next two compile the layers
link_test(size)
link_test(readme)
foreach(way wheel git without_options missing npm)
  consumer_test(${way} bash packages.sh ${way})
endforeach()
consumer_test(conan_rules bash conan.sh rules)
consumer_test(conan bash conan.sh create)
consumer_test(macos bash cross.sh aarch64-macos)
consumer_test(musl bash cross.sh ${CMAKE_HOST_SYSTEM_PROCESSOR}-linux-musl)
consumer_test(image python3 -B containers.py image)
consumer_test(compose python3 -B containers.py compose $<TARGET_FILE:dunlin>)
# These tests run alone, because each uses all cores.
set_tests_properties(link_installed link_size link_readme link_wheel link_git link_without_options link_image link_macos link_musl
  link_conan PROPERTIES RUN_SERIAL ON)
