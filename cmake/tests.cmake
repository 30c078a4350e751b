# Tests, benchmarks, examples and snippets. The path of a file decides which program it belongs to:
#
#   tests/{crdt,net,lib,sim}/*_test.cpp          crdt_tests, net_tests, lib_tests, sim_tests
#   tests/cli/*_test.cpp                         cli_tests
#   tests/tidy*_test.cpp                         tidy_tests
#   tests/sim/*_main.cpp                         dunlin_sim
#   tests/crash/*.cpp                            dunlin_crash; tests/crash/faults.cpp: the library it preloads
#   tests/points/*_test.cpp                      points_tests, with sources of net/ that were instrumented
#   tests/histories/*_main.cpp                   histories
#   tests/conformance/*.cpp                      conformance
#   tests/fuzz/*_fuzz.cpp                        fuzz_NAME, with tests/fuzz/driver.cpp or, in the preset fuzz, libfuzzer.cpp
#   benchmarks/{crdt,net,lib}/*_bench.cpp        crdt_bench, net_bench, lib_bench
#   examples/demo*.cpp                           demo
#   examples/*_test.cpp, examples/NAME.cpp       examples_tests, NAME
#   examples/shop/, tests/shop/                  shop: see cmake/shop.cmake
#   examples/fleet/                              fleet: see cmake/fleet.cmake
#   README.md, docs/*.md                         snippets/NAME; the site and tutorial_service: see cmake/manual.cmake
#   tests/released/                              released_tests: see cmake/released.cmake
#   tests/gateway/                               gateway_tests: see cmake/gateway.cmake
#   tests/web/, js/test/                         js_service, and tests in Node.js: see cmake/web.cmake
#   tests/python/                                python_peer: see cmake/python.cmake
#   tests/soak/                                  soak_service: see cmake/soak.cmake
#   benchmarks/{request,stack,cluster}/          stack_service, decisions_node and others: see cmake/stack.cmake
#   benchmarks/peers/                            nothing: `./run bench peers` starts it with Node.js
#
# Any other source file in these folders is linked into each program of its folder. The tests of the first line may also be
# in subfolders, by subject.
#
# CTest runs the tests. The label of a test decides when it runs (see CMakePresets.json and ./run):
#   quick      in the quick build, before each commit
#   extended   in the quick build, in .ci/run: what takes much longer to compile than to run, like the programs of the manual
#   long_PART  in the quick build, as that part of the long tests (tests/run.sh): suites named heavy_*, and slow programs
#   packaging  installations, which make their own builds
#   sanitized  only under ASan: tests that look for invalid memory accesses
# Each label has a target of the same name, which builds its tests. The GoogleTest programs of quick, extended and long_points
# also run under ASan; the target `test_programs` builds them. Examples and snippets do not, because the test programs call the same functions.
enable_testing()
include(GoogleTest)
find_package(GTest REQUIRED)
find_package(benchmark REQUIRED)
foreach(label quick extended packaging sanitized test_programs
    long_simulator long_suites long_points long_processes long_benchmarks long_tidy long_includes)
  add_custom_target(${label})
endforeach()

if(NOT CMAKE_CXX_FLAGS_DEBUG MATCHES sanitize)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS tests/slow.txt)
  file(STRINGS tests/slow.txt slow_tests REGEX "^[a-z]")
  list(JOIN slow_tests : slow_tests)
endif()

function(dunlin_files out)
  file(GLOB found CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${ARGN})
  set(${out} ${found} PARENT_SCOPE)
endfunction()

# Adds a line to tests.txt: see cmake/chosen.cmake.
function(dunlin_list_test)
  list(JOIN ARGN " " line)
  set_property(GLOBAL APPEND_STRING PROPERTY dunlin_tests "${line}\n")
endfunction()

# dunlin_test(LABEL NAME PROGRAM ARGUMENTS... [NEEDS TARGETS...]): one test that passes if the program ends with status 0.
# It needs these targets, and those whose files the command names.
function(dunlin_test label name program)
  cmake_parse_arguments(test "" "" NEEDS ${ARGN})
  add_test(NAME ${name} COMMAND ${program} ${test_UNPARSED_ARGUMENTS})
  set_tests_properties(${name} PROPERTIES LABELS ${label})
  string(REGEX MATCHALL "TARGET_FILE[A-Z_]*:[^>]+" needs "${ARGN}")
  list(TRANSFORM needs REPLACE ".+:" "")
  list(APPEND needs ${test_NEEDS})
  string(REPLACE "${PROJECT_SOURCE_DIR}/" "" files "${ARGN}")
  if(TARGET ${program})
    list(APPEND needs ${program})
    get_target_property(files ${program} SOURCES)
  endif()
  list(FILTER files INCLUDE REGEX "^(tests|js|examples|benchmarks)/")
  if(label MATCHES "^long_(tidy|includes)$") # these only read the files of other tests
    set(files)
  endif()
  if(needs)
    add_dependencies(${label} ${needs})
  endif()
  dunlin_list_test(command ${name} ${label} ${needs} ${files})
