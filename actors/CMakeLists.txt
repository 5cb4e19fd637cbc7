# Sockets, DNS and TLS do not depend on actors; troupectl links the same objects.
file(GLOB socket_sources CONFIGURE_DEPENDS tls/*.cpp links/asio.cpp links/name_lookup.cpp)
add_library(troupe_sockets OBJECT ${socket_sources})
troupe_unit(asio links/asio)
troupe_unit(tls tls/* links/name_lookup)
troupe_compile_together(troupe_sockets ${socket_sources})
target_link_libraries(troupe_sockets PUBLIC troupe::raft Boost::headers OpenSSL::SSL)
target_compile_options(troupe_sockets PRIVATE $<TARGET_PROPERTY:troupe_raft,COMPILE_OPTIONS>)

# Each unit compiles in about ten seconds, which keeps rebuilds short.
troupe_unit(messages messages)
troupe_unit(loop loop_actor)
troupe_unit(log log_batcher log_reader log_writer replicator)
troupe_unit(applying apply_command fsm_caller applying/*)
troupe_unit(channels channels/*)
troupe_unit(listener links/frame_connection links/listening links/peer_listener)
troupe_merge_units(log messages loop)
troupe_merge_units(listener actors_links_0)
troupe_folder(actors DEPENDS troupe::persistence CAF::core Boost::headers spdlog::spdlog
              PRIVATE_DEPENDS OpenSSL::SSL WITHOUT ${socket_sources})
target_sources(troupe_actors PRIVATE $<TARGET_OBJECTS:troupe_sockets>)
troupe_precompile(actors HEADERS "\"actors/messages.hpp\"" ${troupe_socket_headers} <future> <fmt/core.h>
                  DEPENDS troupe::persistence CAF::core Boost::headers spdlog::spdlog)
troupe_use_precompiled(actors troupe_actors)
