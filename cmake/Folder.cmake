option(TROUPE_TOGETHER "Compile each folder as a unity build, which is three times as fast" ON)
set(TROUPE_TOGETHER_MAX 24)  # a larger folder is split into several units

# troupe_unit(NAME [COLD] patterns...): compiles these sources as a separate unit, overriding any
# earlier assignment. COLD is for code outside the read and write paths: it uses -O1, which compiles
# a third faster.
function(troupe_unit name)
  cmake_parse_arguments(arg "COLD" "" "" ${ARGN})
  foreach(pattern IN LISTS arg_UNPARSED_ARGUMENTS)
    file(GLOB sources "${pattern}.cpp")
    if(NOT sources)
      message(FATAL_ERROR "the unit ${name} names ${pattern}.cpp, and there is no such source")
    endif()
    set_source_files_properties(${sources} PROPERTIES TROUPE_UNIT ${name} TROUPE_COLD ${arg_COLD})
  endforeach()
endfunction()

# troupe_merge_units(NAME units...): optimized and sanitized builds compile these units as one. Each
# unit repeats seconds of work on library templates, which only the short rebuilds of a debug build
# justify.
function(troupe_merge_units name)
  if(CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo" OR TROUPE_SANITIZE)
    foreach(unit IN LISTS ARGN)
      set(troupe_merged_${unit} ${name} PARENT_SCOPE)
    endforeach()
  endif()
endfunction()

# troupe_compile_together(TARGET sources...): generates unity files that include the sources, so
# headers are parsed once per unit. Names with internal linkage must therefore be unique within a
# unit. CMake's UNITY_BUILD is not used: its absolute paths defeat ccache across checkouts.
function(troupe_compile_together target)
  if(NOT TROUPE_TOGETHER)
    return()
  endif()
  # GCC treats an included source as a header and warns about its unnamed namespaces.
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  set(units "")
  foreach(source IN LISTS ARGN)
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}")
    set_source_files_properties("${source}" PROPERTIES HEADER_FILE_ONLY ON)
    get_source_file_property(unit "${source}" TROUPE_UNIT)
    get_source_file_property(is_cold "${source}" TROUPE_COLD)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY "${PROJECT_SOURCE_DIR}")
    if(NOT unit)
      cmake_path(GET source PARENT_PATH folder)
      string(MAKE_C_IDENTIFIER "${folder}" folder)
      math(EXPR count_${folder} "${count_${folder}} + 1")
      math(EXPR part "(${count_${folder}} - 1) / ${TROUPE_TOGETHER_MAX}")
      set(unit "${folder}_${part}")
    endif()
    if(DEFINED troupe_merged_${unit})
      set(unit ${troupe_merged_${unit}})
    endif()
    set(is_cold_${unit} ${is_cold})
    list(APPEND units ${unit})
    string(APPEND text_${unit} "#include \"${source}\"\n")
  endforeach()
  list(REMOVE_DUPLICATES units)
  foreach(unit IN LISTS units)
    set(file "${CMAKE_CURRENT_BINARY_DIR}/together/${target}/${unit}.cpp")
    file(CONFIGURE OUTPUT "${file}" CONTENT "${text_${unit}}")
    target_sources(${target} PRIVATE "${file}")
    if(is_cold_${unit} AND CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
      set_source_files_properties("${file}" PROPERTIES SKIP_PRECOMPILE_HEADERS ON
                                  COMPILE_OPTIONS -O1)
    endif()
  endforeach()
endfunction()

# troupe_folder(NAME [DEPENDS targets...] [PRIVATE_DEPENDS targets...] [WITHOUT sources...])
# Builds one static library from every .cpp file in the current folder and its subfolders.
function(troupe_folder name)
  cmake_parse_arguments(arg "" "" "DEPENDS;PRIVATE_DEPENDS;WITHOUT" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*.cpp")
  list(REMOVE_ITEM sources ${arg_WITHOUT})
  if(sources)
    set(scope PUBLIC)
    add_library(troupe_${name} STATIC ${sources})
    target_compile_options(troupe_${name} PRIVATE -Wall -Wextra -Wpedantic -Wshadow -Wconversion
                           -Wno-sign-conversion)
    troupe_compile_together(troupe_${name} ${sources})
    target_link_libraries(troupe_${name} PRIVATE ${arg_PRIVATE_DEPENDS})
  else()
    set(scope INTERFACE)
    add_library(troupe_${name} INTERFACE)
  endif()
  target_include_directories(troupe_${name} ${scope}
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>
    $<INSTALL_INTERFACE:include/troupe>
    $<INSTALL_INTERFACE:include>)
  target_link_libraries(troupe_${name} ${scope} ${arg_DEPENDS})
  target_compile_features(troupe_${name} ${scope} cxx_std_23)
  set_target_properties(troupe_${name} PROPERTIES EXPORT_NAME ${name})
  add_library(troupe::${name} ALIAS troupe_${name})
endfunction()

# troupe_embed_files(TARGET HEADER path NAMESPACE name TYPE name FOLDER path [FOR_HTTP] FILES names...)
# Compiles these files of FOLDER into the target. HEADER declares the struct TYPE, and the function
# TYPEs() that returns one for each file. The struct has the file's name, with FOR_HTTP its content
# type and entity tag, and then its content.
function(troupe_embed_files target)
  cmake_parse_arguments(arg "FOR_HTTP" "HEADER;NAMESPACE;TYPE;FOLDER" "FILES" ${ARGN})
  set(source "${CMAKE_CURRENT_BINARY_DIR}/${arg_TYPE}s.cpp")
  set(script "${PROJECT_SOURCE_DIR}/cmake/EmbedFiles.cmake")
  list(SORT arg_FILES)
  list(TRANSFORM arg_FILES PREPEND "${arg_FOLDER}/" OUTPUT_VARIABLE paths)
  add_custom_command(OUTPUT "${source}"
    COMMAND ${CMAKE_COMMAND} -DOUT=${source} -DHEADER=${arg_HEADER} -DNAMESPACE=${arg_NAMESPACE}
            -DTYPE=${arg_TYPE} -DFOLDER=${arg_FOLDER} -DFOR_HTTP=${arg_FOR_HTTP}
            "-DFILES=${arg_FILES}" -P "${script}"
    DEPENDS ${paths} "${script}" VERBATIM)
  target_sources(${target} PRIVATE "${source}")
  set_source_files_properties("${source}" PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
endfunction()
