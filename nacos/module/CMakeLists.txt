# troupectl prints these settings in the manual page of trouped.
troupe_app_part(troupe_nacos_settings SOURCES image_variables.cpp settings.cpp
                DEPENDS trouped_options)

file(GLOB module_sources CONFIGURE_DEPENDS *.cpp)
list(FILTER module_sources EXCLUDE REGEX "/(image_variables|settings).cpp$")
troupe_app_part(troupe_server
  SOURCES ${module_sources}
  DEPENDS troupe_nacos_settings troupe::grpc troupe::server_core)
troupe_use_precompiled(actors troupe_server)
set_target_properties(troupe_server PROPERTIES EXPORT_NAME server)
add_library(troupe::server ALIAS troupe_server)
