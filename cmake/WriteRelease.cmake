# cmake -DOUT=FILE -DSOURCE=FOLDER -DVERSION=… -DCOMMIT=… -P WriteRelease.cmake
# Writes the definitions of codec/release.hpp, and leaves FILE alone if they have not changed.

# `git archive` substitutes this; see .gitattributes.
set(archived "$Format:%H$")
if(NOT COMMIT AND archived MATCHES "^[0-9a-f]+$")
  set(COMMIT "${archived}")
endif()
# Without the check, sources that were unpacked inside another repository would get its commit.
if(NOT COMMIT AND EXISTS "${SOURCE}/.git")
  execute_process(COMMAND git rev-parse HEAD WORKING_DIRECTORY "${SOURCE}"
                  OUTPUT_VARIABLE COMMIT OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
if(COMMIT MATCHES "^[0-9a-f]+$")
  string(SUBSTRING "${COMMIT}" 0 12 COMMIT)
else()
  set(COMMIT unknown)
endif()

file(CONFIGURE OUTPUT "${OUT}" @ONLY CONTENT [[
#include "codec/release.hpp"

std::string troupe::codec::release_version() { return "@VERSION@"; }
std::string troupe::codec::release_commit() { return "@COMMIT@"; }
]])
