# A project that has only processors, and fetches Troupe from -DTROUPE_SOURCE=PATH.
cmake_minimum_required(VERSION 4.4)
project(only_processors LANGUAGES CXX)
include(FetchContent)
FetchContent_Declare(troupe SOURCE_DIR ${TROUPE_SOURCE})
FetchContent_MakeAvailable(troupe)

add_executable(counter ${TROUPE_SOURCE}/examples/counter/main.cpp)
target_link_libraries(counter PRIVATE troupe::replication)
install(TARGETS counter)
