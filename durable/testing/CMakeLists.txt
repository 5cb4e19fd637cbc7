# troupectl links the same objects.
set(relay_sources "${CMAKE_CURRENT_SOURCE_DIR}/link_relay.cpp"
                  "${CMAKE_CURRENT_SOURCE_DIR}/loopback.cpp")
add_library(troupe_link_relay OBJECT ${relay_sources})
target_link_libraries(troupe_link_relay PRIVATE troupe::codec)
target_compile_options(troupe_link_relay PRIVATE $<TARGET_PROPERTY:troupe_raft,COMPILE_OPTIONS>)

troupe_unit(testing_simulation *)
troupe_unit(testing_explore explore/*)
troupe_merge_units(testing_simulation testing_explore)
troupe_unit(testing_processes COLD processes node_process)
troupe_folder(testing DEPENDS troupe::durable
              PRIVATE_DEPENDS $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>
              WITHOUT ${relay_sources})
target_sources(troupe_testing PRIVATE $<TARGET_OBJECTS:troupe_link_relay>)
troupe_use_precompiled(actors troupe_testing)
