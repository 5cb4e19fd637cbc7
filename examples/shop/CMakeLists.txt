# A template for an app: copy this folder and rename things. It builds against the installed
# package, or against a git repository with -DTROUPE_GIT=URL -DTROUPE_COMMIT=TAG.
cmake_minimum_required(VERSION 4.4)
project(shop LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

if(TROUPE_GIT)
  set(TROUPE_COMMIT main CACHE STRING "The branch, tag or commit of Troupe")
  option(TROUPE_APPS "Build Troupe's server libraries" ON)
  option(TROUPE_NACOS "Build the Nacos module" OFF)
  include(FetchContent)
  FetchContent_Declare(troupe GIT_REPOSITORY ${TROUPE_GIT} GIT_TAG ${TROUPE_COMMIT})
  FetchContent_MakeAvailable(troupe)
else()
  find_package(troupe 0.1 REQUIRED COMPONENTS server_core)
endif()

add_executable(shop main.cpp)
target_link_libraries(shop PRIVATE troupe::server_core)

enable_testing()
add_executable(failover_test failover_test.cpp)
target_link_libraries(failover_test PRIVATE troupe::testing)
add_test(NAME failover COMMAND failover_test)

add_executable(processes_test processes_test.cpp)
target_link_libraries(processes_test PRIVATE troupe::testing)
add_test(NAME processes COMMAND processes_test $<TARGET_FILE:shop>)
