# Shortens the build of arm64.sh: -O1 for replication and state, and -O0 for the front end and tests.
add_compile_options(-O1)

function(troupe_skip_optimization)
  # Their precompiled header is optimized.
  set(without_header troupe_naming troupe_server troupe_server_core)
  set_target_properties(${without_header} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  foreach(target ${without_header} troupe_headers_json troupe_http troupe_http_client troupe_nacos
                 troupe_grpc troupe_nacos_settings trouped_options troupe_raft_script raft_tests
                 persistence_tests troupe_simulate)
    target_compile_options(${target} PRIVATE -O0)
    # COLD units have their own level.
    get_target_property(sources ${target} SOURCES)
    list(FILTER sources INCLUDE REGEX "/together/")
    set_property(SOURCE ${sources} TARGET_DIRECTORY ${target} PROPERTY COMPILE_OPTIONS "")
  endforeach()
endfunction()
cmake_language(DEFER CALL troupe_skip_optimization)
