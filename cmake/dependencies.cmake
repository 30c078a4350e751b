# Finds the libraries that dunlin uses. If some are missing, it stops with one message that names them all.
#
#   dunlin_optional  the libraries that this build can do without
#   dunlin_missing   what the caller has missed already, and dunlin_packages: Debian's names for that

# Make imported targets global, so that a project that uses add_subdirectory sees them.
set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL ON)
list(PREPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_LIST_DIR})
foreach(policy CMP0144 CMP0167) # newer versions of CMake find Boost by its own package, also in BOOST_ROOT
  if(POLICY ${policy})
    cmake_policy(SET ${policy} NEW)
  endif()
endforeach()

if(APPLE) # Homebrew keeps its SQLite out of the usual paths
  list(APPEND CMAKE_PREFIX_PATH $ENV{HOMEBREW_PREFIX}/opt/sqlite /opt/homebrew/opt/sqlite /usr/local/opt/sqlite)
endif()

# dunlin_find(DESCRIPTION DEBIAN-PACKAGES HEADER NAME ARGUMENTS...): NAME and ARGUMENTS are those of find_package.
macro(dunlin_find description packages header name)
  if(CMAKE_CXX_COMPILER_LOADED)
    find_package(${name} ${ARGN} QUIET)
  else() # without a compiler, CMake does not know where libraries are
    find_path(${name}_FOUND ${header} NO_CACHE)
  endif()
  if(NOT ${name}_FOUND)
    list(APPEND dunlin_packages ${packages})
    if("${name}" IN_LIST dunlin_optional)
      list(APPEND dunlin_left_out "${description}")
    else()
      list(APPEND dunlin_missing "${description}")
    endif()
  endif()
endmacro()

cmake_host_system_information(RESULT release QUERY DISTRIB_VERSION_CODENAME)
set(boost_packages "libboost-dev libboost-json-dev")
if(release STREQUAL bookworm) # on Debian 12, those names mean Boost 1.74
  set(boost_packages "libboost1.81-dev libboost-json1.81-dev")
endif()

dunlin_find("Boost 1.81 with Boost.JSON" ${boost_packages} boost/json.hpp Boost 1.81 COMPONENTS json)
dunlin_find("libsodium" libsodium-dev sodium.h sodium MODULE)
dunlin_find("SQLite 3.37" libsqlite3-dev sqlite3.h SQLite3 3.37)
dunlin_find("zstd" libzstd-dev zstd.h zstd MODULE)
dunlin_find("Abseil, for time zones" libabsl-dev absl/time/time.h absl CONFIG)
if(DUNLIN_GATEWAY OR NOT DEFINED DUNLIN_GATEWAY) # the Python package may come here before the options are defined
  dunlin_find("OpenSSL 3, for the gateway and the inspector" libssl-dev openssl/ssl.h OpenSSL 3)
endif()
if(DUNLIN_CLI OR NOT DEFINED DUNLIN_CLI)
  dunlin_find("CLI11 2.1, for the command `dunlin`" libcli11-dev CLI/CLI.hpp CLI11 2.1)
endif()

if(SQLite3_LIBRARY MATCHES "\\.tbd$")
  list(APPEND dunlin_missing "another SQLite than Apple's, whose commits do not survive a power cut")
  unset(SQLite3_LIBRARY CACHE)
  unset(SQLite3_INCLUDE_DIR CACHE)
endif()

if(dunlin_missing)
  list(TRANSFORM dunlin_left_out APPEND " (optional)")
  list(APPEND dunlin_missing ${dunlin_left_out})
  list(JOIN dunlin_missing "\n  " dunlin_missing)
  list(JOIN dunlin_packages " " dunlin_packages)
  set(advice "On Debian, run this as root, and try again:\n  apt-get install ${dunlin_packages}")
  if(APPLE)
    set(advice "With Homebrew, run this, and try again:\n  brew install boost libsodium sqlite zstd abseil openssl@3 cli11")
  endif()
  message(FATAL_ERROR "dunlin cannot be built. These are missing or too old:\n  ${dunlin_missing}\n${advice}")
endif()
find_package(Threads REQUIRED)
