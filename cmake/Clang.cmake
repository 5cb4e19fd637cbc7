# The toolchain file of the presets asan and fuzz: Clang, with the standard library of the g++ on
# the PATH. By itself, Clang would take that of the system's GCC, which is too old for C++23.
set(CMAKE_CXX_COMPILER clang++-22)

# Sets VARIABLE to the folder in which g++ finds FILE.
function(troupe_gcc_folder variable file)
  execute_process(COMMAND g++ -print-file-name=${file} OUTPUT_VARIABLE path
                  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH "${path}" path)
  cmake_path(GET path PARENT_PATH ${variable})
  return(PROPAGATE ${variable})
endfunction()

troupe_gcc_folder(troupe_gcc libgcc.a)
troupe_gcc_folder(troupe_libstdcxx libstdc++.so)
set(CMAKE_CXX_FLAGS_INIT "--gcc-install-dir=${troupe_gcc}")
set(CMAKE_EXE_LINKER_FLAGS_INIT "-L${troupe_libstdcxx} -Wl,-rpath,${troupe_libstdcxx}")
