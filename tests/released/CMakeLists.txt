# A program of one file with the library of an earlier commit, whose sources lie in SOURCE; see build.sh.
cmake_minimum_required(VERSION 3.25)
project(released LANGUAGES CXX)
add_compile_definitions(BOOST_ASIO_SEPARATE_COMPILATION) # compile Asio once, and not in every unit
file(CONFIGURE OUTPUT asio.cpp CONTENT "#include <boost/asio/impl/src.hpp>\n")
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1500000>) # g++ collects its garbage less often
set(CMAKE_DISABLE_FIND_PACKAGE_OpenSSL ON) # so the program `dunlin` is built without the gateway
if(Python_EXECUTABLE)
  set(CMAKE_POSITION_INDEPENDENT_CODE ON)
endif()
add_subdirectory(${SOURCE} dunlin EXCLUDE_FROM_ALL)

# A release with a gateway (0.2 and later) compiles in larger batches, and the node does not need its simulator.
if(TARGET dunlin_gateway)
  get_target_property(sources dunlin_lib SOURCES)
  list(FILTER sources EXCLUDE REGEX "/lib/sim/[^/]+$|/dunlin_lib_simulator\\.cpp$")
  set_target_properties(dunlin_lib PROPERTIES SOURCES "${sources}")
  set_target_properties(dunlin_crdt dunlin_net dunlin_lib PROPERTIES UNITY_BUILD_BATCH_SIZE 64)
endif()

add_library(asio OBJECT ${PROJECT_BINARY_DIR}/asio.cpp)
target_link_libraries(asio PRIVATE dunlin::crdt)
add_executable(node ${PROGRAM})
target_link_libraries(node PRIVATE dunlin::dunlin asio)

# From 0.3 on, the tests also use the program `dunlin` of the release.
if(TARGET dunlin_table)
  set_target_properties(dunlin_lib dunlin PROPERTIES UNITY_BUILD_BATCH_SIZE 100)
  target_link_libraries(dunlin PRIVATE asio)
  set_target_properties(dunlin PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/..)
  add_dependencies(node dunlin)
endif()

# From 0.4 on, they also use its Python package.
if(Python_EXECUTABLE)
  find_package(Python REQUIRED COMPONENTS Interpreter Development.Module)
  find_package(nanobind CONFIG REQUIRED HINTS ${Python_SITELIB}/nanobind/cmake)
  file(GLOB sources ${SOURCE}/python/native/*.cpp)
  nanobind_add_module(_native NB_DOMAIN dunlin ${sources})
  target_link_libraries(_native PRIVATE dunlin::dunlin asio)
  set_target_properties(_native PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0
    LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/../python/dunlin)
  file(COPY ${SOURCE}/python/dunlin DESTINATION ${PROJECT_BINARY_DIR}/../python)
  add_dependencies(node _native)
endif()
