# A project that embeds Troupe, from a directory (-DTROUPE_SOURCE=PATH) or a git repository
# (-DTROUPE_GIT=file://PATH -DTROUPE_COMMIT=main). install_test.sh builds only `paths`; the
# programs need a full Troupe build.
cmake_minimum_required(VERSION 4.4)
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

add_executable(three_types ${troupe_SOURCE_DIR}/examples/three_types/main.cpp)
target_link_libraries(three_types PRIVATE troupe::troupe)
add_executable(server ${troupe_SOURCE_DIR}/apps/trouped_main.cpp)
target_link_libraries(server PRIVATE troupe::server)

# The public headers have the same paths as with find_package.
file(GLOB public RELATIVE ${troupe_SOURCE_DIR} ${troupe_SOURCE_DIR}/troupe/*.hpp)
set(includes "")
foreach(header IN LISTS public)
  string(APPEND includes "#include <${header}>\n")
endforeach()
file(CONFIGURE OUTPUT paths.cpp CONTENT "${includes}")
add_library(paths STATIC ${CMAKE_CURRENT_BINARY_DIR}/paths.cpp)
target_link_libraries(paths PRIVATE troupe::troupe)
