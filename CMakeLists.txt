# dunlin: three layers, crdt <- net <- lib, each a static library; see docs/architecture.md.
#
#   dunlin::crdt  the data types     dunlin::net  messages between nodes     dunlin::dunlin  the node, all that a service needs
#   dunlin::gateway  HTTP, for services that want it
#
# Files are found by their folder and name, so a new source, test, benchmark or example needs no line here.
cmake_minimum_required(VERSION 3.25)
project(dunlin VERSION 0.7.0 LANGUAGES CXX)

# As a subproject, dunlin uses the settings of the parent project and a unity build. Its tests and its program are not built.
if(PROJECT_IS_TOP_LEVEL)
  set(is_part OFF)
  if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
    set(CMAKE_BUILD_TYPE RelWithDebInfo)
  endif()
  set(CMAKE_CXX_STANDARD 20)
  set(CMAKE_CXX_STANDARD_REQUIRED ON)
  set(CMAKE_CXX_EXTENSIONS OFF)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
else()
  set(is_part ON)
endif()

option(DUNLIN_TESTS "Build tests, benchmarks, examples and snippets" ${PROJECT_IS_TOP_LEVEL})
option(DUNLIN_INSTALL "Install headers, libraries and the program" ${PROJECT_IS_TOP_LEVEL})
option(DUNLIN_GATEWAY "Build dunlin::gateway, which needs OpenSSL" ON)
option(DUNLIN_CLI "Build the program `dunlin`, which needs CLI11" ON)
option(DUNLIN_FUZZ "Fuzz targets for libFuzzer: everything is compiled with its counters (see the preset fuzz)" OFF)
set(in_batches ON)
if(DUNLIN_TESTS) # for somebody who changes dunlin
  set(in_batches OFF)
endif()
option(DUNLIN_UNITY "Compile the layers in batches: half the time from nothing, more for one change" ${in_batches})
option(DUNLIN_MUTANTS "Compile copies of the layers with the planted bugs, chosen at run time by DUNLIN_MUTANT=name" OFF)
mark_as_advanced(DUNLIN_FUZZ DUNLIN_MUTANTS)

if(NOT UNIX OR NOT CMAKE_SIZEOF_VOID_P EQUAL 8)
  message(FATAL_ERROR "dunlin needs a 64-bit POSIX system: it keeps keys and files private by POSIX calls, and counts in 128 bits")
endif()

if(DUNLIN_TESTS AND NOT (DUNLIN_GATEWAY AND DUNLIN_CLI))
  message(FATAL_ERROR "The tests need DUNLIN_GATEWAY and DUNLIN_CLI. Turn both on, or add -DDUNLIN_TESTS=OFF.")
endif()

set(dunlin_optional)
if(is_part) # only programs that link dunlin::gateway need it
  list(APPEND dunlin_optional OpenSSL)
endif()
if(NOT DUNLIN_TESTS) # only the program needs it, and the tests run the program
  list(APPEND dunlin_optional CLI11)
endif()
include(cmake/dependencies.cmake NO_POLICY_SCOPE)
# CMake 4.3 has a new name for the target, and warns about the old one. Whoever uses an installation may have another CMake.
set(sqlite $<IF:$<TARGET_EXISTS:SQLite3::SQLite3>,SQLite3::SQLite3,SQLite::SQLite3>)

set(layers ${PROJECT_SOURCE_DIR}) # where crdt/, net/ and lib/ are
if(DUNLIN_MUTANTS)
  include(tests/mutants/copies.cmake)
endif()

# Users write <dunlin/crdt/set.hpp>, but the source tree has no folder dunlin/. So the build creates one, with symbolic links.
set(dunlin_include ${PROJECT_BINARY_DIR}/include)
file(MAKE_DIRECTORY ${dunlin_include}/dunlin)
foreach(folder crdt net lib)
  file(CREATE_LINK ${layers}/${folder} ${dunlin_include}/dunlin/${folder} SYMBOLIC)
endforeach()
file(CONFIGURE OUTPUT ${dunlin_include}/dunlin/dunlin.hpp CONTENT "#pragma once\n#include \"lib/dunlin.hpp\"\n")

add_library(dunlin_warnings INTERFACE)
if(is_part) # the parent project's -Werror is meant for its own code, not for dunlin
  target_compile_options(dunlin_warnings INTERFACE -w)
else()
  target_compile_options(dunlin_warnings INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wconversion
    -Wno-overloaded-virtual # clang and newer versions of g++ have it in -Wall
    # The flags above do not enable the first warning in g++. clang gives the other two for [x = x] and in libstdc++ 12.
    $<$<CXX_COMPILER_ID:Clang>:-Wno-sign-conversion;-Wno-shadow;-Wno-deprecated-declarations>)
endif()

include(cmake/batches.cmake)

if(DUNLIN_TESTS AND NOT DUNLIN_INSTALL) # the tests have over a hundred programs, and mold links each in a third of the time
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=mold dunlin_has_mold)
  add_link_options($<$<BOOL:${dunlin_has_mold}>:-fuse-ld=mold>)
