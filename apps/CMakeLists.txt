# troupe_app_part(NAME SOURCES files... DEPENDS targets...): what a program's main stands on, as a
# library so that tests can reach it.
function(troupe_app_part name)
  cmake_parse_arguments(arg "" "" "SOURCES;DEPENDS" ${ARGN})
  add_library(${name} STATIC ${arg_SOURCES})
  troupe_compile_together(${name} ${arg_SOURCES})
  target_link_libraries(${name} PUBLIC ${arg_DEPENDS})
  target_include_directories(${name} PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
  target_compile_definitions(${name} PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
  target_compile_options(${name} PRIVATE -Wall -Wextra -Wpedantic -Wshadow)
endfunction()

# The programs' allocator: what a write allocates on one thread is freed on another. The library leaves
# the choice to whoever links it; sanitizers bring their own.
add_library(troupe_allocator INTERFACE)
if(NOT TROUPE_SANITIZE)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  target_link_libraries(troupe_allocator INTERFACE PkgConfig::JEMALLOC)
endif()

troupe_app_part(troupe_typed_text SOURCES nearest_name.cpp saved_text.cpp DEPENDS troupe::raft)

file(GLOB options_sources CONFIGURE_DEPENDS trouped_options*.cpp)
troupe_unit(options COLD trouped_options*)
troupe_app_part(trouped_options
  SOURCES ${options_sources}
  DEPENDS troupe_typed_text troupe::raft CLI11::CLI11)

file(GLOB_RECURSE troupectl_sources CONFIGURE_DEPENDS ctl/*.cpp)
troupe_unit(ctl ctl/* ctl/*/*)
# First in its unit: GCC takes the `log_format::json` that it includes to shadow the `json` of others.
list(PREPEND troupectl_sources "${CMAKE_CURRENT_SOURCE_DIR}/ctl/manual.cpp")
list(REMOVE_DUPLICATES troupectl_sources)
troupe_app_part(troupectl_commands
  SOURCES ${troupectl_sources}
  DEPENDS trouped_options troupe_typed_text troupe::codec CLI11::CLI11 nlohmann_json::nlohmann_json
          Boost::headers Threads::Threads troupe_sockets troupe_http_client)

add_executable(troupectl troupectl.cpp)
target_compile_definitions(troupectl PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
target_link_libraries(troupectl PRIVATE troupectl_commands)

# What reads a command line and waits for answers gains nothing by more. No part of the server
# goes below -O1: the linker might take its slow copy of a template for everybody.
foreach(target troupectl_commands troupectl)
  target_compile_options(${target} PRIVATE $<$<CONFIG:RelWithDebInfo>:-Og>)
endforeach()

file(GLOB server_sources CONFIGURE_DEPENDS server.cpp trouped_*.cpp)
list(FILTER server_sources EXCLUDE REGEX "/trouped_(options|main)[^/]*$")
troupe_app_part(troupe_server
  SOURCES ${server_sources}
  DEPENDS trouped_options troupe::grpc spdlog::spdlog OpenSSL::Crypto)
troupe_use_precompiled(actors troupe_server)
set_target_properties(troupe_server PROPERTIES EXPORT_NAME server)
add_library(troupe::server ALIAS troupe_server)

add_executable(trouped trouped_main.cpp)
target_link_libraries(trouped PRIVATE troupe::server troupe_allocator)

if(TROUPE_BENCH)
  add_executable(troupe-bench troupe_bench_main.cpp)
  target_link_libraries(troupe-bench PRIVATE troupe_bench CLI11::CLI11 troupe_allocator)
  add_executable(troupe-bench-writers troupe_bench_writers_main.cpp)
  target_link_libraries(troupe-bench-writers PRIVATE troupe_bench CLI11::CLI11
                        nlohmann_json::nlohmann_json spdlog::spdlog troupe_allocator)
  add_executable(troupe-bench-node troupe_bench_node_main.cpp)
  target_link_libraries(troupe-bench-node PRIVATE troupe_bench CLI11::CLI11
                        nlohmann_json::nlohmann_json spdlog::spdlog troupe_allocator)
endif()
