# Runs in cpack, after the files are staged. Debian's libstdc++ is too old for the programs, so the
# package gets the compiler's runtime libraries, in a folder that only its programs search.
cmake_minimum_required(VERSION 4.4)
set(usr "${CPACK_TEMPORARY_DIRECTORY}/programs/usr")

function(troupe_run)
  execute_process(COMMAND ${ARGN} OUTPUT_VARIABLE output OUTPUT_STRIP_TRAILING_WHITESPACE
                  COMMAND_ERROR_IS_FATAL ANY)
  return(PROPAGATE output)
endfunction()

file(MAKE_DIRECTORY "${usr}/lib/troupe")
foreach(name libstdc++.so.6 libgcc_s.so.1)
  troupe_run("${CPACK_TROUPE_COMPILER}" -print-file-name=${name})
  troupe_run(strip "${output}" -o "${usr}/lib/troupe/${name}")
  troupe_run(patchelf --force-rpath --set-rpath $ORIGIN "${usr}/lib/troupe/${name}")
  file(CHMOD "${usr}/lib/troupe/${name}" PERMISSIONS OWNER_WRITE OWNER_READ GROUP_READ WORLD_READ)
endforeach()
file(COPY "${CPACK_TROUPE_RUNTIME_LICENCE}" DESTINATION "${usr}/share/doc/troupe/licenses")

# Unlike INSTALL_RPATH, this also removes a search path that the compiler has added.
file(GLOB programs "${usr}/bin/*")
troupe_run(patchelf --force-rpath --set-rpath $ORIGIN/../lib/troupe ${programs})
