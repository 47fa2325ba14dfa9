find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(check_tree ${CMAKE_SOURCE_DIR}/scripts/check_tree.py)
add_test(NAME check_tree COMMAND ${Python3_EXECUTABLE} ${check_tree} ${CMAKE_SOURCE_DIR})
add_test(NAME check_tree_self_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_tree_test.py)
set_tests_properties(check_tree check_tree_self_test PROPERTIES LABELS ci TIMEOUT 300)
add_test(NAME health_codes
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/health_codes_test.py)
add_test(NAME bench_compare COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/bench_compare_test.py)
set_tests_properties(health_codes bench_compare PROPERTIES LABELS ci TIMEOUT 60)
add_test(NAME advice COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/advice_test.py)
set_tests_properties(advice PROPERTIES LABELS ci TIMEOUT 60)
add_test(NAME test_runner COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/test_runner_test.py)
add_test(NAME runner_parts COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/runner_parts_test.py)
set_tests_properties(test_runner runner_parts PROPERTIES LABELS ci TIMEOUT 300)
set_tests_properties(check_tree test_runner PROPERTIES PROCESSORS 4)
set_tests_properties(test_runner PROPERTIES COST 20)
add_test(NAME lint_all_checks COMMAND ${CMAKE_SOURCE_DIR}/scripts/lint.sh --all-checks ${CMAKE_BINARY_DIR})
set_tests_properties(lint_all_checks PROPERTIES LABELS nightly TIMEOUT 1800 PROCESSORS 8 REQUIRED_FILES ${CMAKE_SOURCE_DIR})

# Each stage that compiles more targets checks their warnings.
function(cairn_warnings_test name label)
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/no_warnings_test.py ${CMAKE_BINARY_DIR} ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 60)
endfunction()
if(CAIRN_FUZZ)
  cairn_warnings_test(no_warnings warnings fuzzers)
else()
  cairn_warnings_test(no_warnings warnings ci_tests unit_tests simulator_tests)
endif()
cairn_warnings_test(no_warnings_in_unit_tests unit_warnings unit_tests)
cairn_warnings_test(no_warnings_in_test_code gcc_warnings unit_tests simulator_tests)
cairn_warnings_test(no_warnings_in_any_target full all)
cairn_warnings_test(no_warnings_in_nightly_tests nightly nightly_tests)

# Transcripts of the Raft core.
cairn_test(cairn_raft_script_test
  SOURCES raft_script_test.cc script_file.cc script_group.cc script_language.cc script_member.cc
          ../simulation/model_disk.cc
  DEPS cairn_raft_core)
target_compile_definitions(cairn_raft_script_test PRIVATE CAIRN_SCRIPTS="${CMAKE_CURRENT_SOURCE_DIR}/raft")
set_tests_properties(cairn_raft_script_test PROPERTIES REQUIRED_FILES ${CMAKE_CURRENT_SOURCE_DIR}/raft)
