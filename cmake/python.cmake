# For `./run tests python`: the C++ node that the Python nodes meet.
dunlin_program(python_peer tests/python/peer.cpp)
dunlin_program(python_writer tests/python/writer.cpp)
target_link_libraries(python_writer PRIVATE dunlin_gateway)
add_dependencies(python_peer python_writer)
set_target_properties(python_peer python_writer PROPERTIES EXCLUDE_FROM_ALL ON)

# With this file, python/CMakeLists.txt links the libraries of this build instead of compiling them again.
if(TARGET dunlin_ahead AND NOT DUNLIN_INSTALL)
  file(GENERATE OUTPUT ${PROJECT_BINARY_DIR}/for_python.cmake CONTENT "
target_include_directories(_native PRIVATE ${dunlin_include} $<TARGET_PROPERTY:Boost::headers,INTERFACE_INCLUDE_DIRECTORIES>)
target_compile_definitions(_native PRIVATE BOOST_ASIO_SEPARATE_COMPILATION DUNLIN_WITH_GATEWAY)
target_compile_options(_native PRIVATE $<IF:$<CONFIG:Debug>,-O0,-O2>)
target_link_libraries(_native PRIVATE $<FILTER:$<TARGET_OBJECTS:dunlin_ahead>,EXCLUDE,pch> $<TARGET_FILE:dunlin_gateway>
  $<TARGET_FILE:dunlin_lib> $<TARGET_FILE:OpenSSL::SSL> $<TARGET_FILE:OpenSSL::Crypto>
  $<TARGET_FILE:dunlin_net> $<TARGET_FILE:dunlin_crdt> $<TARGET_FILE:Boost::json>
  ${sodium_LIBRARY} $<TARGET_FILE:absl::time> $<TARGET_FILE:absl::time_zone> ${zstd_LIBRARY} ${SQLite3_LIBRARIES})
")
endif()
