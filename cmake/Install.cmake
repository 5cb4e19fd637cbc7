# find_package(troupe) and pkg-config for those who build on the library; the programs when they are
# built.
include(GNUInstallDirs)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME development)
include(CMakePackageConfigHelpers)

# What a program links is what its folder may include: HTTP is the server's own.
set(troupe_libraries raft codec persistence actors groups processors)
set(troupe_package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/troupe)
foreach(folder IN LISTS troupe_libraries)
  install(TARGETS troupe_${folder} EXPORT troupeTargets)
  install(DIRECTORY ${folder}/ DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/troupe/${folder}
          FILES_MATCHING PATTERN "*.hpp")
endforeach()
install(TARGETS troupe_nacos_state EXPORT troupeTargets)
install(DIRECTORY nacos/state DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/troupe/nacos
        FILES_MATCHING PATTERN "*.hpp")
install(DIRECTORY troupe DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
include(MovedHeaders)
troupe_install_moved_headers("${PROJECT_SOURCE_DIR}/cmake/moved_headers.txt"
                             ${CMAKE_INSTALL_INCLUDEDIR}/troupe)
install(EXPORT troupeTargets NAMESPACE troupe:: DESTINATION ${troupe_package_dir})
configure_package_config_file(cmake/troupeConfig.cmake.in
  ${PROJECT_BINARY_DIR}/troupeConfig.cmake
  INSTALL_DESTINATION ${troupe_package_dir})
write_basic_package_version_file(${PROJECT_BINARY_DIR}/troupeConfigVersion.cmake
  COMPATIBILITY SameMinorVersion)
install(FILES ${PROJECT_BINARY_DIR}/troupeConfig.cmake
  ${PROJECT_BINARY_DIR}/troupeConfigVersion.cmake
  cmake/FindCAF.cmake
  DESTINATION ${troupe_package_dir})

# Relative to where the file lies, so that `cmake --install --prefix` and a moved tree work.
file(RELATIVE_PATH troupe_prefix_from_pc
  /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
configure_file(cmake/troupe.pc.in ${PROJECT_BINARY_DIR}/troupe.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/troupe.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)

# One header, and a component of its own: who uses the library alone needs fewer packages.
if(TARGET troupe_server)
  install(TARGETS troupe_naming troupe_http troupe_nacos troupe_grpc troupe_typed_text trouped_options
          troupe_server EXPORT troupeServerTargets)
  install(EXPORT troupeServerTargets NAMESPACE troupe:: DESTINATION ${troupe_package_dir})
  install(FILES cmake/ServerDependencies.cmake DESTINATION ${troupe_package_dir})
  install(FILES server/server.hpp DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/troupe/server)
  configure_file(cmake/troupe-server.pc.in ${PROJECT_BINARY_DIR}/troupe-server.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/troupe-server.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endif()

foreach(program trouped troupectl)
  if(TARGET ${program})
    install(TARGETS ${program} COMPONENT programs)
  endif()
endforeach()
