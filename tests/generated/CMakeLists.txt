# Generated programs: docs/internals/generated-programs.md.
add_executable(troupe_cpp_stage cpp/interpreter.cpp cpp/stage.cpp)
# Compiling takes longer than the seeds, whose time is spent in the libraries.
target_compile_options(troupe_cpp_stage PRIVATE -O0 -Wall -Wextra)
target_link_libraries(troupe_cpp_stage PRIVATE troupe::testing nlohmann_json::nlohmann_json)

add_test(NAME "generated: the checker rejects wrong histories"
         COMMAND python3 "${CMAKE_CURRENT_SOURCE_DIR}/rules_test.py")
add_test(NAME "generated: 50 programs in C++ follow the rules"
         COMMAND "${CMAKE_COMMAND}" -E env "TROUPE_CPP_STAGE=$<TARGET_FILE:troupe_cpp_stage>"
                 python3 "${CMAKE_CURRENT_SOURCE_DIR}/run.py" --language cpp --seeds 1..50)
