# The C++ blocks of the pages become programs in snippets/, see tests/snippets/extract.awk.
# Blocks that cannot be extracted are listed in snippets/errors.txt. A test fails if that file is not empty.
file(GLOB pages CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/README.md
  ${PROJECT_SOURCE_DIR}/docs/*.md ${PROJECT_SOURCE_DIR}/docs/recipes/*.md)
file(GLOB wrappers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/snippets/*)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${pages} ${wrappers})

set(snippets ${PROJECT_BINARY_DIR}/snippets)
set(fresh ${PROJECT_BINARY_DIR}/snippets_fresh)
file(REMOVE_RECURSE ${fresh})
file(MAKE_DIRECTORY ${fresh} ${snippets})
file(TOUCH ${fresh}/errors.txt ${fresh}/parts.txt ${fresh}/programs.txt)
if(pages)
  execute_process(COMMAND awk -v out=${fresh} -v wrappers=${PROJECT_SOURCE_DIR}/tests/snippets
      -f ${PROJECT_SOURCE_DIR}/tests/snippets/extract.awk ${pages}
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} COMMAND_ERROR_IS_FATAL ANY)
endif()
file(READ ${fresh}/errors.txt errors)
if(errors)
  message(WARNING "snippets:\n${errors}")
endif()
dunlin_test(quick snippets_are_marked test ! -s ${snippets}/errors.txt)
# Pages quote lines of these files. Configure again when one of them changes, because the page may then be wrong.
file(STRINGS ${fresh}/parts.txt parts)
list(REMOVE_DUPLICATES parts)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${parts})

# Remove snippets that are no longer in the pages. Unchanged snippets keep their time stamps, so they are not compiled again.
file(GLOB extracted RELATIVE ${fresh} ${fresh}/*)
file(GLOB stale RELATIVE ${snippets} ${snippets}/*)
list(REMOVE_ITEM stale ${extracted})
foreach(file ${stale})
  file(REMOVE_RECURSE ${snippets}/${file})
endforeach()
foreach(file ${extracted})
  file(COPY_FILE ${fresh}/${file} ${snippets}/${file} ONLY_IF_DIFFERENT)
  if(file MATCHES "\\.cpp$")
    get_filename_component(name ${file} NAME_WE)
    dunlin_program(snippet_${name} ${snippets}/${file})
    set_target_properties(snippet_${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
      target_compile_options(snippet_${name} PRIVATE -Wno-subobject-linkage) # because of #line, g++ treats the page as a header
    endif()
    add_dependencies(extended snippet_${name})
  endif()
endforeach()

# A test for each whole program, and one for the fragments of a page.
file(STRINGS ${snippets}/programs.txt programs)
set(pages_with_programs)
foreach(program ${programs})
  string(REPLACE " " ";" program ${program})
  list(GET program 0 page)
  list(GET program 1 name)
  list(APPEND pages_with_programs ${page}.cpp)
  dunlin_test(extended snippet_${name} bash ${PROJECT_SOURCE_DIR}/tests/prints.sh ${snippets}/${name}.out $<TARGET_FILE:snippet_${page}> ${name})
endforeach()
foreach(file ${extracted})
  if(file MATCHES "\\.cpp$" AND NOT file IN_LIST pages_with_programs)
    get_filename_component(name ${file} NAME_WE)
    dunlin_prints(extended snippet_${name} ${snippets}/${name}.out snippet_${name})
  endif()
endforeach()
