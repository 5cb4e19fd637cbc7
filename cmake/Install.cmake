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
set(troupe_default_libraries troupe::processors troupe::groups)
set(troupe_nacos_state_flag "")
if(TROUPE_NACOS)
  install(TARGETS troupe_nacos_state EXPORT troupeTargets)
  install(DIRECTORY nacos/state DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/troupe/nacos
          FILES_MATCHING PATTERN "*.hpp")
  list(PREPEND troupe_default_libraries troupe::nacos_state)
  set(troupe_nacos_state_flag -ltroupe_nacos_state)
endif()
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

# Components of their own, because each needs further packages: server_core is a server without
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
    set(troupe_nacos_packages "zlib libmariadb libnghttp2 yaml-0.1 libzip")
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

foreach(program trouped troupectl)
  if(TARGET ${program})
    install(TARGETS ${program} COMPONENT programs)
  endif()
endforeach()
