# Builds only the parsers of external input and their fuzzers, so CAF and RocksDB are not needed.
# Requires clang.
find_package(PkgConfig REQUIRED)
include(Msgpack)
find_package(CLI11 2.1 REQUIRED)
find_package(nlohmann_json 3.11 REQUIRED)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  message(FATAL_ERROR "TROUPE_FUZZ requires clang, which provides libFuzzer")
endif()
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g1 -DNDEBUG")
# Instrument everything for coverage; only the harnesses link libFuzzer's main.
add_compile_options(-fsanitize=fuzzer-no-link)
add_compile_definitions(_GLIBCXX_ASSERTIONS)
add_subdirectory(raft)
add_subdirectory(codec)
add_subdirectory(cluster/placement)
add_subdirectory(tests/fuzz)
