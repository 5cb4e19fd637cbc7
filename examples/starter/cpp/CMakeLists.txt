cmake_minimum_required(VERSION 3.25)
project(starter LANGUAGES CXX)
find_package(troupe 0.6 REQUIRED COMPONENTS server_core)
add_executable(starter main.cpp)
target_link_libraries(starter PRIVATE troupe::server_core)

enable_testing()
add_executable(simulation_test simulation_test.cpp)
target_link_libraries(simulation_test PRIVATE troupe::testing)
add_test(NAME simulation COMMAND simulation_test)

add_executable(failover_test failover_test.cpp)
target_link_libraries(failover_test PRIVATE troupe::testing)
add_test(NAME failover COMMAND failover_test $<TARGET_FILE:starter>)
