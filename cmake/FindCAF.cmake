# Debian's libcaf-dev 0.17.6 ships no CMake package of its own.
# Defines CAF::core and CAF_VERSION.
find_path(CAF_INCLUDE_DIR caf/config.hpp)
find_library(CAF_core_LIBRARY caf_core)
if(CAF_INCLUDE_DIR)
  set(CAF_VERSION unknown)
  file(GLOB caf_headers "${CAF_INCLUDE_DIR}/caf/config.hpp"
                        "${CAF_INCLUDE_DIR}/caf/detail/build_config.hpp")
  foreach(caf_header IN LISTS caf_headers)
    file(STRINGS "${caf_header}" caf_line REGEX "#define CAF_VERSION [0-9]+")
    if(caf_line MATCHES "CAF_VERSION ([0-9]+)")
      math(EXPR caf_major "${CMAKE_MATCH_1} / 10000")
      math(EXPR caf_minor "(${CMAKE_MATCH_1} / 100) % 100")
      math(EXPR caf_patch "${CMAKE_MATCH_1} % 100")
      set(CAF_VERSION "${caf_major}.${caf_minor}.${caf_patch}")
    endif()
  endforeach()
  # CAF 0.18 changed the API, so later versions are rejected too.
  if(NOT CAF_VERSION MATCHES "^0\\.17\\." OR CAF_VERSION VERSION_LESS 0.17.6)
    string(CONCAT caf_problem "Troupe needs CAF 0.17.6 or a later 0.17.x, but the version in "
           "${CAF_INCLUDE_DIR} is ${CAF_VERSION}. Install Debian's libcaf-dev, or set "
           "CAF_INCLUDE_DIR and CAF_core_LIBRARY to a build of 0.17.6.")
    if(CAF_FIND_REQUIRED)
      message(FATAL_ERROR "${caf_problem}")
    elseif(NOT CAF_FIND_QUIETLY)
      message(STATUS "${caf_problem}")
    endif()
    set(CAF_FOUND FALSE)
    return()
  endif()
endif()
set(CAF_core_FOUND ${CAF_core_LIBRARY})
include(FindPackageHandleStandardArgs)
find_package_handle_standard_args(CAF REQUIRED_VARS CAF_core_LIBRARY CAF_INCLUDE_DIR
                                  VERSION_VAR CAF_VERSION HANDLE_COMPONENTS)
if(CAF_FOUND AND NOT TARGET CAF::core)
  find_package(Threads REQUIRED)
  add_library(CAF::core UNKNOWN IMPORTED)
  set_target_properties(CAF::core PROPERTIES
    IMPORTED_LOCATION "${CAF_core_LIBRARY}"
    INTERFACE_INCLUDE_DIRECTORIES "${CAF_INCLUDE_DIR}")
  target_link_libraries(CAF::core INTERFACE Threads::Threads)
endif()
