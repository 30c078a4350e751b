# Which headers a program can include: the public ones, and those that they need.
# All paths are relative to the root of the source tree, or to include/dunlin/ in an installation.

# Sets OUT to the public headers and all headers that they include. Inside the library, includes are quoted and relative.
function(dunlin_needed_headers out)
  set(list ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/public_headers.txt)
  file(STRINGS ${list} unread REGEX "^[^#]")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${list})
  set(needed "")
  while(unread)
    list(POP_FRONT unread header)
    if(header IN_LIST needed)
      continue()
    endif()
    list(APPEND needed ${header})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${header}) # it may get a new include
    cmake_path(GET header PARENT_PATH folder)
    file(STRINGS ${PROJECT_SOURCE_DIR}/${header} lines REGEX "^[ \t]*#[ \t]*include[ \t]*\"")
    foreach(line IN LISTS lines)
      if(line MATCHES "include[ \t]*\"([^\"]+)\"")
        cmake_path(SET included NORMALIZE ${folder}/${CMAKE_MATCH_1})
        list(APPEND unread ${included})
      endif()
    endforeach()
  endwhile()
  set(${out} ${needed} PARENT_SCOPE)
endfunction()

# Installs the file FROM as the header PATH. `cmake --install BUILD --component dunlin_headers` needs no compiled library.
function(dunlin_install_header from path)
  cmake_path(GET path PARENT_PATH folder)
  install(FILES ${from} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dunlin/${folder} COMPONENT dunlin_headers)
endfunction()

function(dunlin_install_headers)
  dunlin_needed_headers(needed)
  foreach(header IN LISTS needed)
    if(NOT header STREQUAL "crdt/bytes/boost_version.hpp") # see boost_version.cmake
      dunlin_install_header(${PROJECT_SOURCE_DIR}/${header} ${header})
    endif()
  endforeach()
endfunction()