endfunction()

# dunlin_prints(LABEL NAME EXPECTED TARGET): like dunlin_test, but the output must also match the file EXPECTED, if it exists.
function(dunlin_prints label name expected target)
  dunlin_test(${label} ${name} bash ${PROJECT_SOURCE_DIR}/tests/prints.sh ${expected} $<TARGET_FILE:${target}>)
endfunction()

# The batches of the test programs, with up to about 40 files each. The files in `alone` would affect the others.
set(batched_programs crdt_tests net_tests lib_tests sim_tests examples_tests gateway_tests)
set(crdt_tests_batches "alone=/(print|struct)_test" "a_to_l=tests/crdt/[a-l]")
set(lib_tests_batches "a_to_i=tests/lib/[a-i]" "j_to_r=tests/lib/[j-r]")
set(sim_tests_batches "archive=tests/sim/archive/" "machines=tests/sim/machines/" "a_to_e=tests/sim/[a-e]" "f_to_o=tests/sim/[f-o]" "p_to_se=tests/sim/([p-r]|s[a-e])")

add_library(source_dir OBJECT EXCLUDE_FROM_ALL tests/source_dir.cpp)
target_compile_definitions(source_dir PRIVATE DUNLIN_SOURCE_DIR="${PROJECT_SOURCE_DIR}" DUNLIN_BUILD_DIR="${PROJECT_BINARY_DIR}")

add_library(many_programs OBJECT EXCLUDE_FROM_ALL tests/many_programs.cpp)
target_link_libraries(many_programs PRIVATE dunlin_crdt dunlin_warnings)

function(dunlin_gtest_program name)
  dunlin_program(${name} ${ARGN} $<TARGET_OBJECTS:source_dir> $<TARGET_OBJECTS:many_programs>)
  target_link_libraries(${name} PRIVATE ${sqlite} sodium::sodium GTest::gtest_main)
  set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
endfunction()

# Compiling these tests takes most of the time of a second build. With DUNLIN_TEST_OBJECTS, their object files are taken from the
# build in that folder. Only dunlin itself is then compiled with the flags of this build.
set(DUNLIN_TEST_OBJECTS "" CACHE PATH "A build of the preset quick, whose objects of the large test programs are used")
set(large_programs net_tests lib_tests sim_tests examples_tests gateway_tests)
function(dunlin_relinked_program name)
  file(READ ${DUNLIN_TEST_OBJECTS}/${name}.objects objects)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${DUNLIN_TEST_OBJECTS}/${name}.objects)
  # The objects of dunlin come first, because the linker keeps the first copy of an inline function.
  set(own dunlin_crdt dunlin_net dunlin_lib ${simulator})
  if(name STREQUAL gateway_tests)
    list(APPEND own dunlin_gateway)
  endif()
  list(REMOVE_DUPLICATES own)
  list(TRANSFORM own REPLACE ".+" "$<TARGET_OBJECTS:\\0>")
  dunlin_gtest_program(${name} ${own})
  set_source_files_properties(${objects} PROPERTIES EXTERNAL_OBJECT ON)
  target_sources(${name} PRIVATE ${objects})
endfunction()

