find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM)
  # Without the sloppiness settings, precompiled headers make every build miss the cache. Paths are
  # relative to the checkout, so checkouts share results. In depend mode, a miss needs no extra
  # preprocessor run. ccache does not recognise GCC behind a wrapper script, and then compiles
  # precompiled headers again in each checkout.
  set(troupe_compiler_type clang)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    set(troupe_compiler_type gcc)
  endif()
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env
      CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
      CCACHE_COMPILERTYPE=${troupe_compiler_type}
      CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 ${CCACHE_PROGRAM})
  # Otherwise Clang rejects a cached precompiled header, because the headers' times differ.
  add_compile_options("$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")
endif()
