# Debian packages. `cpack` in a build directory creates troupe_….deb, with the programs and their
# services, and troupe-dev_….deb, with the library. Either can be installed alone, so both have the
# manual, laid out as in the sources to keep its links working.
find_package(Python3 COMPONENTS Interpreter)
if(NOT Python3_FOUND)
  message(STATUS "Without Python, the installed manual lacks its generated pages")
endif()
function(troupe_install_generated_pages package component)
  set(program "")
  if(TARGET troupectl)
    set(program "$<TARGET_FILE:troupectl>")
  endif()
  if(Python3_FOUND)
    install(CODE "
      set(python \"${Python3_EXECUTABLE}\")
      set(troupectl \"${program}\")
      set(manual \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DATADIR}/doc/${package}\")
      include(\"${PROJECT_SOURCE_DIR}/cmake/InstallManual.cmake\")" COMPONENT ${component})
  endif()
endfunction()

install(FILES README.md LICENSE SECURITY.md DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/troupe-dev)
install(DIRECTORY deploy docs examples DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/troupe-dev
        REGEX "/(build|node_modules|__pycache__|\\.venv)$" EXCLUDE PATTERN "*.md.in" EXCLUDE)
troupe_install_generated_pages(troupe-dev development)
# The licences of the libraries whose headers put code into both packages. These files
# exist only on Debian and its derivatives.
foreach(library libboost-dev libcaf-dev libcli11-dev libfmt-dev libmsgpack-cxx-dev libspdlog-dev
                libutfcpp-dev nlohmann-json3-dev)
  set(licence /usr/share/doc/${library}/copyright)
  install(FILES ${licence} DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/troupe-dev/licenses
          RENAME ${library} OPTIONAL)
  if(TARGET trouped)
    install(FILES ${licence} DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/troupe/licenses
            RENAME ${library} OPTIONAL COMPONENT programs)
  endif()
endforeach()
if(TARGET trouped)
  install(FILES README.md CHANGELOG.md LICENSE SECURITY.md
          DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/troupe
          COMPONENT programs)
  install(DIRECTORY deploy docs DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/troupe COMPONENT programs
          PATTERN "*.md.in" EXCLUDE)
  troupe_install_generated_pages(troupe programs)
  install(DIRECTORY deploy/grafana deploy/prometheus
          DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe COMPONENT programs)
  install(CODE "
    set(troupectl \"$<TARGET_FILE:troupectl>\")
    set(share \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DATADIR}\")
    include(\"${PROJECT_SOURCE_DIR}/cmake/InstallPages.cmake\")" COMPONENT programs)
  # Only with a DESTDIR, as in packaging: `cmake --install --prefix` must stay inside its prefix.
  install(CODE "
    if(NOT \"\$ENV{DESTDIR}\" STREQUAL \"\")
      file(INSTALL \"${PROJECT_SOURCE_DIR}/deploy/node.toml\" DESTINATION /etc/troupe)
      file(INSTALL \"${PROJECT_SOURCE_DIR}/deploy/backup.env\" DESTINATION /etc/troupe
           PERMISSIONS OWNER_READ OWNER_WRITE)
      file(INSTALL \"${PROJECT_SOURCE_DIR}/deploy/troupe.logrotate\" DESTINATION /etc/logrotate.d
           RENAME troupe)
      file(INSTALL \"${PROJECT_SOURCE_DIR}/deploy/troupe.service\"
           \"${PROJECT_SOURCE_DIR}/deploy/troupe-restart.service\"
           \"${PROJECT_SOURCE_DIR}/deploy/troupe-backup.service\"
           \"${PROJECT_SOURCE_DIR}/deploy/troupe-backup.timer\"
           DESTINATION /lib/systemd/system)
    endif()" COMPONENT programs)
  set(CPACK_PRE_BUILD_SCRIPTS "${PROJECT_SOURCE_DIR}/cmake/PackageRuntime.cmake")
  set(CPACK_TROUPE_COMPILER "${CMAKE_CXX_COMPILER}")
  set(CPACK_TROUPE_RUNTIME_LICENCE "${PROJECT_BINARY_DIR}/gcc-runtime")
  configure_file(cmake/gcc-runtime.txt.in "${CPACK_TROUPE_RUNTIME_LICENCE}" @ONLY)
endif()

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME troupe)
set(CPACK_PACKAGE_VERSION ${PROJECT_VERSION})
set(CPACK_PACKAGE_CONTACT "Troupe <troupe@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Multi-Raft actor server")
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_ALL programs development)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)

set(CPACK_DEBIAN_PROGRAMS_PACKAGE_NAME troupe)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SECTION net)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_DEPENDS adduser)
# For troupectl with an https:// endpoint and no --tls-authority.
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_RECOMMENDS ca-certificates)
set(CPACK_COMPONENT_PROGRAMS_DESCRIPTION
    "Runs replicated actors, each in its own Raft group. Includes a key-value store
and a Nacos-compatible service registry and configuration service.
trouped is the server, and troupectl is its command-line client. The test kits
of the SDKs use troupe-simulator.")
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_CONTROL_EXTRA
    "${PROJECT_SOURCE_DIR}/deploy/debian/conffiles"
    "${PROJECT_SOURCE_DIR}/deploy/debian/postinst"
    "${PROJECT_SOURCE_DIR}/deploy/debian/prerm"
    "${PROJECT_SOURCE_DIR}/deploy/debian/postrm")

set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_NAME troupe-dev)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS
    "libboost-dev, libcaf-dev, libfmt-dev, libmsgpack-cxx-dev, librocksdb-dev, libspdlog-dev, libssl-dev, libxxhash-dev, pkg-config")
# For troupe::server.
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_RECOMMENDS
    "libcli11-dev, libcrypt-dev, libjemalloc-dev, libjwt-dev, libmariadb-dev, libnghttp2-dev, libyaml-dev, libzip-dev, nlohmann-json3-dev, prometheus-cpp-dev, zlib1g-dev")
set(CPACK_COMPONENT_DEVELOPMENT_DESCRIPTION
    "Headers, static libraries, the manual and examples for writing your own
processors, servers and clients in C++. They need GCC 16 and, for
find_package, CMake 4.4, which Debian 12 and 13 do not provide.")
include(CPack)
