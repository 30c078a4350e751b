# Gives the target zstd::zstd. Not every system has a CMake package of zstd, and the packages name their targets differently.
include(${CMAKE_CURRENT_LIST_DIR}/find_library.cmake)
dunlin_find_library(zstd PACKAGES zstd TARGETS zstd::libzstd zstd::libzstd_shared zstd::libzstd_static)
