# A program of one file with the library of an earlier commit, whose sources lie in SOURCE; see build.sh.
cmake_minimum_required(VERSION 3.25)
project(released LANGUAGES CXX)
add_compile_definitions(BOOST_ASIO_SEPARATE_COMPILATION) # compile Asio once, and not in every unit
file(CONFIGURE OUTPUT asio.cpp CONTENT "#include <boost/asio/impl/src.hpp>\n")
add_subdirectory(${SOURCE} dunlin EXCLUDE_FROM_ALL)

# A release with a gateway (0.2 and later) compiles in larger batches, and the node does not need its simulator.
if(TARGET dunlin_gateway)
  get_target_property(sources dunlin_lib SOURCES)
  list(FILTER sources EXCLUDE REGEX "/lib/sim/[^/]+$")
  set_target_properties(dunlin_lib PROPERTIES SOURCES "${sources}")
  set_target_properties(dunlin_crdt dunlin_net dunlin_lib PROPERTIES UNITY_BUILD_BATCH_SIZE 64)
endif()

add_executable(node ${PROGRAM} ${PROJECT_BINARY_DIR}/asio.cpp)
target_link_libraries(node PRIVATE dunlin::dunlin)
