# Each unit compiles in about ten seconds, which keeps rebuilds short.
troupe_unit(messages messages tables/*)
troupe_unit(cluster_keeper cluster/cluster_keeper cluster/anchor_watch)
troupe_unit(node node node_hand_over)
troupe_unit(node_internals node_internals node_links node_shards node_storage)
troupe_unit(group_actor member/group_actor)
troupe_unit(member member/member member/member_snapshots)
troupe_unit(registry registry/registry)
troupe_unit(routing requests/client_router requests/forwarder)
troupe_unit(directory COLD directory/* placement/*)
# A unit can hold only one source that defines self_pointer.
troupe_merge_units(member group_actor groups_member_0)
troupe_merge_units(routing groups_requests_0 groups_0 messages)
troupe_merge_units(node node_internals groups_processing_0)
troupe_merge_units(registry groups_replicas_0)
troupe_merge_units(cluster_keeper groups_cluster_0 groups_registry_0)
troupe_folder(groups DEPENDS troupe::actors troupe::placement
              PRIVATE_DEPENDS $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
troupe_use_precompiled(actors troupe_groups)
