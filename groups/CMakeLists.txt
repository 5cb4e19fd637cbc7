# Each unit compiles in about ten seconds, which keeps rebuilds short.
troupe_unit(messages messages tables/*)
troupe_unit(group_actor member/group_actor)
troupe_unit(registry registry/*)
troupe_unit(routing requests/client_router requests/forwarder)
# A unit can hold only one source that defines self_pointer.
troupe_merge_units(member group_actor groups_member_0)
troupe_merge_units(routing groups_requests_0 groups_0 messages)
troupe_merge_units(replicas groups_replicas_0 groups_peers_0 registry)
troupe_folder(groups DEPENDS troupe::actors
              PRIVATE_DEPENDS $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
troupe_use_precompiled(actors troupe_groups)
