troupe_unit(durable_shard protocol ownership call_lanes trace_link turns type_pauses shard/*
            shard/*/* effects/*)
troupe_unit(durable_reshard COLD reshard/*)
troupe_unit(durable_workers workers/* workers/*/*)
troupe_unit(durable_host host/*)
troupe_merge_units(durable_host durable_0 durable_api_0)
troupe_merge_units(durable_shard durable_encoding_0 durable_workers durable_workflow_0
                   durable_workflow_1)
file(GLOB_RECURSE testing_sources CONFIGURE_DEPENDS testing/*.cpp)
troupe_folder(durable WITHOUT ${testing_sources}
              DEPENDS troupe::node PRIVATE_DEPENDS
              OpenSSL::Crypto PkgConfig::XXHASH
              $<BUILD_INTERFACE:msgpackc-cxx> $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
add_subdirectory(testing)
