# The headers of libraries, read once for all targets that use them: that is a third of what a unit
# takes. None of the project's own are among them, so no change of ours makes them again.
set(troupe_standard_headers <algorithm> <atomic> <chrono> <condition_variable> <deque> <filesystem>
    <functional> <map> <memory> <mutex> <optional> <set> <span> <string> <thread> <unordered_map>
    <variant> <vector>)
set(troupe_socket_headers <boost/asio/io_context.hpp> <boost/asio/ip/tcp.hpp> <boost/asio/post.hpp>
    <boost/asio/steady_timer.hpp> <boost/asio/strand.hpp>)

# troupe_precompile(NAME [HEADERS headers...] [DEPENDS targets...] [OPTIONS flags...])
# The compiler takes them for a target that has the definitions of DEPENDS, and is optimized if and
# only if they are; otherwise it warns and reads the headers themselves.
function(troupe_precompile name)
  cmake_parse_arguments(arg "" "" "HEADERS;DEPENDS;OPTIONS" ${ARGN})
  set(target troupe_headers_${name})
  set(source "${CMAKE_CURRENT_BINARY_DIR}/${target}.cpp")
  file(CONFIGURE OUTPUT "${source}" CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL "${source}")
  target_link_libraries(${target} PRIVATE ${arg_DEPENDS})
  target_compile_options(${target} PRIVATE ${arg_OPTIONS})
  target_precompile_headers(${target} PRIVATE ${troupe_standard_headers} ${arg_HEADERS})
endfunction()

# troupe_use_precompiled(NAME targets...)
function(troupe_use_precompiled name)
  foreach(target IN LISTS ARGN)
    target_precompile_headers(${target} REUSE_FROM troupe_headers_${name})
  endforeach()
endfunction()
