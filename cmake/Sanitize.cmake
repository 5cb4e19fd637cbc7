if(TROUPE_SANITIZE)
  add_compile_options(-fsanitize=${TROUPE_SANITIZE} -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${TROUPE_SANITIZE})
  if(TROUPE_SANITIZE MATCHES "undefined")
    add_compile_options(-fno-sanitize-recover=undefined)
  endif()
  # Checks indexes. The address sanitizer misses one that lands in another allocation.
  add_compile_definitions(_GLIBCXX_ASSERTIONS)
  # Compiles no slower than -O0 -g (15.0 s against 17.6 s for a unit with CAF) and runs faster.
  # Sanitizer reports need only line numbers.
  set(CMAKE_CXX_FLAGS_DEBUG "-Og -g1")
  # xxHash's always_inline functions are too large for -Og.
  add_compile_definitions($<$<CONFIG:Debug>:XXH_NO_INLINE_HINTS>)
endif()
