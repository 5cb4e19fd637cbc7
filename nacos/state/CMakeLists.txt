troupe_unit(state * */*)
troupe_folder(nacos_state DEPENDS troupe::processors PRIVATE_DEPENDS
              msgpackc-cxx $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
