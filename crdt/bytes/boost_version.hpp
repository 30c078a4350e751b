// Boost version: the place for the check that a program includes the version of Boost that dunlin was built with.
//
// The layout of Boost's types changes between versions, so a program with another version would link and then crash.
// An installation has a generated header in place of this one (cmake/boost_version.cmake). In the source tree there is
// nothing to check, because one build compiles both dunlin and the program.
#pragma once
