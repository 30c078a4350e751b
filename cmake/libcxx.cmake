# Support for clang's standard library, libc++. Debian's Boost.JSON and GoogleTest are compiled for libstdc++ only. So this file
# compiles both from source, and find_package then uses these targets.
#
#   cmake -DCMAKE_CXX_COMPILER=clang++-19 -DCMAKE_CXX_FLAGS=-stdlib=libc++ -DDUNLIN_INSTALL=OFF
#         -DCMAKE_PROJECT_dunlin_INCLUDE=cmake/libcxx.cmake ...
find_package(Boost 1.81 REQUIRED)
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/boost_json.cpp CONTENT "#include <boost/json/src.hpp>\n")
add_library(boost_json STATIC ${PROJECT_BINARY_DIR}/boost_json.cpp)
target_compile_features(boost_json PUBLIC cxx_std_20)
target_link_libraries(boost_json PUBLIC Boost::headers)
add_library(Boost::json ALIAS boost_json)

set(CMAKE_POLICY_DEFAULT_CMP0077 NEW) # without this policy, GoogleTest would ignore the next two variables
set(BUILD_GMOCK OFF)
set(INSTALL_GTEST OFF)
add_subdirectory(/usr/src/googletest googletest EXCLUDE_FROM_ALL)
