# Most of the time of `pip install` goes into optimising. So only the batches that each request, save and replicated write
# passes through are optimised fully. `./run bench counts` guards these paths.
#
# The linker keeps the first copy of a template that several batches have, so the lists of batches begin with the hot ones.
if(NOT CMAKE_BUILD_TYPE STREQUAL "Release" OR NOT CMAKE_CXX_FLAGS_RELEASE MATCHES "-O3")
  return() # the user has chosen other flags
endif()

set(hot "/(dunlin_crdt_|dunlin_net_|dunlin_lib_(features|core|space|store|calls|rules|service|transact)|_native_rest)[^/]*$")
foreach(target dunlin_crdt dunlin_net dunlin_lib dunlin_gateway dunlin_table dunlin _native)
  if(NOT TARGET ${target})
    continue()
  endif()
  get_target_property(batches ${target} SOURCES)
  list(FILTER batches INCLUDE REGEX "/batches/[^/]+$")
  foreach(batch ${batches})
    set(level -O1)
    if(batch MATCHES "${hot}")
      set(level -O2)
    endif()
    set_property(SOURCE ${batch} TARGET_DIRECTORY ${target} APPEND PROPERTY COMPILE_OPTIONS ${level})
  endforeach()
endforeach()
