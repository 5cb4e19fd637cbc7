# troupe_define_replication(TARGET): makes TARGET link a node and a client without durable/, backup/
# and processors/. It names three libraries by file, because their targets also bring in
# troupe::backup for the programs of earlier releases.
function(troupe_define_replication target)
  target_link_libraries(${target} INTERFACE
    $<TARGET_FILE:troupe::node> $<TARGET_FILE:troupe::cluster> $<TARGET_FILE:troupe::groups>
    troupe::placement troupe::actors)
endfunction()
