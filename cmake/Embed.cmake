# For a project that has Troupe among its own sources, by add_subdirectory or FetchContent: the
# target and the include paths that find_package(troupe) gives.
set(embedded_headers "${PROJECT_BINARY_DIR}/headers")
file(MAKE_DIRECTORY "${embedded_headers}/troupe" "${PROJECT_BINARY_DIR}/moved_headers")
foreach(folder IN LISTS troupe_libraries ITEMS nacos)
  file(CREATE_LINK "${PROJECT_SOURCE_DIR}/${folder}" "${embedded_headers}/troupe/${folder}" SYMBOLIC)
endforeach()
# What has moved is looked for behind the rest, with and without troupe/ in front.
file(CREATE_LINK . "${PROJECT_BINARY_DIR}/moved_headers/troupe" SYMBOLIC)
foreach(folder IN LISTS troupe_libraries)
  target_include_directories(troupe_${folder} INTERFACE
    "$<BUILD_INTERFACE:${embedded_headers}>"
    "$<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/moved_headers>")
endforeach()

add_library(troupe_troupe INTERFACE)
target_link_libraries(troupe_troupe INTERFACE ${troupe_default_libraries})
add_library(troupe::troupe ALIAS troupe_troupe)
