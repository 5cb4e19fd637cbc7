troupe_unit(node_internals node_internals node_links node_shards node_storage)
troupe_merge_units(node node_0 node_internals)
troupe_folder(node DEPENDS troupe::cluster
              PRIVATE_DEPENDS $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
troupe_use_precompiled(actors troupe_node)
