file(GLOB_RECURSE troupectl_sources CONFIGURE_DEPENDS ctl/*.cpp)
troupe_unit(ctl ctl/* ctl/*/*)
# First in its unit: GCC takes the `log_format::json` that it includes to shadow the `json` of others.
list(PREPEND troupectl_sources "${CMAKE_CURRENT_SOURCE_DIR}/ctl/manual.cpp")
list(REMOVE_DUPLICATES troupectl_sources)
troupe_app_part(troupectl_commands
  SOURCES ${troupectl_sources}
  DEPENDS trouped_options troupe_typed_text troupe::codec CLI11::CLI11 nlohmann_json::nlohmann_json
          Boost::headers Threads::Threads troupe_sockets troupe_http_client troupe_health_rules
          troupe_backup_rules troupe_link_relay fmt::fmt)

# The templates of `troupectl new`, without what running them in the checkout leaves behind.
set(starter "${PROJECT_SOURCE_DIR}/examples/starter")
set(patterns *.py *.ts *.hpp *.cpp .gitignore CMakeLists.txt README.md package.json tsconfig.json)
list(TRANSFORM patterns PREPEND "${starter}/*/")
file(GLOB starter_files CONFIGURE_DEPENDS RELATIVE "${starter}" ${patterns})
troupe_embed_files(troupectl_commands HEADER apps/ctl/starter/files.hpp NAMESPACE troupe::apps
                   TYPE starter_file FOLDER "${starter}" FILES ${starter_files})

if(TROUPE_NACOS)
  target_link_libraries(troupectl_commands PUBLIC troupe_nacos_settings)
  target_compile_definitions(troupectl_commands PRIVATE TROUPE_NACOS)
endif()

add_executable(troupectl troupectl.cpp)
target_link_libraries(troupectl PRIVATE troupectl_commands)

# With -O0, setting up the tree of commands takes most of a short command's time.
foreach(target troupectl_commands troupectl)
  target_compile_options(${target} PRIVATE $<$<CONFIG:RelWithDebInfo>:-O1>)
endforeach()

add_executable(trouped trouped_main.cpp)
target_link_libraries(trouped PRIVATE troupe::server)

add_subdirectory(simulator)
