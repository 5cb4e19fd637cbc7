# TLS needs no actors, and troupectl takes the same objects.
file(GLOB tls_sources CONFIGURE_DEPENDS tls/*.cpp)
add_library(troupe_tls OBJECT ${tls_sources})
troupe_compile_together(troupe_tls ${tls_sources})
target_link_libraries(troupe_tls PUBLIC troupe::raft Boost::headers OpenSSL::SSL)
target_compile_options(troupe_tls PRIVATE $<TARGET_PROPERTY:troupe_raft,COMPILE_OPTIONS>)

troupe_folder(actors APART DEPENDS troupe::persistence CAF::core Boost::headers spdlog::spdlog
              PRIVATE_DEPENDS OpenSSL::SSL WITHOUT ${tls_sources})
target_sources(troupe_actors PRIVATE $<TARGET_OBJECTS:troupe_tls>)
troupe_precompile(actors HEADERS "\"actors/messages.hpp\"" ${troupe_socket_headers} <future> <fmt/core.h>
                  DEPENDS troupe::persistence CAF::core Boost::headers spdlog::spdlog)
troupe_use_precompiled(actors troupe_actors)