endif()

# To speed up a clean build, precompile the third-party headers that nearly every file includes. This is off with other compiler
# launchers than our own, which may not work with them. Without DUNLIN_INSTALL, Asio is also compiled separately, only once. That
# setting applies to all targets, because all files of one program must agree on it.
if(DUNLIN_UNITY AND DUNLIN_TESTS AND "${CMAKE_CXX_COMPILER_LAUNCHER}" MATCHES "^(.*/loop/cached\\.sh)?$")
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/ahead.cpp
    CONTENT "#ifdef BOOST_ASIO_SEPARATE_COMPILATION\n#include <boost/asio/impl/src.hpp>\n#endif\n")
  add_library(dunlin_ahead OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/ahead.cpp)
  target_compile_definitions(dunlin_ahead PRIVATE GTEST_HAS_PTHREAD=1)
  target_link_libraries(dunlin_ahead PRIVATE dunlin_warnings Boost::headers Boost::json)
  target_precompile_headers(dunlin_ahead PRIVATE <boost/asio/co_spawn.hpp> <boost/asio/deferred.hpp> <boost/asio/io_context.hpp>
    <boost/asio/use_awaitable.hpp> <boost/describe.hpp> <boost/json.hpp> <boost/unordered/unordered_flat_map.hpp>)
  add_compile_definitions($<$<NOT:$<BOOL:${DUNLIN_INSTALL}>>:BOOST_ASIO_SEPARATE_COMPILATION>)
endif()
set(ahead dunlin_ahead) # the target with the precompiled headers; tests use a larger set
function(dunlin_ahead target)
  if(TARGET dunlin_ahead)
    target_precompile_headers(${target} REUSE_FROM ${ahead})
    target_compile_definitions(${target} PRIVATE GTEST_HAS_PTHREAD=1) # as GoogleTest asks for
    # g++ collects its garbage only above 1 GB, because each collection visits all precompiled headers.
    target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1000000>)
  endif()
endfunction()

