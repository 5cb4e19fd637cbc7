# What programs should no longer call is fed as well.
add_compile_options(-Wno-deprecated-declarations)

# The fuzz preset compiles the parsers alone, instrumented for coverage. The asan preset has them
# already, and only replays the corpora.
if(TROUPE_FUZZ)
  include(${CMAKE_CURRENT_SOURCE_DIR}/parsers.cmake)
else()
  add_library(fuzz_targets INTERFACE)
  target_link_libraries(fuzz_targets INTERFACE troupe::grpc troupe::testing trouped_options
                        msgpackc-cxx)
endif()

add_library(fuzz_demands STATIC demands.cpp memory_meter.cpp mending.cpp)
target_link_libraries(fuzz_demands PUBLIC fuzz_targets)
target_compile_options(fuzz_demands PRIVATE -Wall -Wextra)

# NAME_fuzz.cpp is a harness, corpus/NAME what its search begins with.
file(GLOB harnesses CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*_fuzz.cpp")
foreach(source IN LISTS harnesses)
  get_filename_component(harness ${source} NAME_WE)
  add_executable(${harness} ${source})
  target_link_libraries(${harness} PRIVATE fuzz_demands)
  target_compile_options(${harness} PRIVATE -Wall -Wextra)
  target_link_options(${harness} PRIVATE -fsanitize=fuzzer)
  string(REGEX REPLACE "_fuzz$" "" name ${harness})
  file(GLOB corpus CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name}/*")
  if(NOT TROUPE_FUZZ)
    # Given files, libFuzzer runs each once. The limits are those of scripts/fuzz.sh.
    add_test(NAME "corpus: ${name}" COMMAND ${harness} -runs=1 -malloc_limit_mb=64 ${corpus})
    set_tests_properties("corpus: ${name}" PROPERTIES LABELS sanitized)
    add_dependencies(sanitized ${harness})
    add_dependencies(corpus_tests ${harness})
  endif()
endforeach()

# Writes the corpus anew, from values: when a form has changed.
add_executable(write_corpus write_corpus.cpp write_directory_corpus.cpp write_processor_corpora.cpp)
target_link_libraries(write_corpus PRIVATE fuzz_targets)
target_compile_options(write_corpus PRIVATE -Wall -Wextra)
