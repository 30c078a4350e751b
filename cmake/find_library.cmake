# dunlin_find_library(NAME PACKAGES ... TARGETS ...): the body of FindNAME.cmake. It gives the target NAME::NAME, and sets NAME_FOUND.
#
# With CMAKE_FIND_PACKAGE_PREFER_CONFIG, which Conan sets, it first looks for one of the TARGETS in the CMake PACKAGES. Otherwise,
# or if the user has set NAME_LIBRARY, it looks for the library and for NAME.h.
# Callers write find_package(NAME MODULE). Without MODULE, CMake would take a preferred package, which lacks NAME::NAME.
include(FindPackageHandleStandardArgs)

function(dunlin_find_library name)
  cmake_parse_arguments(PARSE_ARGV 1 known "" "" "PACKAGES;TARGETS")
  set(global "")
  if(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL)
    set(global GLOBAL)
  endif()

  if(CMAKE_FIND_PACKAGE_PREFER_CONFIG AND NOT ${name}_LIBRARY)
    foreach(package IN LISTS known_PACKAGES)
      find_package(${package} CONFIG QUIET)
      foreach(target ${name}::${name} ${known_TARGETS})
        if(NOT TARGET ${target})
          continue()
        endif()
        if(NOT TARGET ${name}::${name}) # not an alias, because an installation would record the name behind it
          add_library(${name}::${name} INTERFACE IMPORTED ${global})
          set_target_properties(${name}::${name} PROPERTIES INTERFACE_LINK_LIBRARIES ${target})
        endif()
        set(${name}_FOUND TRUE PARENT_SCOPE)
        return()
      endforeach()
    endforeach()
  endif()

  find_path(${name}_INCLUDE_DIR ${name}.h)
  find_library(${name}_LIBRARY NAMES ${name} lib${name})
  mark_as_advanced(${name}_INCLUDE_DIR ${name}_LIBRARY)
  find_package_handle_standard_args(${name} REQUIRED_VARS ${name}_LIBRARY ${name}_INCLUDE_DIR)
  set(${name}_FOUND ${${name}_FOUND} PARENT_SCOPE)
  if(${name}_FOUND AND NOT TARGET ${name}::${name})
    add_library(${name}::${name} UNKNOWN IMPORTED ${global})
    set_target_properties(${name}::${name} PROPERTIES
      IMPORTED_LOCATION "${${name}_LIBRARY}" INTERFACE_INCLUDE_DIRECTORIES "${${name}_INCLUDE_DIR}")
  endif()
endfunction()
