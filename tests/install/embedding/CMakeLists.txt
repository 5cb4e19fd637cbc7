# Troupe among a project's own sources, from a directory or from a git address.
# install_test.sh tries the first; for the second add -DTROUPE_GIT=file://PATH -DTROUPE_COMMIT=main.
cmake_minimum_required(VERSION 3.25)
project(embedding LANGUAGES CXX)
# Compiles what is asked for, and not the library below it.
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)
set(TROUPE_APPS ON)
if(TROUPE_GIT)
  include(FetchContent)
  FetchContent_Declare(troupe GIT_REPOSITORY ${TROUPE_GIT} GIT_TAG ${TROUPE_COMMIT})
  FetchContent_MakeAvailable(troupe)
else()
  add_subdirectory(${TROUPE_SOURCE} troupe)
endif()
add_executable(counter ${COUNTER}/main.cpp)
target_link_libraries(counter PRIVATE troupe::troupe)
# What find_package lets one include: today's paths, earlier ones, and both without the prefix.
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/paths.cpp "
#include <troupe/apps/server.hpp>
#include <troupe/groups/node.hpp>
#include <troupe/raft/machine.hpp>
#include <groups/node.hpp>
#include <raft/machine.hpp>
")
add_library(paths STATIC ${CMAKE_CURRENT_BINARY_DIR}/paths.cpp)
target_link_libraries(paths PRIVATE troupe::troupe)
add_executable(own_cluster ${COUNTER}/../own_cluster/main.cpp)
target_link_libraries(own_cluster PRIVATE troupe::server)
