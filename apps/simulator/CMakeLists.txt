# Objects, so that they replace the state store of the libraries. The cluster tests link them too.
file(GLOB node_sources CONFIGURE_DEPENDS nodes/*.cpp)
add_library(troupe_simulated_nodes OBJECT ${node_sources})
troupe_compile_together(troupe_simulated_nodes ${node_sources})
target_link_libraries(troupe_simulated_nodes PUBLIC troupe::durable ${troupe_rocksdb})
# See nodes/machine.cpp.
foreach(symbol _ZNSt6chrono3_V212steady_clock3nowEv _ZNSt6chrono3_V212system_clock3nowEv
               _ZNSt13random_device9_M_getvalEv
               _ZNSt10filesystem5spaceERKNS_7__cxx114pathERSt10error_code statvfs fsync)
  target_link_options(troupe_simulated_nodes INTERFACE LINKER:--wrap=${symbol})
endforeach()

file(GLOB sources CONFIGURE_DEPENDS *.cpp)
troupe_unit(simulator COLD *)
add_executable(troupe-simulator ${sources})
troupe_compile_together(troupe-simulator ${sources})
target_link_libraries(troupe-simulator PRIVATE troupe_simulated_nodes troupe::http troupe::testing
                      troupe::allocator)
set_target_properties(troupe-simulator PROPERTIES
                      RUNTIME_OUTPUT_DIRECTORY "${CMAKE_CURRENT_BINARY_DIR}/..")

foreach(target troupe_simulated_nodes troupe-simulator)
  target_compile_options(${target} PRIVATE -Wall -Wextra)
endforeach()
troupe_use_precompiled(actors troupe_simulated_nodes)
