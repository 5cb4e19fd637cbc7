troupe_unit(backup COLD *)
troupe_folder(backup DEPENDS troupe::durable
              PRIVATE_DEPENDS $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
