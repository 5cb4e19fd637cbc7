troupe_unit(testing_simulation *)
troupe_unit(testing_explore explore/*)
troupe_merge_units(testing_simulation testing_explore)
troupe_unit(testing_processes COLD processes node_process link_relay loopback)
troupe_folder(testing DEPENDS troupe::durable
              PRIVATE_DEPENDS $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
