# Real nodes in virtual time, from seeds: see README.md.
troupe_unit(world relay_app world)
troupe_unit(operator COLD advice bank_ledger cluster incidents ledger main outages quotas tenants
            transfers worker_fleet workers)
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
# Objects, because the mutation tests link them too.
add_library(troupe_cluster_incidents OBJECT ${sources})
troupe_compile_together(troupe_cluster_incidents ${sources})
target_compile_options(troupe_cluster_incidents PRIVATE -Wall -Wextra)
target_link_libraries(troupe_cluster_incidents PRIVATE troupe_simulated_nodes
                      nlohmann_json::nlohmann_json)
troupe_use_precompiled(actors troupe_cluster_incidents)
add_executable(troupe_simulate_cluster)
target_link_libraries(troupe_simulate_cluster PRIVATE troupe_cluster_incidents
                      troupe_simulated_nodes)

troupe_seeds_tests("simulation_cluster: SEEDS lose no write and recover by following the advice"
                   troupe_simulate_cluster 1 200 25)
add_test(NAME "simulation_cluster: the same seed gives the same run"
         COMMAND troupe_simulate_cluster --seeds 1..12 --twice)
add_test(NAME "simulation_cluster: an idle leader whose disk is full hands over"
         COMMAND troupe_simulate_cluster --seeds 651)
add_test(NAME "simulation_cluster: a shard starts while its leader's directory is behind"
         COMMAND troupe_simulate_cluster --seeds 921)
add_test(NAME "simulation_cluster: the reported outage is what has happened"
         COMMAND troupe_simulate_cluster --seeds 1..30 --only outages)
foreach(incident broken_link changing_members churning_tenants forgotten_pause full_disk
                 hanging_disk idle_directory leased_tenant lost_machine lost_workers never_started
                 racing_workers removed_processor removed_tenant removed_worker_app rolled_back_node
                 stops_during_a_fault limited_tenant churning_banks)
  add_test(NAME "simulation_cluster: recovers from ${incident}"
           COMMAND troupe_simulate_cluster --seeds 1..8 --only ${incident})
endforeach()
