# Runs at install time and writes the manual's generated pages. Inputs: `python`; `troupectl`, the
# built program, or empty if there is none; and `manual`, the folder in which docs/ is installed.
cmake_path(GET CMAKE_CURRENT_LIST_DIR PARENT_PATH sources)
execute_process(COMMAND "${python}" "${sources}/scripts/site/generated_pages.py"
                        "$ENV{DESTDIR}${manual}" "${troupectl}" COMMAND_ERROR_IS_FATAL ANY)
file(GLOB templates RELATIVE "${sources}" "${sources}/docs/*/*.md.in")
foreach(template IN LISTS templates)
  cmake_path(REMOVE_EXTENSION template LAST_ONLY OUTPUT_VARIABLE page)
  list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${manual}/${page}")
endforeach()
