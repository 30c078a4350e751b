# Which headers a program can include: those that the public ones need, and forwarding headers at old paths.
# All paths are relative to the root of the source tree, or to include/dunlin/ in an installation.

# Sets OUT to the lines of a list in this folder, without its comments.
function(dunlin_read_list out name)
  set(file ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/${name})
  file(STRINGS ${file} lines REGEX "^[^#]")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  set(${out} ${lines} PARENT_SCOPE)
endfunction()

# Sets OUT to the public headers and all headers that they include. Inside the library, includes are quoted and relative.
function(dunlin_needed_headers out)
  dunlin_read_list(unread public_headers.txt)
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

# Writes the forwarding headers into FOLDER, and removes all other files there. Files that stay the same keep their times.
function(dunlin_write_forwarding_headers folder)
  if(IS_SYMLINK ${folder}) # a build folder of an earlier version has a link into the source tree here
    file(REMOVE ${folder})
  endif()
  file(GLOB_RECURSE stale RELATIVE ${folder} ${folder}/*)
  dunlin_read_list(moves moved_headers.txt)
  foreach(move IN LISTS moves)
    separate_arguments(move)
    list(POP_FRONT move old present)
    if(EXISTS ${PROJECT_SOURCE_DIR}/${present} AND NOT EXISTS ${PROJECT_SOURCE_DIR}/${old})
      file(CONFIGURE OUTPUT ${folder}/${old} CONTENT "#include <dunlin/${present}>\n")
      list(REMOVE_ITEM stale ${old})
    endif()
  endforeach()
  foreach(old IN LISTS stale)
    file(REMOVE ${folder}/${old})
  endforeach()
endfunction()

# Installs the file FROM as the header PATH. `cmake --install BUILD --component dunlin_headers` needs no compiled library.
function(dunlin_install_header from path)
  cmake_path(GET path PARENT_PATH folder)
  install(FILES ${from} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dunlin/${folder} COMPONENT dunlin_headers)
endfunction()

# Installs the needed headers, and those forwarding headers from the folder FORWARDING that lead to one of them.
function(dunlin_install_headers forwarding)
  dunlin_needed_headers(needed)
  foreach(header IN LISTS needed)
    if(NOT header STREQUAL "crdt/bytes/boost_version.hpp") # see boost_version.cmake
      dunlin_install_header(${PROJECT_SOURCE_DIR}/${header} ${header})
    endif()
  endforeach()
  dunlin_read_list(moves moved_headers.txt)
  foreach(move IN LISTS moves)
    separate_arguments(move)
    list(POP_FRONT move old present)
    if(present IN_LIST needed AND EXISTS ${forwarding}/${old})
      dunlin_install_header(${forwarding}/${old} ${old})
    endif()
  endforeach()
endfunction()
