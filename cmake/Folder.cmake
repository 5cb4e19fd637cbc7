option(TROUPE_TOGETHER "Compile the sources of a folder together: builds take a third of the time" ON)
set(TROUPE_TOGETHER_MAX 24)  # more sources that lie beside each other become several units

# troupe_unit(NAME [COLD] patterns...): these sources are a unit of their own, instead of part of
# their folder's or of one named before. COLD is for code that is not on the path of clients' reads and
# writes: -O1 takes a third less time.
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

# troupe_compile_together(TARGET sources...): the sources of a folder become units that include them,
# so the compiler reads the headers once for all. Names without linkage have to differ within a
# unit, therefore. (CMake's own UNITY_BUILD writes absolute paths, by which a compiler cache would
# miss in every other checkout.)
function(troupe_compile_together target)
  if(NOT TROUPE_TOGETHER)
    return()
  endif()
  # GCC takes an included source for a header, in which unnamed namespaces are suspect.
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
    set(is_cold_${unit} ${is_cold})
    list(APPEND units ${unit})
    string(APPEND text_${unit} "#include \"${source}\"\n")
  endforeach()
  list(REMOVE_DUPLICATES units)
  foreach(unit IN LISTS units)
    set(file "${CMAKE_CURRENT_BINARY_DIR}/together/${target}/${unit}.cpp")
    file(CONFIGURE OUTPUT "${file}" CONTENT "${text_${unit}}")
    target_sources(${target} PRIVATE "${file}")
    if(is_cold_${unit})
      set_source_files_properties("${file}" PROPERTIES SKIP_PRECOMPILE_HEADERS ON
                                  COMPILE_OPTIONS $<$<CONFIG:RelWithDebInfo>:-O1>)
    endif()
  endforeach()
endfunction()

# troupe_folder(NAME [DEPENDS targets...] [PRIVATE_DEPENDS targets...] [WITHOUT sources...])
# One static library for one folder of the design, from every .cpp in it.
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
  target_compile_features(troupe_${name} ${scope} cxx_std_20)
  set_target_properties(troupe_${name} PROPERTIES EXPORT_NAME ${name})
  add_library(troupe::${name} ALIAS troupe_${name})
endfunction()
