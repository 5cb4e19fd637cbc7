# troupe_install_moved_headers(LIST DESTINATION): generates and installs a forwarding header at each
# path of an earlier release. It reads the lines of LIST that have the form `old new...`. Troupe's
# own sources cannot include these headers.
function(troupe_install_moved_headers list destination)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${list}")
  file(STRINGS "${list}" lines REGEX "^[^#].* ")
  foreach(line IN LISTS lines)
    string(REPLACE " " ";" paths "${line}")
    list(POP_FRONT paths old)
    list(GET paths 0 new)
    list(TRANSFORM paths REPLACE "^([^<].*)" "\"\\1\"")
    list(JOIN paths "\n#include " includes)
    set(forward "${PROJECT_BINARY_DIR}/moved_headers/${old}")
    file(CONFIGURE OUTPUT "${forward}"
         CONTENT "// Moved to ${new}.\n#pragma once\n\n#include ${includes}\n")
    cmake_path(GET old PARENT_PATH folder)
    install(FILES "${forward}" DESTINATION "${destination}/${folder}")
  endforeach()
endfunction()
