# Rules for `cmake --install` and `cpack`, with the files that find_package(dunlin) and pkg-config need. Headers go below
# include/dunlin/, in the same layout as in the source tree. All paths are relative, so an installed tree can be moved.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

get_target_property(dunlin_type dunlin_lib TYPE)
if(dunlin_type STREQUAL STATIC_LIBRARY)
  set(dunlin_static 1)
else()
  set(dunlin_static 0)
  set(origin "$ORIGIN")
  if(APPLE)
    set(origin @loader_path)
  endif()
  set_target_properties(${dunlin_libraries} PROPERTIES INSTALL_RPATH "${origin}")
  file(RELATIVE_PATH to_libraries ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBDIR})
  if(TARGET dunlin)
    set_target_properties(dunlin PROPERTIES INSTALL_RPATH "${origin}/${to_libraries}")
  endif()
endif()
install(TARGETS ${dunlin_libraries} EXPORT dunlin)
if(TARGET dunlin)
  install(TARGETS dunlin)
endif()
include(${CMAKE_CURRENT_LIST_DIR}/headers.cmake)
dunlin_install_headers()
dunlin_install_header(${dunlin_include}/dunlin/dunlin.hpp dunlin.hpp)

set(dunlin_config_dir ${CMAKE_INSTALL_LIBDIR}/cmake/dunlin)
install(EXPORT dunlin NAMESPACE dunlin:: FILE dunlin-targets.cmake DESTINATION ${dunlin_config_dir})
configure_package_config_file(${PROJECT_SOURCE_DIR}/cmake/dunlin-config.cmake.in
  ${PROJECT_BINARY_DIR}/dunlin-config.cmake INSTALL_DESTINATION ${dunlin_config_dir})
# The version that a program names is the oldest that it accepts.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/dunlin-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(FILES ${PROJECT_BINARY_DIR}/dunlin-config.cmake ${PROJECT_BINARY_DIR}/dunlin-config-version.cmake
  ${PROJECT_SOURCE_DIR}/cmake/Findsodium.cmake ${PROJECT_SOURCE_DIR}/cmake/Findzstd.cmake ${PROJECT_SOURCE_DIR}/cmake/find_library.cmake
  DESTINATION ${dunlin_config_dir})

# Users of the static library must also link its dependencies. The shared library loads them by itself.
set(dunlin_requires)
if(dunlin_static)
  set(dunlin_requires "libsodium libzstd sqlite3 absl_time")
endif()
if(dunlin_static AND DUNLIN_GATEWAY AND APPLE) # its linker has no --as-needed
  string(APPEND dunlin_requires " libssl libcrypto")
elseif(dunlin_static AND DUNLIN_GATEWAY)
  set(dunlin_gateway_libs "-Wl,--push-state,--as-needed,-lssl,-lcrypto,--pop-state") # linked only if the gateway is used
endif()
file(RELATIVE_PATH dunlin_prefix ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
string(REGEX REPLACE "/$" "" dunlin_prefix "${dunlin_prefix}")
configure_file(${PROJECT_SOURCE_DIR}/cmake/dunlin.pc.in ${PROJECT_BINARY_DIR}/dunlin.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/dunlin.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)

# Packages are made only if dunlin is the top-level project.
if(PROJECT_IS_TOP_LEVEL)
  set(CPACK_GENERATOR DEB TGZ)
  set(CPACK_PACKAGE_VENDOR dunlin)
  set(CPACK_PACKAGE_CONTACT "The authors of dunlin")
  set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Replicated objects for C++20 services")
  set(CPACK_RESOURCE_FILE_LICENSE ${PROJECT_SOURCE_DIR}/LICENSE)
  set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
  set(CPACK_DEBIAN_PACKAGE_SECTION libdevel)
  # Debian's Boost packages have the version in their names, and the headers must be those that dunlin was compiled with. Each of
  # these -dev packages also installs the runtime library that the program and the shared libraries need.
  set(boost ${Boost_VERSION_MAJOR}.${Boost_VERSION_MINOR})
  set(CPACK_DEBIAN_PACKAGE_DEPENDS
    "libboost${boost}-dev, libboost-json${boost}-dev, libsodium-dev, libsqlite3-dev (>= 3.37), libzstd-dev, libabsl-dev")
  if(DUNLIN_GATEWAY)
    string(APPEND CPACK_DEBIAN_PACKAGE_DEPENDS ", libssl-dev")
  endif()
  include(CPack)
endif()
