cmake_minimum_required(VERSION 4.4)
project(troupe VERSION 0.7.0 LANGUAGES CXX)
if((CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16) OR
   (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "Troupe needs GCC 16 or Clang 22, but ${CMAKE_CXX_COMPILER} has version "
          "${CMAKE_CXX_COMPILER_VERSION}. Delete ${CMAKE_BINARY_DIR}, and name a newer compiler in "
          "CXX or use the portable build of docs/how-to/deploy.md.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# There are no modules, and scanning for them would preprocess each source twice.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# Static libraries build without waiting for their dependencies.
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)
list(APPEND CMAKE_MODULE_PATH "${CMAKE_CURRENT_SOURCE_DIR}/cmake")

option(TROUPE_NACOS "Build the Nacos module and its processors" ON)
include(CMakeDependentOption)
cmake_dependent_option(TROUPE_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL} TROUPE_NACOS OFF)
option(TROUPE_BENCH "Build the load generators" ${PROJECT_IS_TOP_LEVEL})
option(TROUPE_APPS "Build the server libraries, trouped and troupectl" ${PROJECT_IS_TOP_LEVEL})
option(TROUPE_FUZZ "Build the fuzzing harnesses and nothing else" OFF)
option(TROUPE_LINE_NUMBERS "Add line numbers to stack traces and profiles" OFF)
option(TROUPE_STATIC_ROCKSDB "Link RocksDB statically even if it has a shared library" OFF)
set(TROUPE_SANITIZE "" CACHE STRING "Sanitizers for all targets, as a value of -fsanitize")

# Function names are always available, and -g1 does not change the generated code.
if(TROUPE_LINE_NUMBERS)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1 -DNDEBUG")
else()
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -DNDEBUG")
endif()
# By default GCC collects garbage from 128 MiB on, which wastes time in units that need 1 GiB.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=786432>)
# A fused multiply-add rounds once instead of twice, and only some processors have one. Replicas
# would then compute different values. raft/CMakeLists.txt passes this on to users' targets.
add_compile_options(-ffp-contract=off)
# char is signed on x86-64 and unsigned on ARM64, where `c > ' '` would give another result for a
# non-ASCII byte. Not passed on to users, because it would change the meaning of their code.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_compile_options(-fsigned-char)
endif()
# The libraries may be linked into a shared library. Programs get the same flags, because they share
# precompiled headers with the libraries. Without interposition, functions are inlined and called
# directly, as in an executable. The TLS model stays the default: the linker turns it into direct
# access in a program, whereas initial-exec can make dlopen() fail.
add_compile_options(-fPIC -fno-semantic-interposition)
# Not passed on to users, whose messages may have no type IDs.
add_compile_definitions(CAF_ENABLE_TYPE_ID_CHECKS)

include(Sanitize)
include(Ccache)
include(Folder)
include(Precompiled)

if(TROUPE_FUZZ)
  include(Fuzz)
  return()
endif()

# A project that embeds Troupe must be able to link these imported targets.
set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL ON)
find_package(Threads REQUIRED)
# Before glibc 2.34, threads are a separate library, which even std::call_once needs.
link_libraries(${CMAKE_THREAD_LIBS_INIT})
find_package(PkgConfig REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(Boost 1.74 REQUIRED)
# Given a version, RocksDB's package rejects every other major version.
find_package(RocksDB REQUIRED)
if(RocksDB_VERSION VERSION_LESS 7.8)
  message(FATAL_ERROR "Troupe needs RocksDB 7.8 or later, found ${RocksDB_VERSION}")
endif()
if(TROUPE_STATIC_ROCKSDB OR NOT TARGET RocksDB::rocksdb-shared)
  set(troupe_rocksdb RocksDB::rocksdb)
else()
  set(troupe_rocksdb RocksDB::rocksdb-shared)
endif()
include(Msgpack)
find_package(fmt 9 REQUIRED)
find_package(spdlog 1.10 REQUIRED)
find_package(nlohmann_json 3.11 REQUIRED)
find_package(CAF 0.17.6 REQUIRED COMPONENTS core)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET GLOBAL libxxhash)

# Asio is compiled once, in actors/links/asio.cpp. This relies on how GCC emits inline functions.
add_compile_definitions($<$<CXX_COMPILER_ID:GNU>:BOOST_ASIO_SEPARATE_COMPILATION>)

# A folder may include only itself and the folders to its left:
#   raft <- codec <- persistence <- actors <- groups <- cluster <- node <- durable <- backup
#        <- processors <- http <- server <- nacos <- apps
# The public headers in troupe/ have no library of their own; tests/tidy/tidy.py gives each a layer.
add_subdirectory(raft)
add_subdirectory(codec)
add_subdirectory(persistence)
add_subdirectory(actors)
add_subdirectory(groups)
add_subdirectory(cluster)
add_subdirectory(node)
add_subdirectory(durable)
add_subdirectory(backup)
add_subdirectory(processors)
if(TROUPE_NACOS)
  add_subdirectory(nacos/state)
endif()
if(TROUPE_APPS)
  include(ServerDependencies)
  troupe_precompile(json HEADERS "\"http/wire/json_instances.hpp\"" ${troupe_socket_headers}
                    DEPENDS troupe::raft nlohmann_json::nlohmann_json Boost::headers)
  add_subdirectory(http)
  add_subdirectory(server)
  if(TROUPE_NACOS)
    include(NacosDependencies)
    add_subdirectory(nacos/naming)
    add_subdirectory(nacos)
    add_subdirectory(nacos/grpc)
    add_subdirectory(nacos/module)
  endif()
  add_subdirectory(apps)
endif()
if(TROUPE_BENCH)
  add_subdirectory(bench)
endif()
if(TROUPE_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
include(Install)
if(PROJECT_IS_TOP_LEVEL)
  include(Package)
else()
  include(Embed)
endif()