# dunlin_test_program(LABEL NAME SOURCES...): defines a GoogleTest program, and registers each of its tests with CTest.
function(dunlin_test_program label name)
  if(DUNLIN_TEST_OBJECTS AND name IN_LIST large_programs)
    dunlin_relinked_program(${name})
  else()
    dunlin_gtest_program(${name} ${ARGN})
    if(name IN_LIST batched_programs)
      dunlin_batches(${name} TESTS ${${name}_batches})
    endif()
    set(parts ${ARGN})
    list(FILTER parts INCLUDE REGEX "TARGET_OBJECTS")
    file(GENERATE OUTPUT ${name}.objects CONTENT "$<TARGET_OBJECTS:${name}>;${parts}")
  endif()
  gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST TEST_PREFIX ${name}/ TEST_FILTER "-heavy_*:*/heavy_*:${slow_tests}" PROPERTIES LABELS ${label})
  if(slow_tests AND name MATCHES "^(crdt|lib|sim)_tests$")
    gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST TEST_PREFIX ${name}/ TEST_FILTER "${slow_tests}" PROPERTIES LABELS long_suites)
    add_dependencies(long_suites ${name})
  endif()
  add_dependencies(${label} ${name})
  add_dependencies(test_programs ${name})
  set(tests ${ARGN})
  list(FILTER tests INCLUDE REGEX "_test\\.cpp$")
  set_target_properties(${name} PROPERTIES dunlin_tests "${tests}")
  if(name IN_LIST batched_programs)
    dunlin_list_test(batched ${name} ${tests})
  else()
    dunlin_list_test(program ${name} ${tests})
  endif()

  set(part long_suites)
  if(name STREQUAL sim_tests)
    set(part long_simulator)
  endif()
  foreach(file ${tests})
    file(STRINGS ${file} heavy REGEX "^(TEST|TYPED_TEST|INSTANTIATE_)[A-Z_]*\\(heavy_" LIMIT_COUNT 1)
    if(heavy)
      gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST TEST_PREFIX ${name}/ TEST_FILTER "heavy_*:*/heavy_*" PROPERTIES LABELS ${part})
      add_dependencies(${part} ${name})
      break()
    endif()
  endforeach()
endfunction()

set(linked ${simulator})

# Nearly every test also includes these headers of dunlin, so they are precompiled too.
if(TARGET dunlin_ahead)
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/tests_ahead.cpp CONTENT "")
  add_library(tests_ahead OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/tests_ahead.cpp)
  target_compile_definitions(tests_ahead PRIVATE GTEST_HAS_PTHREAD=1)
  target_link_libraries(tests_ahead PRIVATE ${linked} dunlin_warnings)
  target_precompile_headers(tests_ahead PRIVATE <boost/asio/co_spawn.hpp> <boost/asio/use_awaitable.hpp> <boost/json.hpp>
    <dunlin/dunlin.hpp> <dunlin/lib/sim/cluster.hpp> <gtest/gtest.h>)
  set(ahead tests_ahead)
endif()

