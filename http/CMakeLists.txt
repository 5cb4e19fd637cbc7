# troupectl links the same objects.
set(client_source "${CMAKE_CURRENT_SOURCE_DIR}/wire/client_call.cpp"
                  "${CMAKE_CURRENT_SOURCE_DIR}/wire/text_forms.cpp")
add_library(troupe_http_client OBJECT ${client_source})
target_link_libraries(troupe_http_client PRIVATE troupe::codec Boost::headers)
target_compile_options(troupe_http_client PRIVATE $<TARGET_PROPERTY:troupe_raft,COMPILE_OPTIONS>)

# Debian has only libjwt, and conda-forge only jwt-cpp, which consists of headers.
if(LIBJWT_FOUND)
  set(jwt_library PkgConfig::LIBJWT)
else()
  find_package(jwt-cpp QUIET)  # its package accepts only an exact version
  if(NOT jwt-cpp_FOUND OR jwt-cpp_VERSION VERSION_LESS 0.7)
    message(FATAL_ERROR "Troupe needs libjwt before version 3, or jwt-cpp 0.7 or later")
  endif()
  set(jwt_library $<BUILD_INTERFACE:jwt-cpp::jwt-cpp>)
  add_compile_definitions(TROUPE_JWT_CPP JWT_DISABLE_PICOJSON)
endif()

troupe_unit(serving * access/* dialect/* wire/*)
troupe_unit(actor_routes actors/* kv/* workers/*)
troupe_unit(operating COLD admin/* cluster/* health/* metrics/* placement/* access/*_routes)
troupe_merge_units(serving actor_routes)
troupe_folder(http DEPENDS troupe::processors troupe::durable nlohmann_json::nlohmann_json
              PRIVATE_DEPENDS Boost::headers Threads::Threads OpenSSL::Crypto ${jwt_library} PkgConfig::PROMETHEUS
                              PkgConfig::LIBCRYPT
              WITHOUT ${client_source})
target_sources(troupe_http PRIVATE $<TARGET_OBJECTS:troupe_http_client>)
troupe_use_precompiled(json troupe_http)

# The console's files become part of the program.
set(web "${PROJECT_SOURCE_DIR}/web")
file(GLOB_RECURSE web_files CONFIGURE_DEPENDS RELATIVE "${web}" "${web}/*")
list(FILTER web_files INCLUDE REGEX "\\.(html|css|js|svg)$")
troupe_embed_files(troupe_http HEADER http/console_files.hpp NAMESPACE troupe::http
                   TYPE console_file FOLDER "${web}" FOR_HTTP FILES ${web_files})
