# Precompiled library headers, shared between targets. They save a third of each unit's build time.
set(troupe_standard_headers <algorithm> <atomic> <chrono> <condition_variable> <deque> <filesystem>
    <functional> <map> <memory> <mutex> <optional> <set> <span> <string> <thread> <unordered_map>
    <variant> <vector>)
set(troupe_socket_headers <boost/asio/io_context.hpp> <boost/asio/ip/tcp.hpp> <boost/asio/post.hpp>
    <boost/asio/steady_timer.hpp> <boost/asio/strand.hpp>)

# It changes a macro, so a header and its users both need it. CAF and Catch2 use __COUNTER__.
set(troupe_pedantic -Wpedantic)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  list(APPEND troupe_pedantic -Wno-c2y-extensions)
endif()

# troupe_precompile(NAME [HEADERS headers...] [DEPENDS targets...] [OPTIONS flags...])
# For targets with the definitions of DEPENDS and the same optimization level. GCC 12 ignores a
# precompiled header if the definitions differ, and may crash if the level differs.
function(troupe_precompile name)
  cmake_parse_arguments(arg "" "" "HEADERS;DEPENDS;OPTIONS" ${ARGN})
  set(target troupe_headers_${name})
  set(source "${CMAKE_CURRENT_BINARY_DIR}/${target}.cpp")
  file(CONFIGURE OUTPUT "${source}" CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL "${source}")
  target_link_libraries(${target} PRIVATE ${arg_DEPENDS})
  target_compile_options(${target} PRIVATE ${troupe_pedantic} ${arg_OPTIONS})
  target_precompile_headers(${target} PRIVATE ${troupe_standard_headers} ${arg_HEADERS})
endfunction()

# troupe_use_precompiled(NAME targets...)
function(troupe_use_precompiled name)
  foreach(target IN LISTS ARGN)
    target_precompile_headers(${target} REUSE_FROM troupe_headers_${name})
    target_compile_options(${target} PRIVATE ${troupe_pedantic})
  endforeach()
endfunction()
