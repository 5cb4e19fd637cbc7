# Installs the libraries and headers with their CMake and pkg-config files, and the programs.
include(GNUInstallDirs)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME development)
include(CMakePackageConfigHelpers)

set(troupe_libraries raft codec persistence actors groups cluster node durable backup processors)
set(troupe_internal_folders ${troupe_libraries})
set(troupe_nacos_state_flag "")
if(TROUPE_NACOS)
  list(APPEND troupe_libraries nacos_state)
  list(APPEND troupe_internal_folders nacos)
  set(troupe_nacos_state_flag -ltroupe_nacos_state)
endif()

# The targets that users link, besides those of the test kit and the server.
foreach(name replication troupe)
  add_library(troupe_${name} INTERFACE)
  set_target_properties(troupe_${name} PROPERTIES EXPORT_NAME ${name})
  add_library(troupe::${name} ALIAS troupe_${name})
endforeach()
target_link_libraries(troupe_replication INTERFACE troupe::node)
list(GET troupe_libraries -1 troupe_top_library)
target_link_libraries(troupe_troupe INTERFACE troupe::${troupe_top_library})
# For users, the test kit and the servers include troupe::troupe, as they do with pkg-config.
foreach(target troupe_testing troupe_server_core)
  if(TARGET ${target} AND PROJECT_IS_TOP_LEVEL)
    target_link_libraries(${target} INTERFACE $<INSTALL_INTERFACE:troupe_troupe>)
  elseif(TARGET ${target})
    target_link_libraries(${target} INTERFACE troupe_troupe)
  endif()
endforeach()

set(troupe_package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/troupe)
foreach(name IN LISTS troupe_libraries ITEMS placement testing replication troupe)
  install(TARGETS troupe_${name} EXPORT troupeTargets)
endforeach()
install(DIRECTORY troupe DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})

# An internal header is installed only if a public one includes it, directly or not. The includes
# are followed at install time, because editing a header does not configure the project again.
set(troupe_header_dir ${CMAKE_INSTALL_INCLUDEDIR}/troupe)
if(NOT IS_ABSOLUTE "${troupe_header_dir}")
  set(troupe_header_dir "\${CMAKE_INSTALL_PREFIX}/${troupe_header_dir}")
endif()
list(JOIN troupe_internal_folders "|" troupe_internal_pattern)
string(CONFIGURE [[
  function(troupe_install_internal_headers source destination)
    file(GLOB pending RELATIVE "${source}" "${source}/troupe/*.hpp")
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
  troupe_install_internal_headers("@PROJECT_SOURCE_DIR@" "@troupe_header_dir@")
]] troupe_header_rules @ONLY)
install(CODE "${troupe_header_rules}")

install(EXPORT troupeTargets NAMESPACE troupe:: DESTINATION ${troupe_package_dir})
configure_package_config_file(cmake/troupeConfig.cmake.in
  ${PROJECT_BINARY_DIR}/troupeConfig.cmake
  INSTALL_DESTINATION ${troupe_package_dir})
# find_package(troupe 0.1) accepts every later 0.x release.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/troupeConfigVersion.cmake
  COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_BINARY_DIR}/troupeConfig.cmake
  ${PROJECT_BINARY_DIR}/troupeConfigVersion.cmake
  cmake/FindCAF.cmake
  cmake/Msgpack.cmake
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

foreach(program trouped troupectl troupe-simulator)
  if(TARGET ${program})
    install(TARGETS ${program} COMPONENT programs)
  endif()
endforeach()
