find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(check_tree ${CMAKE_SOURCE_DIR}/scripts/check_tree.py)
add_test(NAME check_tree COMMAND ${Python3_EXECUTABLE} ${check_tree} ${CMAKE_SOURCE_DIR})
add_test(NAME check_tree_self_test COMMAND ${Python3_EXECUTABLE} ${check_tree} --self-test)
set_tests_properties(check_tree check_tree_self_test PROPERTIES LABELS ci TIMEOUT 300)
add_test(NAME health_codes
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/health_codes_test.py)
add_test(NAME bench_compare COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/bench_compare_test.py)
set_tests_properties(health_codes bench_compare PROPERTIES LABELS ci TIMEOUT 60)
add_test(NAME advice COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/advice_test.py)
set_tests_properties(advice PROPERTIES LABELS ci TIMEOUT 60)
add_test(NAME test_runner COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/test_runner_test.py)
set_tests_properties(test_runner PROPERTIES LABELS ci TIMEOUT 300)
# The full tier compiles more, so it looks a second time.
set(no_warnings ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/no_warnings_test.py ${CMAKE_BINARY_DIR})
add_test(NAME no_warnings COMMAND ${no_warnings} "$<IF:$<TARGET_EXISTS:fuzzers>,unit_tests;fuzzers,ci_tests>"
         COMMAND_EXPAND_LISTS)
add_test(NAME no_warnings_in_any_target COMMAND ${no_warnings} all full_tests)
set_tests_properties(no_warnings PROPERTIES LABELS warnings TIMEOUT 60)
set_tests_properties(no_warnings_in_any_target PROPERTIES LABELS full TIMEOUT 60)

# Transcripts of the Raft core.
cairn_test(cairn_raft_script_test
  SOURCES raft_script_test.cc script_file.cc script_group.cc script_language.cc script_member.cc
          ../simulation/model_disk.cc
  DEPS cairn_raft_core)
target_compile_definitions(cairn_raft_script_test PRIVATE CAIRN_SCRIPTS="${CMAKE_CURRENT_SOURCE_DIR}/raft")
