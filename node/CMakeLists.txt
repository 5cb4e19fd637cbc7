troupe_unit(node_internals node_internals node_links node_shards node_storage)
troupe_unit(registry registry/registry)
# A unit can hold only one source that defines self_pointer.
troupe_merge_units(node node_0 node_internals node_registry_0)
troupe_folder(node DEPENDS troupe::cluster
              PRIVATE_DEPENDS $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
troupe_use_precompiled(actors troupe_node)
