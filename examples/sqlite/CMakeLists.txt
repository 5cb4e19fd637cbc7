cmake_minimum_required(VERSION 4.4)
project(sql LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
find_package(troupe 0.5 REQUIRED COMPONENTS server_core)
# Statically, so that every node with this program has the same SQLite. Debian: libsqlite3-dev.
find_library(SQLITE libsqlite3.a REQUIRED)
add_executable(sql main.cpp)
target_link_libraries(sql PRIVATE troupe::server_core ${SQLITE} ${CMAKE_DL_LIBS})

enable_testing()
find_package(Catch2 REQUIRED)
add_executable(failover_test failover_test.cpp)
target_link_libraries(failover_test PRIVATE troupe::testing Catch2::Catch2 ${SQLITE}
                      ${CMAKE_DL_LIBS})
if(Catch2_VERSION VERSION_GREATER_EQUAL 3)
  target_link_libraries(failover_test PRIVATE Catch2::Catch2WithMain)
endif()
add_test(NAME failover COMMAND failover_test)
