troupe_unit(parts */*)
troupe_folder(nacos_state DEPENDS troupe::processors PRIVATE_DEPENDS
              $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
