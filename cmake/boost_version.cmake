# An installation works only with the version of Boost that it was built with. It gets this header in place of
# crdt/bytes/boost_version.hpp. Every public header includes it, so the check does not depend on how a program is built.
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/boost_version.hpp @ONLY CONTENT [[
// Made by cmake/boost_version.cmake. A program with another version of Boost would link and then crash.
#pragma once
#include <boost/version.hpp>

static_assert(BOOST_VERSION / 100 == @Boost_VERSION_MAJOR@ * 1000 + @Boost_VERSION_MINOR@,
              "dunlin was built with Boost @Boost_VERSION_MAJOR@_@Boost_VERSION_MINOR@, but this program includes Boost " BOOST_LIB_VERSION
              ". Use the same Boost for both: change the include path of the program, or build dunlin again.");
]])
dunlin_install_header(${PROJECT_BINARY_DIR}/boost_version.hpp crdt/bytes/boost_version.hpp)
