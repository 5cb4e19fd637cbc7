troupe_folder(raft)
# Every target links this library. See the root CMakeLists.txt for the reason.
target_compile_options(troupe_raft INTERFACE $<$<COMPILE_LANGUAGE:CXX>:-ffp-contract=off>)
