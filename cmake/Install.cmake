# Installs the libraries and headers with their CMake and pkg-config files, and the programs.
include(GNUInstallDirs)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME development)
include(CMakePackageConfigHelpers)

# The folders of troupe::troupe. The server's folders install no internal headers.
set(troupe_libraries raft codec persistence actors groups cluster node durable backup processors)
set(troupe_package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/troupe)
foreach(folder IN LISTS troupe_libraries)
  install(TARGETS troupe_${folder} EXPORT troupeTargets)
endforeach()
install(TARGETS troupe_placement troupe_testing EXPORT troupeTargets)
# For users, troupe::groups provides the node and its backups, as in earlier releases.
if(PROJECT_IS_TOP_LEVEL)
  target_link_libraries(troupe_groups INTERFACE $<INSTALL_INTERFACE:troupe_backup>)
else()
  target_link_libraries(troupe_groups INTERFACE troupe_backup)
endif()
set(troupe_internal_folders ${troupe_libraries})
set(troupe_nacos_state_flag "")
if(TROUPE_NACOS)
  install(TARGETS troupe_nacos_state EXPORT troupeTargets)
  list(APPEND troupe_internal_folders nacos)
  # For users, troupe::processors provides the Nacos processors, as in earlier releases. Inside
  # Troupe's own build it must not. The linker takes nothing from an archive that is not used.
  if(PROJECT_IS_TOP_LEVEL)
    target_link_libraries(troupe_processors INTERFACE $<INSTALL_INTERFACE:troupe_nacos_state>)
  else()
    target_link_libraries(troupe_processors INTERFACE troupe_nacos_state)
  endif()
  set(troupe_nacos_state_flag -ltroupe_nacos_state)
endif()
install(DIRECTORY troupe DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
file(CONFIGURE OUTPUT INTERNAL.md CONTENT
     "The headers in this folder are internal. The public API is described in ../README.md.\n")
foreach(folder IN LISTS troupe_internal_folders ITEMS apps)
  install(FILES ${PROJECT_BINARY_DIR}/INTERNAL.md
          DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/troupe/${folder})
endforeach()
include(MovedHeaders)
set(troupe_header_lists "${PROJECT_SOURCE_DIR}/cmake/moved_headers.txt"
                        "${PROJECT_SOURCE_DIR}/cmake/released_headers.txt")
foreach(list IN LISTS troupe_header_lists)
  troupe_install_moved_headers("${list}" ${CMAKE_INSTALL_INCLUDEDIR}/troupe)
endforeach()

# An installed header can never be taken away, so only these internal headers are installed: the
# released ones, and those that an installed header includes. The includes are followed at install
# time, because editing a header does not configure the project again.
set(troupe_header_dir ${CMAKE_INSTALL_INCLUDEDIR}/troupe)
if(NOT IS_ABSOLUTE "${troupe_header_dir}")
  set(troupe_header_dir "\${CMAKE_INSTALL_PREFIX}/${troupe_header_dir}")
endif()
list(JOIN troupe_internal_folders "|" troupe_internal_pattern)
string(CONFIGURE [[
  function(troupe_install_internal_headers source destination)
    file(GLOB pending RELATIVE "${source}" "${source}/troupe/*.hpp")
    foreach(list IN LISTS ARGN)
      file(STRINGS "${list}" lines REGEX "^[^#]")
      string(REPLACE " " ";" paths "${lines}")
      list(APPEND pending ${paths})
    endforeach()
    while(pending)
      list(POP_FRONT pending header)
      if(seen_${header} OR NOT EXISTS "${source}/${header}")
        continue()
      endif()
      set(seen_${header} ON)
      if(header MATCHES "^(@troupe_internal_pattern@)/")
        cmake_path(GET header PARENT_PATH folder)
        file(INSTALL "${source}/${header}" DESTINATION "${destination}/${folder}")
      endif()
      file(STRINGS "${source}/${header}" includes REGEX "^#include \"")
      list(TRANSFORM includes REPLACE "^#include \"([^\"]*)\".*" "\\1")
      list(APPEND pending ${includes})
    endwhile()
    set(CMAKE_INSTALL_MANIFEST_FILES ${CMAKE_INSTALL_MANIFEST_FILES} PARENT_SCOPE)
  endfunction()
  troupe_install_internal_headers("@PROJECT_SOURCE_DIR@" "@troupe_header_dir@"
                                  "@troupe_header_lists@")
]] troupe_header_rules @ONLY)
install(CODE "${troupe_header_rules}")

install(EXPORT troupeTargets NAMESPACE troupe:: DESTINATION ${troupe_package_dir})
configure_package_config_file(cmake/troupeConfig.cmake.in
  ${PROJECT_BINARY_DIR}/troupeConfig.cmake
  INSTALL_DESTINATION ${troupe_package_dir})
# Every release builds the programs of earlier ones, so find_package(troupe 0.1) accepts 0.2.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/troupeConfigVersion.cmake
  COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_BINARY_DIR}/troupeConfig.cmake
  ${PROJECT_BINARY_DIR}/troupeConfigVersion.cmake
  cmake/FindCAF.cmake
  cmake/Msgpack.cmake
  cmake/Replication.cmake
  DESTINATION ${troupe_package_dir})

# Relative to the .pc file, so that `cmake --install --prefix` and a relocated tree work.
file(RELATIVE_PATH troupe_prefix_from_pc
  /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
foreach(package troupe troupe-replication)
  configure_file(cmake/${package}.pc.in ${PROJECT_BINARY_DIR}/${package}.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/${package}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endforeach()

# Separate components, because each needs further packages: server_core is a server without
# Nacos, and server adds the Nacos module.
if(TROUPE_APPS)
  install(TARGETS troupe_http troupe_typed_text trouped_options troupe_server_core
          EXPORT troupeServerCoreTargets)
  install(TARGETS troupe_server EXPORT troupeServerTargets)
  set(troupe_nacos_packages "")
  set(troupe_nacos_flags "")
  if(TROUPE_NACOS)
    install(TARGETS troupe_naming troupe_nacos troupe_grpc troupe_nacos_settings
            EXPORT troupeServerTargets)
    install(FILES cmake/NacosDependencies.cmake DESTINATION ${troupe_package_dir})
    set(troupe_nacos_packages "zlib libmariadb libnghttp2 simdjson yaml-0.1 libzip")
    set(troupe_nacos_flags "-ltroupe_nacos_settings -ltroupe_grpc -ltroupe_nacos -ltroupe_naming")
  endif()
  foreach(targets troupeServerCoreTargets troupeServerTargets)
    install(EXPORT ${targets} NAMESPACE troupe:: DESTINATION ${troupe_package_dir})
  endforeach()
  install(FILES cmake/ServerDependencies.cmake DESTINATION ${troupe_package_dir})
  foreach(package troupe-server-core troupe-server)
    configure_file(cmake/${package}.pc.in ${PROJECT_BINARY_DIR}/${package}.pc @ONLY)
    install(FILES ${PROJECT_BINARY_DIR}/${package}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
  endforeach()
endif()

foreach(program trouped troupectl troupe-simulator)
  if(TARGET ${program})
    install(TARGETS ${program} COMPONENT programs)
  endif()
endforeach()
