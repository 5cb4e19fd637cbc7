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
