troupe_folder(codec DEPENDS troupe::raft
              PRIVATE_DEPENDS msgpackc-cxx PkgConfig::XXHASH OpenSSL::Crypto fmt::fmt)

# utfcpp consists of headers, so users of the installed library do not need it. Its CMake package
# has different targets in versions 3 and 4.
find_path(UTFCPP_INCLUDE_DIR utf8.h PATH_SUFFIXES utf8cpp REQUIRED)
target_include_directories(troupe_codec SYSTEM PRIVATE "${UTFCPP_INCLUDE_DIR}")

# Runs in every build, because no file tells reliably that the commit has changed.
set(TROUPE_COMMIT "$ENV{TROUPE_COMMIT}"
    CACHE STRING "The commit to report, for sources without a git history")
if(NOT TROUPE_COMMIT MATCHES "^[0-9a-f]*$")
  message(FATAL_ERROR "TROUPE_COMMIT must be lower-case hexadecimal, not ${TROUPE_COMMIT}")
endif()
set(release_source "${CMAKE_CURRENT_BINARY_DIR}/release.cpp")
add_custom_target(troupe_release BYPRODUCTS "${release_source}"
  COMMAND ${CMAKE_COMMAND} -DOUT=${release_source} -DSOURCE=${PROJECT_SOURCE_DIR}
          -DVERSION=${PROJECT_VERSION} -DCOMMIT=${TROUPE_COMMIT}
          -P "${PROJECT_SOURCE_DIR}/cmake/WriteRelease.cmake" VERBATIM)
add_dependencies(troupe_codec troupe_release)
target_sources(troupe_codec PRIVATE "${release_source}")
