# Gives a project that embeds Troupe, with add_subdirectory or FetchContent, the same targets and
# include paths as find_package(troupe).
set(embedded_headers "${PROJECT_BINARY_DIR}/headers")
file(MAKE_DIRECTORY "${embedded_headers}/troupe" "${PROJECT_BINARY_DIR}/moved_headers")
foreach(folder IN LISTS troupe_internal_folders)
  file(CREATE_LINK "${PROJECT_SOURCE_DIR}/${folder}" "${embedded_headers}/troupe/${folder}" SYMBOLIC)
endforeach()
# Forwarding headers are searched last, with and without the troupe/ prefix.
file(CREATE_LINK . "${PROJECT_BINARY_DIR}/moved_headers/troupe" SYMBOLIC)
foreach(folder IN LISTS troupe_libraries)
  target_include_directories(troupe_${folder} INTERFACE
    "$<BUILD_INTERFACE:${embedded_headers}>"
    "$<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/moved_headers>")
endforeach()

add_library(troupe_troupe INTERFACE)
target_link_libraries(troupe_troupe INTERFACE troupe::processors troupe::groups)
add_library(troupe::troupe ALIAS troupe_troupe)

include(Replication)
add_library(troupe_replication INTERFACE)
troupe_define_replication(troupe_replication)
add_dependencies(troupe_replication troupe_node troupe_cluster troupe_groups)
add_library(troupe::replication ALIAS troupe_replication)

# If troupe::replication is the only target of Troupe that the project links, Troupe is treated as
# with add_subdirectory(EXCLUDE_FROM_ALL): only what is linked is built, and nothing is installed.
function(troupe_build_only_what_is_linked)
  set(linked "")
  set(directories "${CMAKE_SOURCE_DIR}")
  while(directories)
    list(POP_FRONT directories directory)
    get_directory_property(children DIRECTORY "${directory}" SUBDIRECTORIES)
    list(REMOVE_ITEM children "${troupe_SOURCE_DIR}")
    list(APPEND directories ${children})
    get_directory_property(targets DIRECTORY "${directory}" BUILDSYSTEM_TARGETS)
    foreach(target IN LISTS targets)
      get_property(own TARGET ${target} PROPERTY LINK_LIBRARIES)
      get_property(passed_on TARGET ${target} PROPERTY INTERFACE_LINK_LIBRARIES)
      string(REGEX MATCHALL "troupe::[a-z_]+" found "${own};${passed_on}")
      list(APPEND linked ${found})
    endforeach()
  endwhile()
  list(REMOVE_DUPLICATES linked)
  if(linked STREQUAL "troupe::replication")
    set_property(DIRECTORY "${troupe_SOURCE_DIR}" PROPERTY EXCLUDE_FROM_ALL TRUE)
  endif()
endfunction()
if(NOT (TROUPE_APPS OR TROUPE_BENCH OR TROUPE_TESTS))
  cmake_language(DEFER DIRECTORY "${CMAKE_SOURCE_DIR}" CALL troupe_build_only_what_is_linked)
endif()