# The files of a folder that are neither tests nor main programs are compiled once, and shared by its programs.
foreach(folder crdt net lib sim)
  dunlin_files(tests tests/${folder}/*_test.cpp tests/${folder}/*/*_test.cpp)
  dunlin_files(parts tests/${folder}/*.cpp)
  list(FILTER parts EXCLUDE REGEX "_(test|main)\\.cpp$")
  if(parts)
    add_library(${folder}_parts OBJECT EXCLUDE_FROM_ALL ${parts})
    target_link_libraries(${folder}_parts PRIVATE ${linked} dunlin_warnings ${sqlite} sodium::sodium)
    dunlin_ahead(${folder}_parts)
    dunlin_batches(${folder}_parts)
    set(parts $<TARGET_OBJECTS:${folder}_parts>)
  endif()
  dunlin_test_program(quick ${folder}_tests ${tests} ${parts})
endforeach()

dunlin_files(tests tests/cli/*_test.cpp)
dunlin_test_program(quick cli_tests ${tests} $<TARGET_OBJECTS:dunlin_table>)
target_link_libraries(cli_tests PRIVATE absl::time)

# tidy_tests reads the whole tree once for all of its tests, so CTest runs it as a single test.
dunlin_gtest_program(tidy_tests tests/tidy_test.cpp tests/tidy_rules_test.cpp)
dunlin_test(quick tidy tidy_tests)
set_tests_properties(tidy PROPERTIES COST 1000) # it takes longest, so it starts first
dunlin_test(extended working_loop python3 -B ${PROJECT_SOURCE_DIR}/tests/loop/loop_test.py)
set_tests_properties(working_loop PROPERTIES SKIP_RETURN_CODE 77)
dunlin_test(quick mutants_are_listed bash ${PROJECT_SOURCE_DIR}/tests/mutants.sh --check)

dunlin_files(sim tests/sim/*_main.cpp)
dunlin_program(dunlin_sim ${sim} $<TARGET_OBJECTS:sim_parts> $<TARGET_OBJECTS:many_programs>)

dunlin_files(crash tests/crash/*.cpp)
list(FILTER crash EXCLUDE REGEX "faults\\.cpp$")
dunlin_program(dunlin_crash ${crash})
add_library(dunlin_faults MODULE tests/crash/faults.cpp)
target_link_libraries(dunlin_faults PRIVATE dunlin_warnings ${CMAKE_DL_LIBS})
add_dependencies(dunlin_crash dunlin_faults)
# Tests with real processes, one for each kind of failure. They depend on timing, so no other test runs at the same time.
foreach(kind rounds threads faults networks)
  dunlin_test(long_processes crash_${kind} dunlin_crash --only ${kind})
  set_tests_properties(crash_${kind} PROPERTIES RUN_SERIAL ON SKIP_REGULAR_EXPRESSION "skipped networks")
endforeach()

# dunlin_points(TARGET COPIES FILES...): copies FILES into the folder COPIES and compiles the copies into TARGET. In the copies,
# every co_await passes through a point (tests/points/point.hpp). A header is copied only if FILES lists it.
function(dunlin_points target copies)
  set(folders)
  file(RELATIVE_PATH to_layers ${PROJECT_BINARY_DIR} ${layers}) # relative paths let clones share the compiler cache
  file(RELATIVE_PATH to_copies ${PROJECT_BINARY_DIR} ${copies})
  foreach(file ${ARGN})
    get_filename_component(folder ${copies}/${file} DIRECTORY)
    file(MAKE_DIRECTORY ${folder})
    add_custom_command(OUTPUT ${copies}/${file} ${copies}/${file}.list
      COMMAND ${CMAKE_COMMAND} -E rm -f ${copies}/${file}.list
      COMMAND ${CMAKE_COMMAND} -E touch ${copies}/${file}.list
      COMMAND awk -v path=${file} -v source=${to_layers}/${file} -v list=${copies}/${file}.list
        -f ${PROJECT_SOURCE_DIR}/tests/points/instrument.awk ${layers}/${file} > ${copies}/${file}
      DEPENDS ${layers}/${file} ${PROJECT_SOURCE_DIR}/tests/points/instrument.awk VERBATIM)
    get_filename_component(folder ${layers}/${file} DIRECTORY)
    list(APPEND folders "SHELL:-iquote ${folder}") # so that the copy finds the headers next to the original
    target_sources(${target} PRIVATE ${copies}/${file})
  endforeach()
  list(REMOVE_DUPLICATES folders)
  set_target_properties(${target} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON) # with them, the #line directives cause warnings
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    target_compile_options(${target} PRIVATE -Wno-subobject-linkage) # because of #line, g++ treats the sources as headers
  endif()
  target_compile_options(${target} PRIVATE "SHELL:-iquote ${PROJECT_SOURCE_DIR}/tests/points" ${folders})
  target_compile_definitions(${target} PRIVATE DUNLIN_POINTS_DIR="${to_copies}" DUNLIN_LAYERS_DIR="${to_layers}")
endfunction()

# The instrumented objects come before the libraries on the link line, so they replace the original definitions.
dunlin_files(points tests/points/*_test.cpp)
set(instrumented net/link/greeting.cpp net/link/link.cpp net/mesh/mesh.cpp net/link/tcp.cpp net/mesh/tool.cpp lib/sim/network.cpp
  lib/rights_wait.cpp)
dunlin_gtest_program(points_tests ${points})
target_link_options(points_tests PRIVATE -Wl,--allow-multiple-definition) # the linker takes the first definition
dunlin_points(points_tests ${PROJECT_BINARY_DIR}/points ${instrumented} net/mesh/mesh_links.hpp net/system/task_group.hpp)
dunlin_test(sanitized points points_tests)
set_tests_properties(points PROPERTIES COST 1000) # it runs for minutes, so it starts first

# `./run test` compiles sources and tests outside of their batches.
foreach(folder crdt net lib cli tests/crdt tests/net tests/lib tests/sim tests/gateway)
  string(MAKE_C_IDENTIFIER each_file_compiles_alone_in_${folder} name)
  dunlin_test(long_includes ${name} bash ${PROJECT_SOURCE_DIR}/tests/each_file_alone.sh ${dunlin_include} ${folder})
endforeach()

dunlin_files(histories tests/histories/*_main.cpp)
dunlin_program(histories ${histories})
add_dependencies(long_simulator dunlin_sim histories)

dunlin_files(conformance tests/conformance/*.cpp)
dunlin_program(conformance ${conformance})
dunlin_test(long_suites conformance conformance)
dunlin_test(long_suites conformance_judges_variants bash ${PROJECT_SOURCE_DIR}/tests/conformance/judge.sh $<TARGET_FILE:conformance>)
set_tests_properties(conformance conformance_judges_variants PROPERTIES SKIP_RETURN_CODE 2) # status 2: the conformance data is missing

dunlin_files(fuzzers tests/fuzz/*_fuzz.cpp)
if(NOT DUNLIN_FUZZ)
  add_library(fuzz_driver OBJECT EXCLUDE_FROM_ALL tests/fuzz/driver.cpp)
  target_link_libraries(fuzz_driver PRIVATE ${linked} dunlin_warnings)
  dunlin_ahead(fuzz_driver)
endif()
foreach(file ${fuzzers})
  get_filename_component(name ${file} NAME_WE)
  string(REGEX REPLACE "_fuzz$" "" name ${name})
  if(DUNLIN_FUZZ)
    dunlin_program(fuzz_${name} ${file} tests/fuzz/libfuzzer.cpp)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  else()
    dunlin_program(fuzz_${name} ${file} $<TARGET_OBJECTS:fuzz_driver>)
    # The test runs the target's corpus, and then 3000 randomly damaged inputs.
    dunlin_test(sanitized fuzz_${name} fuzz_${name} ${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/${name} -runs=3000)
  endif()
  set_target_properties(fuzz_${name} PROPERTIES EXCLUDE_FROM_ALL ON)
endforeach()
target_sources(fuzz_table PRIVATE $<TARGET_OBJECTS:dunlin_table>)
target_link_libraries(fuzz_table PRIVATE absl::time)

# Only `./run bench` builds these. In the long tests, clang-tidy finds out whether they compile.
foreach(folder crdt net lib)
  dunlin_files(benches benchmarks/${folder}/*.cpp)
  dunlin_program(${folder}_bench ${benches} $<TARGET_OBJECTS:source_dir>)
  target_link_libraries(${folder}_bench PRIVATE benchmark::benchmark_main)
  # Otherwise the place that the linker gives to a short loop can double its time.
  target_compile_options(${folder}_bench PRIVATE -falign-functions=64)
endforeach()
target_link_libraries(lib_bench PRIVATE dunlin_gateway)

# The demo starts the service `lobby`. ./run demo builds only these two, so they do not use the precompiled headers of the tests.
# Neither depends on the other, so they compile in parallel.
set(ahead dunlin_ahead)
set(linked dunlin_lib)
dunlin_files(demo examples/demo*.cpp)
dunlin_program(lobby examples/lobby.cpp)
target_link_libraries(lobby PRIVATE dunlin_gateway)
dunlin_program(demo ${demo} $<TARGET_OBJECTS:source_dir>)
set(ahead tests_ahead)
set(linked ${simulator})
add_dependencies(long_suites demo lobby dunlin note chat) # suites start them
dunlin_test(long_processes demo demo NEEDS lobby)
set_tests_properties(demo PROPERTIES RUN_SERIAL ON)

dunlin_files(tests examples/*_test.cpp)
dunlin_test_program(quick examples_tests ${tests})
dunlin_files(examples examples/*.cpp)
list(FILTER examples EXCLUDE REGEX "(_test|/lobby|/httplib_service|/demo[a-z_]*)\\.cpp$")
foreach(file ${examples})
  get_filename_component(name ${file} NAME_WE)
  dunlin_program(${name} ${file})
  add_dependencies(extended ${name})
endforeach()
dunlin_test(long_suites leaderboard_of_a_million leaderboard)
set(threaded_examples game_loop)
find_package(PkgConfig QUIET)
if(PKG_CONFIG_FOUND)
  pkg_check_modules(httplib QUIET IMPORTED_TARGET cpp-httplib)
endif()
if(httplib_FOUND)
  dunlin_program(httplib_service examples/httplib_service.cpp)
  target_link_libraries(httplib_service PRIVATE PkgConfig::httplib)
  list(APPEND threaded_examples httplib_service)
else()
  message(STATUS "cpp-httplib is not installed, so its example and the test of that are left out")
endif()
foreach(name ${threaded_examples})
  dunlin_test(extended example_${name} /usr/bin/python3 -B ${PROJECT_SOURCE_DIR}/tests/threaded_examples.py $<TARGET_FILE:${name}>)
endforeach()

include(cmake/snippets.cmake)
include(cmake/manual.cmake)
include(cmake/released.cmake)
include(cmake/gateway.cmake)
include(cmake/web.cmake)
include(cmake/stack.cmake)
include(cmake/soak.cmake)
include(cmake/shop.cmake)
include(cmake/fleet.cmake)
include(cmake/python.cmake)
include(cmake/recipes.cmake)
include(cmake/compile_errors.cmake)
include(cmake/clang_tidy.cmake)
include(cmake/consumers.cmake)
include(cmake/chosen.cmake)
