# Each unit compiles in about ten seconds, which keeps rebuilds short.
troupe_unit(messages messages tables/*)
troupe_unit(cluster_keeper cluster/cluster_keeper cluster/anchor_watch)
troupe_unit(node node node_hand_over backup/*)
troupe_unit(backup COLD backup/backup_exports backup/restore*)
troupe_unit(node_internals node_internals node_links node_storage)
troupe_unit(group_actor member/group_actor)
troupe_unit(member member/member member/member_snapshots)
troupe_unit(registry registry/registry)
troupe_unit(routing requests/client_router requests/forwarder)
troupe_folder(groups DEPENDS troupe::actors
              PRIVATE_DEPENDS $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
troupe_use_precompiled(actors troupe_groups)
