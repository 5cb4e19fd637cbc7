troupe_unit(backup COLD *)
troupe_unit(backup_reshard COLD resharded_backup scratch_states resharding/*)
troupe_folder(backup DEPENDS troupe::durable
              PRIVATE_DEPENDS $<BUILD_INTERFACE:nlohmann_json::nlohmann_json> ${troupe_rocksdb})
