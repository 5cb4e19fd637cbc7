add_subdirectory(placement)
file(GLOB_RECURSE placement_rules CONFIGURE_DEPENDS placement/*.cpp)

# troupectl links the same objects.
file(GLOB health_rules CONFIGURE_DEPENDS health/*.cpp)
list(FILTER health_rules EXCLUDE REGEX
     "/(sources|placement_faults|report_format|group_table|outage)\\.cpp$")
troupe_unit(health COLD health/*)
add_library(troupe_health_rules OBJECT ${health_rules})
troupe_compile_together(troupe_health_rules ${health_rules})
target_link_libraries(troupe_health_rules PRIVATE troupe::codec fmt::fmt)
target_compile_options(troupe_health_rules PRIVATE $<TARGET_PROPERTY:troupe_raft,COMPILE_OPTIONS>)

troupe_unit(cluster_keeper founding/cluster_keeper founding/anchor_watch)
troupe_unit(planning COLD directory/* planning/*)
troupe_merge_units(cluster_keeper cluster_founding_0)
troupe_folder(cluster DEPENDS troupe::groups troupe::placement
              PRIVATE_DEPENDS $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>
              WITHOUT ${health_rules} ${placement_rules})
target_sources(troupe_cluster PRIVATE $<TARGET_OBJECTS:troupe_health_rules>)
troupe_use_precompiled(actors troupe_cluster)
