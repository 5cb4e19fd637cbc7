# The library behind troupe-bench. compare_etcd builds the etcd load generator itself, so this build
# does not depend on it.
find_package(nlohmann_json 3.11 REQUIRED)
file(GLOB programs CONFIGURE_DEPENDS programs/*.cpp)
file(GLOB actor_scenarios CONFIGURE_DEPENDS durable/*.cpp)
troupe_folder(bench DEPENDS troupe::processors
              PRIVATE_DEPENDS Boost::headers Threads::Threads nlohmann_json::nlohmann_json
              WITHOUT ${programs} ${actor_scenarios})

if(TROUPE_APPS)
  add_executable(troupe-bench programs/troupe_bench.cpp)
  target_link_libraries(troupe-bench PRIVATE troupe_bench CLI11::CLI11 troupe_allocator)
  add_executable(troupe-bench-writers programs/troupe_bench_writers.cpp)
  target_link_libraries(troupe-bench-writers PRIVATE troupe_bench CLI11::CLI11
                        nlohmann_json::nlohmann_json spdlog::spdlog troupe_allocator)
  add_executable(troupe-bench-node programs/troupe_bench_node.cpp)
  target_link_libraries(troupe-bench-node PRIVATE troupe_bench CLI11::CLI11
                        nlohmann_json::nlohmann_json spdlog::spdlog troupe_allocator)
  # Built on request, for bench/actors.
  add_executable(troupe-bench-actors EXCLUDE_FROM_ALL programs/troupe_bench_actors.cpp
                 ${actor_scenarios})
  target_link_libraries(troupe-bench-actors PRIVATE troupe_bench troupe::testing CLI11::CLI11
                        troupe_allocator)
  add_executable(troupe-bench-actors-node EXCLUDE_FROM_ALL programs/troupe_bench_actors_node.cpp)
  target_link_libraries(troupe-bench-actors-node PRIVATE troupe::server_core troupe_allocator)
  set_target_properties(troupe-bench troupe-bench-writers troupe-bench-node troupe-bench-actors
                        troupe-bench-actors-node
                        PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/apps")
endif()
