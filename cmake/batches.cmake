# With DUNLIN_UNITY, sources are compiled in batches, which share the work on headers and templates.
#
# CMake's own unity build would defeat a compiler cache: its batches contain absolute paths, and one new file shifts all
# later batches. Here only its path decides in which batch a file is.
set(DUNLIN_EDITED "" CACHE STRING "Sources that are compiled alone, because somebody works on them; `./run test` sets it")
mark_as_advanced(DUNLIN_EDITED)

# dunlin_batches(TARGET [TESTS] NAME=REGEX...): replaces the sources of the target with batches/TARGET_NAME.cpp. A source
# is in the first batch whose REGEX matches its path, or else in the batch `rest`. The name `alone` is no batch.
# The files of a batch must not define the same name. With TESTS most may: see tests/one_unit.sh.
function(dunlin_batches target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD OFF) # a parent project may have turned it on
  if(NOT DUNLIN_UNITY)
    return()
  endif()
  cmake_parse_arguments(PARSE_ARGV 1 are TESTS "" "")
  cmake_path(GET CMAKE_CURRENT_FUNCTION_LIST_DIR PARENT_PATH top)
  get_target_property(sources ${target} SOURCES)
  set(left ${sources})
  list(FILTER left INCLUDE REGEX "\\.cpp$")
  list(FILTER sources EXCLUDE REGEX "\\.cpp$")
  string(REPLACE ";${top}/" ";" left ";${left}")

  foreach(rule ${are_UNPARSED_ARGUMENTS} rest=.)
    string(REGEX MATCH "^([a-z_]+)=(.+)" rule "${rule}")
    set(name ${CMAKE_MATCH_1})
    set(regex ${CMAKE_MATCH_2})
    set(files ${left})
    list(FILTER files INCLUDE REGEX "${regex}")
    list(FILTER left EXCLUDE REGEX "${regex}")
    set(batched)
    set(paths)
    foreach(file ${files})
      cmake_path(ABSOLUTE_PATH file BASE_DIRECTORY ${top} OUTPUT_VARIABLE path)
      if(name STREQUAL "alone" OR file IN_LIST DUNLIN_EDITED)
        list(APPEND sources ${path})
      else()
        list(APPEND batched ${file})
        list(APPEND paths ${path})
      endif()
    endforeach()
    if(NOT batched)
      continue()
    endif()

    set(batch ${CMAKE_CURRENT_BINARY_DIR}/batches/${target}_${name}.cpp)
    if(are_TESTS)
      add_custom_command(OUTPUT ${batch} COMMAND bash tests/one_unit.sh ${batched} > ${batch}
        DEPENDS tests/one_unit.sh ${batched} WORKING_DIRECTORY ${top} VERBATIM)
    else()
      list(JOIN batched "\"\n#include \"" includes)
      file(CONFIGURE OUTPUT ${batch} CONTENT "#include \"@includes@\"\n" @ONLY)
    endif()
    set_property(SOURCE ${batch} PROPERTY OBJECT_DEPENDS ${paths}) # some are generated
    # g++ treats the files of a batch as headers, and they see each other's names.
    set_property(SOURCE ${batch} PROPERTY COMPILE_OPTIONS -iquote${top} $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage> -Wno-shadow)
    list(APPEND sources ${batch})
  endforeach()
  set_target_properties(${target} PROPERTIES SOURCES "${sources}")
endfunction()
