# Makes the programs of users smaller. `link.sh size` in tests/consumers/ guards the result.

# A batch is one object file, which the linker takes whole. With a section for each function, it can drop what is not used.
foreach(library ${dunlin_libraries})
  target_compile_options(${library} PRIVATE -ffunction-sections -fdata-sections)
endforeach()

# dunlin_drop_unused is the linker's flag for that, if it has one. Identical code is not folded: GNU ld has no flag for it.
set(dunlin_drop_unused "")
if(NOT BUILD_SHARED_LIBS)
  include(CheckLinkerFlag)
  set(flag -Wl,--gc-sections)
  if(APPLE)
    set(flag -Wl,-dead_strip)
  endif()
  check_linker_flag(CXX ${flag} dunlin_can_drop_unused)
  if(dunlin_can_drop_unused)
    set(dunlin_drop_unused ${flag})
    # The plugins of a program may call functions that the program itself does not.
    target_link_options(dunlin_crdt INTERFACE "$<$<NOT:$<BOOL:$<TARGET_PROPERTY:ENABLE_EXPORTS>>>:${flag}>")
  endif()
endif()

# The batches on the path of each request keep -O3; python/optimisation.cmake lists them. `node` and `rest` have the start and the
# end of a node, membership, backups, and the answers to the tool. Only some requests pass through `shards` and `decisions`.
if(CMAKE_CXX_FLAGS_RELEASE MATCHES "-O3") # otherwise the user has chosen the flags
  set(batch ${PROJECT_BINARY_DIR}/batches/dunlin_lib)
  set_property(SOURCE ${batch}_node.cpp ${batch}_archive.cpp ${batch}_rest.cpp APPEND PROPERTY COMPILE_OPTIONS $<$<CONFIG:Release>:-Os>)
  set_property(SOURCE ${batch}_shards.cpp ${batch}_decisions.cpp APPEND PROPERTY COMPILE_OPTIONS $<$<CONFIG:Release>:-O2>)
endif()