# Defines the library dunlin_NAME from all sources in FOLDER. The remaining arguments are the libraries that it links.
function(dunlin_layer name folder)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${layers}/${folder}/*.cpp)
  if(name STREQUAL lib)
    list(FILTER sources EXCLUDE REGEX "/lib/${apart}/")
  endif()
  add_library(dunlin_${name} ${sources}) # static, unless BUILD_SHARED_LIBS is set
  target_include_directories(dunlin_${name} PUBLIC $<BUILD_INTERFACE:${dunlin_include}> $<INSTALL_INTERFACE:include>)
  target_compile_features(dunlin_${name} PUBLIC cxx_std_20)
  set_target_properties(dunlin_${name} PROPERTIES
    DEFINE_SYMBOL "" # so static and shared libraries can be made of the same objects
    OPTIMIZE_DEPENDENCIES ${is_part} # with make, no layer waits until the one below is compiled
    VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR} # before 1.0 a minor version may break
    SYSTEM ${is_part}) # the parent project's warnings do not apply to these headers
  if(BUILD_SHARED_LIBS) # templates in headers use internal symbols, so export all symbols, whatever the parent project sets
    set_target_properties(dunlin_${name} PROPERTIES CXX_VISIBILITY_PRESET default VISIBILITY_INLINES_HIDDEN OFF)
  endif()
  target_link_libraries(dunlin_${name} ${ARGN} PRIVATE $<BUILD_INTERFACE:dunlin_warnings>)
  dunlin_ahead(dunlin_${name})
endfunction()

# sodium, SQLite, zstd and Abseil are private: no public header names them.
set(apart gateway)
set(simulator dunlin_lib)
if((DUNLIN_TESTS AND NOT DUNLIN_INSTALL) OR dunlin_for_python) # neither the demo nor the Python package needs the simulator
  set(apart "(gateway|sim)")
  set(simulator dunlin_simulator)
endif()
dunlin_layer(crdt crdt PUBLIC Boost::headers Boost::json)
dunlin_layer(net net PUBLIC dunlin_crdt Threads::Threads PRIVATE sodium::sodium)
dunlin_layer(lib lib PUBLIC dunlin_net PRIVATE ${sqlite} zstd::zstd absl::time ${CMAKE_DL_LIBS})
set(linked dunlin_lib) # the library that dunlin_program links
if(NOT simulator STREQUAL dunlin_lib)
  dunlin_layer(simulator lib/sim PUBLIC dunlin_lib PRIVATE ${sqlite})
  dunlin_batches(dunlin_simulator)
endif()
# A batch has about 30 files. Those on the path of each request come first: see python/optimisation.cmake.
dunlin_batches(dunlin_crdt "types=crdt/[^/]+$")
dunlin_batches(dunlin_net)
dunlin_batches(dunlin_lib
  "features=lib/space/(features/|[^/]+$)"
  "core=lib/(space/core|index)/"
  "space=lib/space/"
  "store=lib/store/"
  "calls=lib/(call/|[^/]+$)"
  "rules=lib/service/(rules/|[^/]+$)"
  "service=lib/service/(calls|in_space)/"
  "transactions=lib/(transact/|decide/(commit|outline|reservations|safety))"
  "shards=lib/(shards|service)/"
  "node=lib/(node/[a-z]+|figures)/"
  "decisions=lib/(decide|jobs)/"
  "archive=lib/archive/"
  "simulator=lib/sim/")
set_target_properties(dunlin_crdt PROPERTIES EXPORT_NAME crdt)
set_target_properties(dunlin_net PROPERTIES EXPORT_NAME net)
set_target_properties(dunlin_lib PROPERTIES EXPORT_NAME dunlin OUTPUT_NAME dunlin)
add_library(dunlin::crdt ALIAS dunlin_crdt)
add_library(dunlin::net ALIAS dunlin_net)
add_library(dunlin::dunlin ALIAS dunlin_lib)
set(dunlin_libraries dunlin_crdt dunlin_net dunlin_lib)

if(DUNLIN_GATEWAY)
  dunlin_layer(gateway lib/gateway PUBLIC dunlin_lib PRIVATE $<TARGET_NAME_IF_EXISTS:OpenSSL::SSL>)
  set(pages ${layers}/lib/gateway/inspector)
  file(GLOB files CONFIGURE_DEPENDS ${pages}/* ${PROJECT_SOURCE_DIR}/js/src/*.js)
  add_custom_command(OUTPUT ${PROJECT_BINARY_DIR}/inspector_files.cpp
    COMMAND ${CMAKE_COMMAND} -DFOLDER=${pages} -DCLIENT=${PROJECT_SOURCE_DIR}/js/src -DOUT=${PROJECT_BINARY_DIR}/inspector_files.cpp
      -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
    DEPENDS ${files} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake VERBATIM)
  target_sources(dunlin_gateway PRIVATE ${PROJECT_BINARY_DIR}/inspector_files.cpp)
  add_custom_target(inspector_files DEPENDS ${PROJECT_BINARY_DIR}/inspector_files.cpp)
  add_dependencies(dunlin_gateway inspector_files)
  dunlin_batches(dunlin_gateway "a_to_o=lib/gateway/[a-o]")
  set_target_properties(dunlin_gateway PROPERTIES EXPORT_NAME gateway)
  if(is_part AND NOT DUNLIN_INSTALL) # the gateway is then compiled only if a program links it
    set_target_properties(dunlin_gateway PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
  add_library(dunlin::gateway ALIAS dunlin_gateway)
  list(APPEND dunlin_libraries dunlin_gateway)
endif()

if(NOT DUNLIN_TESTS AND NOT dunlin_for_python) # the Python package has its own settings
  include(cmake/size.cmake)
endif()

# Defines one of our own programs. The remaining arguments are its sources.
function(dunlin_program name)
  add_executable(${name} ${ARGN} $<$<TARGET_EXISTS:dunlin_ahead>:$<TARGET_OBJECTS:dunlin_ahead>>)
  target_link_libraries(${name} PRIVATE ${linked} dunlin_warnings)
  dunlin_ahead(${name})
endfunction()

if(DUNLIN_CLI AND TARGET CLI11::CLI11)
  file(GLOB cli CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cli/*.cpp)
  file(GLOB table CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cli/table/*.cpp)
  add_library(dunlin_table OBJECT EXCLUDE_FROM_ALL ${table})
  target_link_libraries(dunlin_table PRIVATE dunlin_lib dunlin_warnings absl::time)
  dunlin_ahead(dunlin_table)
  dunlin_program(dunlin ${cli} $<TARGET_OBJECTS:dunlin_table>)
  find_package(Iconv REQUIRED QUIET) # part of the C library on Linux, but not on macOS
  target_link_libraries(dunlin PRIVATE CLI11::CLI11 Iconv::Iconv absl::time ${sqlite})
  if(DUNLIN_GATEWAY AND TARGET OpenSSL::SSL) # for `dunlin serve`
    target_link_libraries(dunlin PRIVATE dunlin_gateway)
  else()
    target_compile_definitions(dunlin PRIVATE DUNLIN_WITHOUT_GATEWAY)
  endif()
  target_compile_definitions(dunlin PRIVATE DUNLIN_RELEASE="${PROJECT_VERSION}")
  dunlin_batches(dunlin)
  dunlin_batches(dunlin_table)
  if(is_part AND NOT DUNLIN_INSTALL)
    set_target_properties(dunlin PROPERTIES EXCLUDE_FROM_ALL ON) # `cmake --build build --target dunlin` makes it
  endif()
elseif(DUNLIN_CLI AND NOT is_part)
  message(WARNING "CLI11 2.1 or newer was not found (Debian: libcli11-dev), so the program `dunlin` is left out.")
endif()

if(DUNLIN_TESTS)
  include(cmake/tests.cmake)
endif()
if(DUNLIN_INSTALL)
  include(cmake/install.cmake)
  include(cmake/boost_version.cmake)
endif()
