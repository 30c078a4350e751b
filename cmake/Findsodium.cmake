# Gives the target sodium::sodium. libsodium has no CMake package of its own; Conan and vcpkg each add one.
include(${CMAKE_CURRENT_LIST_DIR}/find_library.cmake)
dunlin_find_library(sodium PACKAGES sodium libsodium unofficial-sodium TARGETS libsodium::libsodium unofficial-sodium::sodium)
