troupe_unit(durable_shard protocol call_lanes shard/*)
troupe_unit(durable_host host/*)
file(GLOB test_kit_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/testing/*.cpp")
troupe_folder(durable DEPENDS troupe::groups WITHOUT ${test_kit_sources} PRIVATE_DEPENDS
              $<BUILD_INTERFACE:msgpackc-cxx> $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
