troupe_unit(cluster_keeper founding/cluster_keeper founding/anchor_watch)
troupe_unit(planning COLD directory/* planning/*)
troupe_merge_units(cluster_keeper cluster_founding_0)
troupe_folder(cluster DEPENDS troupe::groups
              PRIVATE_DEPENDS $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
troupe_use_precompiled(actors troupe_cluster)
