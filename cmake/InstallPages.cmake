# Runs at install time and generates man pages and shell completions. Inputs: `troupectl`, the built
# program, and `share`, the destination.
function(troupe_install_page path)
  set(file "$ENV{DESTDIR}${share}/${path}")
  cmake_path(GET file PARENT_PATH folder)
  file(MAKE_DIRECTORY "${folder}")
  execute_process(COMMAND "${troupectl}" ${ARGN} OUTPUT_FILE "${file}" COMMAND_ERROR_IS_FATAL ANY)
  set(CMAKE_INSTALL_MANIFEST_FILES ${CMAKE_INSTALL_MANIFEST_FILES} "${share}/${path}" PARENT_SCOPE)
endfunction()

troupe_install_page(man/man1/troupectl.1 man troupectl)
troupe_install_page(man/man1/trouped.1 man trouped)
troupe_install_page(bash-completion/completions/troupectl completion bash)
troupe_install_page(zsh/vendor-completions/_troupectl completion zsh)
troupe_install_page(fish/vendor_completions.d/troupectl.fish completion fish)
