# Deprecated functions must still work.
add_compile_options(-Wno-deprecated-declarations)

set(TROUPE_TOGETHER_MAX 12)  # tests are long, and each assertion is code

# The tiers of CONTRIBUTING.md. Each target builds the programs of one tier, and the label of the
# same name selects its tests.
#   quick        ./test, which needs no Clang. ./test ci compiles them again, with sanitizers.
#   gate         the same for the gate: what would make the first ./test too slow.
#   sanitized    ./test ci compiles these unit tests only with sanitizers.
#   unsanitized  the rest, also without a label: simulations that compute too much for sanitizers,
#                and tests of tools that the sanitizer build would otherwise not contain.
# Tests with the label `static` need no build.
add_custom_target(quick)
add_custom_target(gate)
add_custom_target(sanitized)
add_custom_target(unsanitized)
add_custom_target(test_servers)  # what the process tests start, besides trouped and troupectl
if(TROUPE_SANITIZE)
  set(quick_tier sanitized)
  set(gate_tier sanitized)
else()
  set(quick_tier quick)
  set(gate_tier gate)
endif()

# troupe_test_server(NAME SOURCE libraries...)
function(troupe_test_server name source)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE ${ARGN})
  target_compile_options(${name} PRIVATE -Wall -Wextra $<$<CONFIG:RelWithDebInfo>:-O0>)
  add_dependencies(test_servers ${name})
endfunction()

# The tests named "SUITE: …" need the target SUITE_tests, so that ./test can run any of them alone.
# troupe_suite(NAME targets...) adds that target for a suite that is not a Catch2 program.
function(troupe_suite name)
  string(REPLACE "/" "_" name ${name})
  add_custom_target(${name}_tests)
  if(ARGN)
    add_dependencies(${name}_tests ${ARGN})
  endif()
endfunction()

# troupe_seeds_tests(NAME PROGRAM FIRST LAST COUNT): runs a simulation's seeds as tests of COUNT
# seeds each. Choose it so that a test takes under a third of its timeout on a slow machine.
# SEEDS in NAME stands for a test's range.
function(troupe_seeds_tests name program first last count)
  foreach(from RANGE ${first} ${last} ${count})
    math(EXPR to "${from} + ${count} - 1")
    string(REPLACE SEEDS "seeds ${from} to ${to}" title "${name}")
    add_test(NAME "${title}" COMMAND ${program} --seeds ${from}..${to})
  endforeach()
endfunction()

# ./run demo uses it, so it must build without Catch2.
if(TROUPE_APPS)
  troupe_test_server(shop ../examples/shop/main.cpp troupe::server_core)
endif()

find_package(Catch2 QUIET)
if(NOT Catch2_FOUND OR Catch2_VERSION VERSION_LESS 2.13)
  message(STATUS "The tests are not built: they need Catch2 2.13 or later")
  add_test(NAME "Catch2 2.13 or later is installed" COMMAND ${CMAKE_COMMAND} -E false)
  return()
endif()
if(Catch2_VERSION VERSION_GREATER_EQUAL 3)
  configure_file(catch3.hpp.in catch3/catch2/catch.hpp COPYONLY)
  target_include_directories(Catch2::Catch2 INTERFACE "${CMAKE_CURRENT_BINARY_DIR}/catch3")
endif()
include(Catch)
# No try block around each assertion: an exception fails the test case all the same.
add_compile_definitions(CATCH_CONFIG_FAST_COMPILE)

add_library(catch_main OBJECT catch_main.cpp)
target_link_libraries(catch_main PUBLIC Catch2::Catch2)
target_compile_definitions(catch_main PRIVATE CATCH_CONFIG_MAIN)
target_compile_options(catch_main PRIVATE -O0)

