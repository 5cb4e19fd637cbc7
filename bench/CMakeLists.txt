# The library behind troupe-bench. The benchmarks build their Go load generators themselves, so this
# build does not depend on Go.
find_package(nlohmann_json 3.11 REQUIRED)
file(GLOB programs CONFIGURE_DEPENDS programs/*.cpp)
file(GLOB actor_scenarios CONFIGURE_DEPENDS durable/*.cpp)
file(GLOB nacos_loads CONFIGURE_DEPENDS nacos/*.cpp)
file(GLOB tenant_loads CONFIGURE_DEPENDS tenant_loads/*.cpp)
file(GLOB channel_loads CONFIGURE_DEPENDS channel_loads/*.cpp)
troupe_folder(bench DEPENDS troupe::processors
              PRIVATE_DEPENDS Boost::headers Threads::Threads nlohmann_json::nlohmann_json
              WITHOUT ${programs} ${actor_scenarios} ${nacos_loads} ${tenant_loads}
                      ${channel_loads})

if(TROUPE_APPS)
  add_executable(troupe-bench programs/troupe_bench.cpp)
  target_link_libraries(troupe-bench PRIVATE troupe_bench CLI11::CLI11 troupe::allocator)
  add_executable(troupe-bench-writers programs/troupe_bench_writers.cpp)
  target_link_libraries(troupe-bench-writers PRIVATE troupe_bench CLI11::CLI11
                        nlohmann_json::nlohmann_json spdlog::spdlog troupe::allocator)
  add_executable(troupe-bench-node programs/troupe_bench_node.cpp)
  target_link_libraries(troupe-bench-node PRIVATE troupe_bench CLI11::CLI11
                        nlohmann_json::nlohmann_json spdlog::spdlog troupe::allocator)
  # Links none of Troupe's code: it loads other servers too.
  add_executable(troupe-bench-nacos programs/troupe_bench_nacos.cpp ${nacos_loads})
  troupe_compile_together(troupe-bench-nacos ${nacos_loads})
  set_source_files_properties(programs/troupe_bench_nacos.cpp PROPERTIES COMPILE_OPTIONS -O0)
  target_include_directories(troupe-bench-nacos PRIVATE "${PROJECT_SOURCE_DIR}")
  target_compile_features(troupe-bench-nacos PRIVATE cxx_std_23)
  target_compile_options(troupe-bench-nacos PRIVATE -Wall -Wextra)
  target_link_libraries(troupe-bench-nacos PRIVATE CLI11::CLI11)
  # Built on request, for bench/actors and bench/workflows.
  add_executable(troupe-bench-actors EXCLUDE_FROM_ALL programs/troupe_bench_actors.cpp
                 ${actor_scenarios})
  target_link_libraries(troupe-bench-actors PRIVATE troupe_bench troupe::testing CLI11::CLI11
                        troupe::allocator)
  add_executable(troupe-bench-actors-node EXCLUDE_FROM_ALL programs/troupe_bench_actors_node.cpp)
  target_link_libraries(troupe-bench-actors-node PRIVATE troupe::server_core)
  add_executable(troupe-bench-actors-workflows EXCLUDE_FROM_ALL
                 programs/troupe_bench_actors_workflows.cpp)
  target_link_libraries(troupe-bench-actors-workflows PRIVATE troupe::server_core)
  add_executable(troupe-bench-tenants EXCLUDE_FROM_ALL ../examples/tenants/main.cpp)
  target_link_libraries(troupe-bench-tenants PRIVATE troupe::server_core)
  add_executable(troupe-bench-group-faults EXCLUDE_FROM_ALL programs/troupe_bench_group_faults.cpp)
  target_link_libraries(troupe-bench-group-faults PRIVATE troupe::testing)
  # Built on request, for bench/neighbour.
  add_executable(troupe-bench-neighbour EXCLUDE_FROM_ALL programs/troupe_bench_neighbour.cpp
                 ${tenant_loads})
  troupe_compile_together(troupe-bench-neighbour ${tenant_loads})
  target_link_libraries(troupe-bench-neighbour PRIVATE troupe_bench Boost::headers troupe::allocator)
  add_executable(troupe-bench-neighbour-node EXCLUDE_FROM_ALL
                 programs/troupe_bench_neighbour_node.cpp)
  target_link_libraries(troupe-bench-neighbour-node PRIVATE troupe::server_core)
  # Built on request, for bench/channels.
  add_executable(troupe-bench-channels EXCLUDE_FROM_ALL programs/troupe_bench_channels.cpp
                 ${channel_loads})
  target_link_libraries(troupe-bench-channels PRIVATE troupe_bench troupe::backup troupe::allocator
                        nlohmann_json::nlohmann_json)
  # Built on request, for bench/interfaces.
  add_executable(troupe-bench-interfaces EXCLUDE_FROM_ALL programs/troupe_bench_interfaces.cpp
                 ${channel_loads})
  target_link_libraries(troupe-bench-interfaces PRIVATE troupe_bench troupe::server_core
                        Boost::headers spdlog::spdlog troupe::allocator)
  set_target_properties(troupe-bench troupe-bench-writers troupe-bench-node troupe-bench-actors
                        troupe-bench-actors-node troupe-bench-actors-workflows troupe-bench-nacos
                        troupe-bench-group-faults troupe-bench-tenants troupe-bench-neighbour
                        troupe-bench-neighbour-node troupe-bench-channels troupe-bench-interfaces
                        PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/apps")
  if(TROUPE_NACOS)  # built on request, for bench/growth
    add_executable(troupe-bench-growth-node EXCLUDE_FROM_ALL programs/troupe_bench_growth_node.cpp)
    target_link_libraries(troupe-bench-growth-node PRIVATE troupe::server)
    set_target_properties(troupe-bench-growth-node
                          PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/apps")
  endif()
endif()
