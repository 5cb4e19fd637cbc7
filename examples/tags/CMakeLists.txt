cmake_minimum_required(VERSION 3.25)
project(tags LANGUAGES CXX)
find_package(troupe 0.1 REQUIRED COMPONENTS server_core)
add_executable(tags main.cpp)
target_link_libraries(tags PRIVATE troupe::server_core)

add_executable(tags_test tags_test.cpp)
target_link_libraries(tags_test PRIVATE troupe::troupe)
