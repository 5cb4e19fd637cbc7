if(TROUPE_SANITIZE)
  add_compile_options(-fsanitize=${TROUPE_SANITIZE} -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${TROUPE_SANITIZE})
  if(TROUPE_SANITIZE MATCHES "undefined")
    add_compile_options(-fno-sanitize-recover=undefined)
    set(unchecked "${PROJECT_SOURCE_DIR}/tests/sanitizers/undefined.txt")
    if(CMAKE_GENERATOR STREQUAL "Ninja")  # so that checkouts share the compiler cache
      cmake_path(RELATIVE_PATH unchecked BASE_DIRECTORY "${CMAKE_BINARY_DIR}")
    endif()
    add_compile_options($<$<CXX_COMPILER_ID:Clang>:-fsanitize-ignorelist=${unchecked}>)
  endif()
  # Checks indexes. The address sanitizer misses one that lands in another allocation.
  add_compile_definitions(_GLIBCXX_ASSERTIONS)
  # Chosen for compile time: GCC is no slower with -Og than with -O0, and its result runs faster.
  # Sanitizer reports need only line numbers.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    set(CMAKE_CXX_FLAGS_DEBUG "-Og -g1")
  else()
    set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g1")
  endif()
  # xxHash's always_inline functions are too large for -Og.
  add_compile_definitions($<$<CONFIG:Debug>:XXH_NO_INLINE_HINTS>)
endif()
