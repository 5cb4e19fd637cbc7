# troupectl links the same objects.
file(GLOB backup_rules CONFIGURE_DEPENDS rules/*.cpp)
troupe_unit(backup COLD *)
troupe_unit(backup_rules COLD rules/*)
troupe_unit(backup_reshard COLD resharded_backup scratch_states resharding/*)
add_library(troupe_backup_rules OBJECT ${backup_rules})
troupe_compile_together(troupe_backup_rules ${backup_rules})
target_link_libraries(troupe_backup_rules PRIVATE troupe::codec nlohmann_json::nlohmann_json)
target_compile_options(troupe_backup_rules PRIVATE $<TARGET_PROPERTY:troupe_raft,COMPILE_OPTIONS>)

troupe_folder(backup DEPENDS troupe::durable
              PRIVATE_DEPENDS $<BUILD_INTERFACE:nlohmann_json::nlohmann_json> ${troupe_rocksdb}
              WITHOUT ${backup_rules})
target_sources(troupe_backup PRIVATE $<TARGET_OBJECTS:troupe_backup_rules>)
