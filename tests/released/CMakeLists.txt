# The tool and the Python package of the last release, whose sources lie in SOURCE; see build.sh.
cmake_minimum_required(VERSION 3.25)
project(released LANGUAGES CXX)
add_compile_definitions(BOOST_ASIO_SEPARATE_COMPILATION) # compile Asio once, and not in every unit
file(CONFIGURE OUTPUT asio.cpp CONTENT "#include <boost/asio/impl/src.hpp>\n")
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1500000>) # g++ collects its garbage less often
set(CMAKE_DISABLE_FIND_PACKAGE_OpenSSL ON) # so the tool is built without the gateway
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
add_subdirectory(${SOURCE} dunlin EXCLUDE_FROM_ALL)

get_target_property(sources dunlin_lib SOURCES)
list(FILTER sources EXCLUDE REGEX "/dunlin_lib_simulator\\.cpp$") # neither needs it
set_target_properties(dunlin_lib PROPERTIES SOURCES "${sources}")

add_library(asio OBJECT ${PROJECT_BINARY_DIR}/asio.cpp)
target_link_libraries(asio PRIVATE dunlin::crdt)

target_link_libraries(dunlin PRIVATE asio)
set_target_properties(dunlin PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/..)

find_package(Python REQUIRED COMPONENTS Interpreter Development.Module)
find_package(nanobind CONFIG REQUIRED HINTS ${Python_SITELIB}/nanobind/cmake)
file(GLOB sources ${SOURCE}/python/native/*.cpp)
nanobind_add_module(_native NB_DOMAIN dunlin ${sources})
target_link_libraries(_native PRIVATE dunlin::dunlin asio)
set_target_properties(_native PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0
  LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/../python/dunlin)
file(COPY ${SOURCE}/python/dunlin DESTINATION ${PROJECT_BINARY_DIR}/../python)
