# A project that embeds Troupe, from a directory (-DTROUPE_SOURCE=PATH) or a git repository
# (-DTROUPE_GIT=file://PATH -DTROUPE_COMMIT=main). EXAMPLES is the examples folder of any release
# that has own_cluster. install_test.sh builds only `paths`; the programs need a full Troupe build.
cmake_minimum_required(VERSION 3.25)
project(embedding LANGUAGES CXX)
# Lets `paths` compile without building Troupe's libraries first.
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)
set(TROUPE_APPS ON)
if(TROUPE_GIT)
  include(FetchContent)
  FetchContent_Declare(troupe GIT_REPOSITORY ${TROUPE_GIT} GIT_TAG ${TROUPE_COMMIT})
  FetchContent_MakeAvailable(troupe)
else()
  add_subdirectory(${TROUPE_SOURCE} troupe)
endif()

add_executable(counter ${EXAMPLES}/counter/main.cpp)
target_link_libraries(counter PRIVATE troupe::troupe)
# Uses a Nacos processor, which this target has always provided.
add_executable(three_types ${EXAMPLES}/three_types/main.cpp)
target_link_libraries(three_types PRIVATE troupe::processors)
add_executable(own_cluster ${EXAMPLES}/own_cluster/main.cpp)
target_link_libraries(own_cluster PRIVATE troupe::server)

# The same paths work as with find_package: public and released headers, with and without troupe/.
file(GLOB public RELATIVE ${troupe_SOURCE_DIR}/troupe ${troupe_SOURCE_DIR}/troupe/*.hpp)
file(STRINGS ../released/headers.txt released)
set(includes "#include <groups/node.hpp>\n#include <raft/machine.hpp>\n")
foreach(header IN LISTS public released)
  string(APPEND includes "#include <troupe/${header}>\n")
endforeach()
file(CONFIGURE OUTPUT paths.cpp CONTENT "${includes}")
add_library(paths STATIC ${CMAKE_CURRENT_BINARY_DIR}/paths.cpp)
target_link_libraries(paths PRIVATE troupe::troupe)
