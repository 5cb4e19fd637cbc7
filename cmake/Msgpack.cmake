# Finds msgpack and provides the target msgpackc-cxx, which version 5 renamed to msgpack-cxx. Used
# by this build and installed.
find_package(msgpack REQUIRED NAMES msgpack-cxx msgpackc-cxx msgpack)
if(NOT TARGET msgpackc-cxx)
  add_library(msgpackc-cxx INTERFACE IMPORTED GLOBAL)
  target_link_libraries(msgpackc-cxx INTERFACE msgpack-cxx)
endif()
