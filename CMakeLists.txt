cmake_minimum_required(VERSION 3.25)
project(troupe VERSION 0.1.0 LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# An archive does not wait for those that it needs when it is linked.
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)
list(APPEND CMAKE_MODULE_PATH "${CMAKE_CURRENT_SOURCE_DIR}/cmake")

option(TROUPE_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(TROUPE_BENCH "Build the load generators" ${PROJECT_IS_TOP_LEVEL})
option(TROUPE_APPS "Build trouped, troupectl and the HTTP interface" ${PROJECT_IS_TOP_LEVEL})
option(TROUPE_FUZZ "Build the fuzzing harnesses and nothing else" OFF)
option(TROUPE_LINE_NUMBERS "Line numbers for stacks and profiles" OFF)
set(TROUPE_SANITIZE "" CACHE STRING "Sanitizers for every target, as -fsanitize takes them")

# Stacks and profiles have the names of functions in any case, and the code is the same.
if(TROUPE_LINE_NUMBERS)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1 -DNDEBUG")
else()
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -DNDEBUG")
endif()
# GCC collects its garbage from 128 MiB on, again and again in units that need a gigabyte anyway.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=786432>)

include(Sanitize)
include(Ccache)
include(Folder)
include(Precompiled)

if(TROUPE_FUZZ)
  include(Fuzz)
  return()
endif()

# Whoever has this among his own sources links what is found here, too.
set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL ON)
find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(Boost 1.74 REQUIRED)
find_package(RocksDB 7.8 REQUIRED)
find_package(msgpack REQUIRED NAMES msgpackc-cxx msgpack-cxx msgpack)
find_package(spdlog 1.10 REQUIRED)
find_package(nlohmann_json 3.11 REQUIRED)
find_package(CAF 0.17.6 REQUIRED COMPONENTS core)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET GLOBAL libxxhash)

# In actors/links/asio.cpp, which relies on how GCC emits inline functions.
add_compile_definitions($<$<CXX_COMPILER_ID:GNU>:BOOST_ASIO_SEPARATE_COMPILATION>)

# The arrow of the design: a folder may include only what stands left of it.
#   raft <- codec <- persistence <- actors <- groups <- processors <- naming <- http <- grpc <- apps
add_subdirectory(raft)
add_subdirectory(codec)
add_subdirectory(persistence)
add_subdirectory(actors)
add_subdirectory(groups)
add_subdirectory(processors)
add_subdirectory(nacos/state)
if(TROUPE_APPS)
  include(ServerDependencies)
  troupe_precompile(json HEADERS "\"http/wire/json_instances.hpp\"" ${troupe_socket_headers}
                    DEPENDS troupe::raft nlohmann_json::nlohmann_json Boost::headers)
  add_subdirectory(nacos/naming)
  add_subdirectory(http)
  add_subdirectory(nacos/grpc)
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
