# Generated programs: docs/internals/generated-programs.md.
add_executable(troupe_cpp_stage cpp/interpreter.cpp cpp/stage.cpp)
# Compiling takes longer than the seeds, whose time is spent in the libraries.
target_compile_options(troupe_cpp_stage PRIVATE -O0 -Wall -Wextra)
target_link_libraries(troupe_cpp_stage PRIVATE troupe::testing nlohmann_json::nlohmann_json)
