# Dependencies of troupe::server_core beyond the library. Used by this build and installed.
find_package(nlohmann_json 3.11 REQUIRED)
find_package(CLI11 2.1 REQUIRED)
# Optional: without it, http/CMakeLists.txt uses jwt-cpp. libjwt 3 has a different API.
pkg_check_modules(LIBJWT IMPORTED_TARGET GLOBAL libjwt<3)
pkg_check_modules(PROMETHEUS REQUIRED IMPORTED_TARGET GLOBAL prometheus-cpp-core)
pkg_check_modules(LIBCRYPT REQUIRED IMPORTED_TARGET GLOBAL libcrypt)

# What a write allocates on one thread is freed on another, which jemalloc does faster than glibc.
# A sanitizer brings its own allocator.
option(TROUPE_JEMALLOC "Link servers with jemalloc, if it is installed" ON)
if(NOT TARGET troupe::allocator)
  add_library(troupe::allocator INTERFACE IMPORTED GLOBAL)
  if(TROUPE_JEMALLOC AND NOT TROUPE_SANITIZE AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
    pkg_check_modules(JEMALLOC IMPORTED_TARGET GLOBAL jemalloc)
    if(JEMALLOC_FOUND)
      execute_process(COMMAND ${CMAKE_NM} -D --defined-only ${JEMALLOC_LINK_LIBRARIES}
                      OUTPUT_VARIABLE jemalloc_symbols ERROR_QUIET)
      if(jemalloc_symbols MATCHES " free\n" AND NOT jemalloc_symbols MATCHES " aligned_alloc\n")
        message(FATAL_ERROR "${JEMALLOC_LINK_LIBRARIES} replaces free() but not aligned_alloc(), "
                            "so the server would crash: set TROUPE_JEMALLOC=OFF")
      endif()
      target_link_libraries(troupe::allocator INTERFACE PkgConfig::JEMALLOC)
      set(troupe_allocator_package jemalloc)
    elseif(CMAKE_PROJECT_NAME STREQUAL "troupe")
      message(FATAL_ERROR "jemalloc is missing: install libjemalloc-dev, or set TROUPE_JEMALLOC=OFF")
    endif()
  endif()
endif()
