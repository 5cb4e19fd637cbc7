# Troupe among a project's own sources, as FetchContent puts it there, too.
cmake_minimum_required(VERSION 3.25)
project(embedding LANGUAGES CXX)
# Compiles what is asked for, and not the library below it.
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)
set(TROUPE_APPS ON)
add_subdirectory(${TROUPE_SOURCE} troupe)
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