# troupe_tests(FOLDER [QUICK [GATE] | GATE | UNSANITIZED] [COUNTS_MUCH] [WITH sources...]
# DEPENDS targets...): one executable for the tests of a folder. It is optimized only with
# COUNTS_MUCH, which doubles the compile time. With both QUICK and GATE, the tests that have the tag
# [gate] are left to the gate.
function(troupe_tests folder)
  string(REPLACE "/" "_" name ${folder})
  cmake_parse_arguments(arg "QUICK;GATE;UNSANITIZED;COUNTS_MUCH" "" "DEPENDS;WITH;WITHOUT" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cpp")
  list(REMOVE_ITEM sources ${arg_WITHOUT})
  if(NOT sources)
    return()
  endif()
  list(APPEND sources ${arg_WITH})
  add_executable(${name}_tests ${sources})
  troupe_compile_together(${name}_tests ${sources})
  target_link_libraries(${name}_tests PRIVATE catch_main Catch2::Catch2 ${arg_DEPENDS})
  target_compile_options(${name}_tests PRIVATE -Wall -Wextra)
  if(arg_COUNTS_MUCH)
    target_compile_options(${name}_tests PRIVATE $<$<CONFIG:RelWithDebInfo>:-Og>)
  else()
    target_compile_options(${name}_tests PRIVATE $<$<CONFIG:RelWithDebInfo>:-O0>)
  endif()
  if(arg_QUICK)
    set(tier ${quick_tier})
  elseif(arg_GATE)
    set(tier ${gate_tier})
  elseif(arg_UNSANITIZED)
    set(tier unsanitized)
  else()
    set(tier sanitized)
  endif()
  add_dependencies(${tier} ${name}_tests)
  set(discovery ${name}_tests TEST_PREFIX "${name}: " DISCOVERY_MODE PRE_TEST)
  if(arg_QUICK AND arg_GATE)
    add_dependencies(${gate_tier} ${name}_tests)
    catch_discover_tests(${discovery} TEST_SPEC "[gate]" PROPERTIES LABELS ${gate_tier})
    list(APPEND discovery TEST_SPEC "~[gate]~[.]")
  endif()
  catch_discover_tests(${discovery} PROPERTIES LABELS ${tier})
endfunction()

# The runner of interaction scripts, and the invariants that it checks.
set(raft_script_main "${CMAKE_CURRENT_SOURCE_DIR}/raft/script/raft_script.cpp")
file(GLOB raft_script_sources CONFIGURE_DEPENDS
  "${CMAKE_CURRENT_SOURCE_DIR}/raft/script/*.cpp"
  "${CMAKE_CURRENT_SOURCE_DIR}/raft/invariants/*.cpp")
list(APPEND raft_script_sources "${CMAKE_CURRENT_SOURCE_DIR}/raft/host.cpp")
list(FILTER raft_script_sources EXCLUDE REGEX "_test\\.cpp$|/raft_script\\.cpp$")
add_library(troupe_raft_script STATIC ${raft_script_sources})
set(shared_sources ${raft_script_sources})
list(FILTER shared_sources EXCLUDE REGEX "_verbs")  # each has a table of the same name
troupe_compile_together(troupe_raft_script ${shared_sources})
target_link_libraries(troupe_raft_script PUBLIC troupe::raft)
target_compile_options(troupe_raft_script PRIVATE -Wall -Wextra $<$<CONFIG:RelWithDebInfo>:-Og>)
add_executable(raft_script ${raft_script_main})
target_link_libraries(raft_script PRIVATE troupe_raft_script)
file(GLOB raft_scripts CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/raft/scripts/*.txt")
foreach(script ${raft_scripts})
  get_filename_component(script_name ${script} NAME_WE)
  add_test(NAME "script: ${script_name}" COMMAND raft_script --check ${script})
  set_tests_properties("script: ${script_name}" PROPERTIES LABELS ${quick_tier})
endforeach()
add_dependencies(${quick_tier} raft_script)
troupe_suite(script raft_script)

troupe_tests(raft QUICK COUNTS_MUCH DEPENDS troupe_raft_script
             WITHOUT ${raft_script_main} ${raft_script_sources})
# ./test compiles these, and half of a unit's time goes into library templates.
foreach(folder codec actors groups)
  troupe_merge_units(tests_${folder} tests_${folder}_0 tests_${folder}_1 tests_${folder}_2)
endforeach()
troupe_tests(codec QUICK DEPENDS troupe::codec msgpackc-cxx)
troupe_tests(persistence QUICK GATE COUNTS_MUCH DEPENDS troupe::persistence ${troupe_rocksdb})
troupe_tests(actors QUICK DEPENDS troupe::actors ${troupe_rocksdb})
troupe_tests(groups QUICK DEPENDS troupe::groups ${troupe_rocksdb})
troupe_tests(cluster/placement UNSANITIZED COUNTS_MUCH DEPENDS troupe::placement)
file(GLOB_RECURSE not_of_cluster_tests CONFIGURE_DEPENDS cluster/placement/*.cpp
     cluster/simulation/*.cpp)
troupe_tests(cluster WITH ${CMAKE_CURRENT_SOURCE_DIR}/persistence/fault_env.cpp
             WITHOUT ${not_of_cluster_tests} DEPENDS troupe::cluster ${troupe_rocksdb})
troupe_tests(node DEPENDS troupe::backup ${troupe_rocksdb})
troupe_tests(backup DEPENDS troupe::backup ${troupe_rocksdb})
troupe_precompile(actor_tests HEADERS <catch2/catch.hpp> <caf/all.hpp> ${troupe_socket_headers}
                  DEPENDS Catch2::Catch2 CAF::core Boost::headers
                  OPTIONS $<$<CONFIG:RelWithDebInfo>:-O0>)
troupe_tests(durable/shard GATE DEPENDS troupe::durable)
troupe_tests(durable/testing GATE DEPENDS troupe::testing)
troupe_tests(durable/workflow GATE DEPENDS troupe::testing
             WITH durable/shard/probe_app.cpp durable/shard/test_shard.cpp)
troupe_tests(durable/host DEPENDS troupe::processors troupe::backup nlohmann_json::nlohmann_json)
troupe_tests(durable/workers DEPENDS troupe::durable nlohmann_json::nlohmann_json)
troupe_tests(durable/typed DEPENDS troupe::durable nlohmann_json::nlohmann_json)
troupe_use_precompiled(actor_tests actors_tests groups_tests cluster_tests node_tests
                       durable_host_tests)
troupe_tests(processors DEPENDS troupe::processors troupe::testing msgpackc-cxx
             nlohmann_json::nlohmann_json OpenSSL::Crypto)
troupe_tests(nacos/state DEPENDS $<TARGET_OBJECTS:troupe_nacos_state>
             troupe::processors msgpackc-cxx
             nlohmann_json::nlohmann_json OpenSSL::Crypto)
if(TROUPE_APPS)
  troupe_tests(nacos/naming DEPENDS troupe::naming ZLIB::ZLIB nlohmann_json::nlohmann_json)
  # Nodes that share their ephemeral instances, in virtual time.
  set(copies_main "${CMAKE_CURRENT_SOURCE_DIR}/nacos/copies/main.cpp")
  troupe_tests(nacos/copies UNSANITIZED COUNTS_MUCH WITHOUT ${copies_main}
               DEPENDS troupe::naming)
  add_executable(troupe_simulate_copies ${copies_main} nacos/copies/world.cpp)
  troupe_compile_together(troupe_simulate_copies ${copies_main} nacos/copies/world.cpp)
  target_compile_options(troupe_simulate_copies PRIVATE -Wall -Wextra)
  target_link_libraries(troupe_simulate_copies PRIVATE troupe::naming)
  add_dependencies(unsanitized troupe_simulate_copies)
  troupe_suite(simulation/copies troupe_simulate_copies)
  add_test(NAME "simulation_copies: 200 seeds converge on the same instances on all nodes"
           COMMAND troupe_simulate_copies --seeds 1..200)
  # The HTTP server with the Nacos routes, in front of a fake cluster.
  set(test_server_sources http/fake_cluster.cpp http/http_client.cpp http/running_server.cpp)
  list(TRANSFORM test_server_sources PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/")
  add_library(test_server STATIC ${test_server_sources})
  troupe_compile_together(test_server ${test_server_sources})
  target_link_libraries(test_server PUBLIC troupe::nacos Catch2::Catch2)
  target_compile_options(test_server PRIVATE -Wall -Wextra $<$<CONFIG:RelWithDebInfo>:-O0>)
  troupe_tests(http WITHOUT ${test_server_sources} DEPENDS test_server)
  troupe_tests(nacos/http DEPENDS test_server)
  troupe_tests(nacos/grpc DEPENDS test_server troupe::grpc PkgConfig::NGHTTP2)
  troupe_precompile(json_tests HEADERS <catch2/catch.hpp> <nlohmann/json.hpp> ${troupe_socket_headers}
                    DEPENDS Catch2::Catch2 nlohmann_json::nlohmann_json Boost::headers
                    OPTIONS $<$<CONFIG:RelWithDebInfo>:-O0>)
  troupe_use_precompiled(json_tests test_server http_tests nacos_http_tests nacos_grpc_tests)
  troupe_use_precompiled(actor_tests nacos_naming_tests)
  troupe_tests(server DEPENDS troupe_nacos_settings)
  troupe_tests(apps UNSANITIZED DEPENDS troupectl_commands)
  troupe_test_server(faulty_server process/faulty_server.cpp troupe::server)
  troupe_test_server(module_server process/module_server.cpp troupe::server_core)
  troupe_tests(durable/processes DEPENDS troupe::testing)
  target_compile_definitions(durable_processes_tests PRIVATE SHOP_PROGRAM="$<TARGET_FILE:shop>"
                             BANK_PROGRAM="$<TARGET_FILE:sharded_bank>")
  add_dependencies(durable_processes_tests shop sharded_bank)
  troupe_test_server(crashing_app process/crashing_app.cpp troupe::server_core)
  troupe_test_server(sample_app process/sample_app.cpp troupe::server_core)
  troupe_test_server(listing_app process/listing_app.cpp troupe::server_core)
  troupe_test_server(tenant_app process/tenant_app.cpp troupe::server_core)
  troupe_test_server(echo_app clients/openapi/echo_app.cpp troupe::server)
  troupe_test_server(limits_app process/limits_app.cpp troupe::server_core)
  if(TROUPE_SANITIZE)
    # In other builds, ./test process runs them.
    foreach(name http_limits watchers)
      add_test(NAME "routes: ${name}"
               COMMAND ${CMAKE_COMMAND} -E env TROUPE_BUILD=${PROJECT_BINARY_DIR}
                       python3 ${CMAKE_CURRENT_SOURCE_DIR}/process/run.py ${name})
      # They take longest, so they start first.
      set_tests_properties("routes: ${name}" PROPERTIES LABELS sanitized RESOURCE_LOCK ports
                           TIMEOUT 600 COST 100)
    endforeach()
    add_dependencies(sanitized limits_app)
    troupe_suite(routes limits_app)
  endif()
  troupe_test_server(sharded_bank process/sharded_bank.cpp troupe::server_core)
  troupe_test_server(unruly_app process/unruly_app.cpp troupe::server_core)
  troupe_test_server(tenants ../examples/tenants/main.cpp troupe::server_core)
  troupe_test_server(starter_server ../examples/starter/processor/main.cpp troupe::server_core)
  troupe_test_server(leases ../examples/leases/main.cpp troupe::server_core)
  troupe_test_server(unruly_kind process/unruly_kind.cpp troupe::server_core)
  troupe_test_server(notes_server process/notes_server.cpp troupe::server_core)
  troupe_test_server(message_log ../examples/message_log/main.cpp troupe::server_core)
  troupe_test_server(purses_server process/purses_server.cpp troupe::server_core
                     nlohmann_json::nlohmann_json)
  troupe_test_server(crm_server process/crm_server.cpp troupe::server_core)
  troupe_test_server(orders_server process/orders_server.cpp troupe::server)
  troupe_test_server(history_server process/history_server.cpp troupe::server)
  troupe_test_server(outsiders_server process/outsiders_server.cpp troupe::server)
  troupe_test_server(readers_server process/readers_server.cpp troupe::server)
  if(TROUPE_SANITIZE MATCHES "address" AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    troupe_suite(corpus)
    add_subdirectory(fuzz)
  endif()
endif()
find_package(CURL QUIET)
if(TROUPE_APPS AND CURL_FOUND)
  troupe_test_server(trips ../examples/trips/main.cpp troupe::server_core CURL::libcurl)
  troupe_test_server(trips_v2 process/trips_v2.cpp troupe::server_core CURL::libcurl)
  troupe_tests(examples DEPENDS troupe::testing CURL::libcurl)
endif()
if(TROUPE_SANITIZE)
  # Only tests spawn actors without arguments. The standard library's assertions would stop at the
  # null reference that CAF then binds (sanitizers/undefined.txt).
  foreach(target troupe_headers_actor_tests actors_tests groups_tests cluster_tests node_tests
                 durable_host_tests nacos_naming_tests)
    if(TARGET ${target})
      target_compile_options(${target} PRIVATE -U_GLIBCXX_ASSERTIONS)
    endif()
  endforeach()
endif()
if(TROUPE_BENCH)
  troupe_tests(bench UNSANITIZED DEPENDS troupe::bench nlohmann_json::nlohmann_json)
endif()

# troupe_python_test(NAME SCRIPT arguments...)
function(troupe_python_test name script)
  add_test(NAME "${name}"
           COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
endfunction()

# troupe_static_test(NAME SCRIPT)
function(troupe_static_test name script)
  troupe_python_test("${name}" ${script})
  set_tests_properties("${name}" PROPERTIES LABELS static)
endfunction()

find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND)
  troupe_suite(tidy)
  troupe_static_test("tidy: the check detects violations" tidy/tidy_test.py)
  troupe_static_test("tidy: the house style holds" tidy/tidy.py)
  troupe_static_test("tidy: the documentation fits the tree" tidy/pages.py)
  troupe_static_test("tidy: the gate finds the tests for a change" tidy/select_tests_test.py)
  troupe_static_test("tidy: a change repeats the parts of ./test ci that use it"
                     tidy/part_inputs_test.py)
  troupe_static_test("tidy: no file requests our packages from a registry"
                     install/package_names_test.py)
  troupe_static_test("tidy: the checker of generated programs rejects wrong histories"
                     generated/rules_test.py)
  troupe_static_test("tidy: the checker of enumerated programs finds planted faults"
                     generated/ledger_rules_test.py)

  troupe_suite(docs)
  troupe_static_test("docs: what comments cite is there" nacos/citations_test.py)
  troupe_static_test("docs: the reference check detects broken links" docs/references_test.py)
  troupe_static_test("docs: what the pages refer to exists" docs/references.py)
  troupe_static_test("docs: the generated pages have every error, finding, metric and route"
                     docs/generated_pages_test.py)
  troupe_static_test("docs: the differences from Nacos are those of the differential test"
                     docs/nacos_differences.py)
  troupe_static_test("docs: the manual uses standard terms" docs/vocabulary.py)
  troupe_static_test("docs: the check of code blocks detects unchecked ones" docs/snippets_test.py)
  troupe_static_test("docs: the code blocks of the manual are compiled or run" docs/snippets.py)
  troupe_static_test("docs: every public header is documented" docs/public_headers.py)
  troupe_static_test("docs: a benchmark report states only what was measured" bench/report_test.py)
  troupe_static_test("docs: the comparison with peers judges only full runs without failures"
                     bench/peer_table_test.py)
  troupe_static_test("bench: the soak distinguishes a leak from a warm-up" bench/levelling_test.py)
  troupe_static_test("bench: comparisons are fair, and delays take effect" bench/targets_test.py)
  troupe_static_test("bench: two loads take turns, and each pays for its own work"
                     bench/turns_test.py)

  troupe_suite(durable/compiler)
  troupe_python_test("durable_compiler: the error for a mistake in an actor says what to change"
                     durable/typed/compile_errors_test.py ${CMAKE_CXX_COMPILER})
  troupe_python_test("durable_compiler: the error for a mistake in a workflow says what to change"
                     durable/workflow/compile_errors_test.py ${CMAKE_CXX_COMPILER})
  troupe_python_test("durable_compiler: the error for a mistake with CAF says what to change"
                     node/compile_errors_test.py ${CMAKE_CXX_COMPILER})
  troupe_python_test("durable_compiler: a declaration that would lose data gives a warning"
                     durable/typed/compile_warnings_test.py ${CMAKE_CXX_COMPILER})

  if(TROUPE_APPS)
    add_dependencies(unsanitized troupectl)
    troupe_suite(pages troupectl)
    troupe_python_test("pages: the commands and the settings are generated from troupectl"
                       docs/program_pages_test.py $<TARGET_FILE:troupectl>)
  endif()
endif()

# A checker, not a test: simulations and process tests link it or run its tool.
find_package(nlohmann_json 3.11 REQUIRED)
add_library(troupe_linearizability STATIC
  linearizability/checker.cpp
  linearizability/history.cpp
  linearizability/history_file.cpp
  linearizability/offending_window.cpp
  linearizability/order_search.cpp
  linearizability/resolution.cpp)
target_include_directories(troupe_linearizability PUBLIC "${PROJECT_SOURCE_DIR}")
target_compile_features(troupe_linearizability PUBLIC cxx_std_23)
target_compile_options(troupe_linearizability PRIVATE -Wall -Wextra)
target_link_libraries(troupe_linearizability PRIVATE nlohmann_json::nlohmann_json)

add_executable(troupe_check_history linearizability/check_history.cpp)
target_link_libraries(troupe_check_history PRIVATE troupe_linearizability)
add_dependencies(test_servers troupe_check_history)

file(GLOB linearizability_sources CONFIGURE_DEPENDS
  "${CMAKE_CURRENT_SOURCE_DIR}/linearizability/*_test.cpp")
list(APPEND linearizability_sources linearizability/random_history.cpp)
add_executable(linearizability_tests ${linearizability_sources})
troupe_compile_together(linearizability_tests ${linearizability_sources})
target_link_libraries(linearizability_tests PRIVATE catch_main Catch2::Catch2
                      troupe_linearizability)
target_compile_options(linearizability_tests PRIVATE -Wall -Wextra -Og)
catch_discover_tests(linearizability_tests TEST_PREFIX "linearizability: "
                     DISCOVERY_MODE PRE_TEST)

add_subdirectory(generated)

add_dependencies(unsanitized linearizability_tests troupe_simulate)
if(TROUPE_APPS)
  add_subdirectory(cluster/simulation cluster)
  add_dependencies(unsanitized troupe_simulate_cluster)
  troupe_suite(simulation/cluster troupe_simulate_cluster)
endif()

# Whole clusters of the core in virtual time, from seeds.
file(GLOB_RECURSE simulation_sources CONFIGURE_DEPENDS
  "${CMAKE_CURRENT_SOURCE_DIR}/simulation/*.cpp")
# Compiled again, so that the simulation needs no actors.
set(simulated_rules cluster/founding/founder.cpp groups/peers/handshake.cpp
                    groups/peers/process_choice.cpp cluster/placement/replica_rule.cpp
                    cluster/placement/directory/records.cpp
                    groups/requests/session_window.cpp)
list(TRANSFORM simulated_rules PREPEND "${PROJECT_SOURCE_DIR}/" OUTPUT_VARIABLE rule_sources)
list(APPEND simulation_sources ${rule_sources})
add_executable(troupe_simulate ${simulation_sources})
troupe_compile_together(troupe_simulate ${simulation_sources})
target_compile_options(troupe_simulate PRIVATE -Wall -Wextra)
target_link_libraries(troupe_simulate PRIVATE troupe::persistence)
add_dependencies(quick troupe_simulate)
troupe_suite(simulation/raft troupe_simulate)
set(short_simulation "simulation_raft: 200 seeds keep Raft's invariants and the clients' guarantees")
add_test(NAME "${short_simulation}" COMMAND troupe_simulate --seeds 1..200)
set_tests_properties("${short_simulation}" PROPERTIES LABELS quick)
troupe_seeds_tests("simulation_raft: SEEDS keep them too" troupe_simulate 201 2000 200)
add_test(NAME "simulation_raft: the same seed gives the same trace"
         COMMAND troupe_simulate --seeds 1..100 --twice)

# The same with planted bugs (mutation/defects.py), to verify that they are found.
if(Python3_FOUND)
  set(planted "${CMAKE_CURRENT_BINARY_DIR}/planted")
  file(GLOB planted_raft RELATIVE "${PROJECT_SOURCE_DIR}" CONFIGURE_DEPENDS
    "${PROJECT_SOURCE_DIR}/raft/*.cpp")
  file(GLOB_RECURSE planted_simulation RELATIVE "${PROJECT_SOURCE_DIR}" CONFIGURE_DEPENDS
    "${PROJECT_SOURCE_DIR}/tests/simulation/*.cpp")
  file(GLOB_RECURSE planted_from CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/raft/*.[ch]pp"
    "${PROJECT_SOURCE_DIR}/tests/simulation/*.[ch]pp" "${CMAKE_CURRENT_SOURCE_DIR}/mutation/*.py"
    "${PROJECT_SOURCE_DIR}/persistence/sessions.cpp")
  file(GLOB_RECURSE planted_headers RELATIVE "${PROJECT_SOURCE_DIR}" CONFIGURE_DEPENDS
    "${PROJECT_SOURCE_DIR}/raft/*.hpp" "${PROJECT_SOURCE_DIR}/tests/simulation/*.hpp")
  list(TRANSFORM planted_headers PREPEND "${planted}/")
  list(TRANSFORM planted_raft PREPEND "${planted}/")
  list(APPEND planted_simulation persistence/sessions.cpp ${simulated_rules})
  list(TRANSFORM planted_simulation PREPEND "${planted}/")
  set(cluster_rules cluster/directory/reconciler.cpp cluster/planning/replica_keeper.cpp
                    actors/channels/channel_rules.cpp)
  list(TRANSFORM cluster_rules PREPEND "${planted}/" OUTPUT_VARIABLE planted_cluster)
  list(TRANSFORM cluster_rules PREPEND "${PROJECT_SOURCE_DIR}/")
  add_custom_command(
    OUTPUT "${planted}/stamp"
    BYPRODUCTS ${planted_raft} ${planted_simulation} ${planted_headers} ${planted_cluster}
               "${planted}/planted_names.inc"
    COMMAND Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/mutation/plant.py"
            "${PROJECT_SOURCE_DIR}" "${planted}"
    COMMAND ${CMAKE_COMMAND} -E touch "${planted}/stamp"
    DEPENDS ${planted_from} ${rule_sources} ${cluster_rules} VERBATIM)
  add_custom_target(troupe_planted_sources DEPENDS "${planted}/stamp")

  add_library(troupe_raft_planted STATIC EXCLUDE_FROM_ALL ${planted_raft} mutation/planted.cpp)
  add_dependencies(troupe_raft_planted troupe_planted_sources)
  target_include_directories(troupe_raft_planted BEFORE PUBLIC "${planted}"
                             "${PROJECT_SOURCE_DIR}")
  target_compile_features(troupe_raft_planted PUBLIC cxx_std_23)

  # The codec's objects fit: no defect changes the layout of what raft/ declares.
  add_executable(troupe_simulate_planted EXCLUDE_FROM_ALL ${planted_simulation}
                 "${PROJECT_SOURCE_DIR}/persistence/memory_state.cpp"
                 $<TARGET_OBJECTS:troupe_codec>)
  target_compile_definitions(troupe_simulate_planted PRIVATE TROUPE_PLANTED)
  target_link_libraries(troupe_simulate_planted PRIVATE troupe_raft_planted PkgConfig::XXHASH
                        msgpackc-cxx OpenSSL::Crypto fmt::fmt)
  add_executable(raft_tests_planted EXCLUDE_FROM_ALL $<TARGET_OBJECTS:raft_tests>
                 $<TARGET_OBJECTS:troupe_raft_script> $<TARGET_OBJECTS:catch_main>)
  target_link_libraries(raft_tests_planted PRIVATE troupe_raft_planted Catch2::Catch2)

  # The libraries define the same functions, and the linker takes the first of each. That does not
  # affect calls within one unit of compilation, so a defect there is reported as not found.
  if(TROUPE_APPS)
    add_executable(troupe_simulate_cluster_planted EXCLUDE_FROM_ALL ${planted_cluster})
    add_dependencies(troupe_simulate_cluster_planted troupe_planted_sources)
    target_link_libraries(troupe_simulate_cluster_planted PRIVATE troupe_cluster_incidents
                          troupe_simulated_nodes)
    target_link_options(troupe_simulate_cluster_planted PRIVATE LINKER:--allow-multiple-definition)
  endif()
endif()
