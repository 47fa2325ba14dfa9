find_package(Python3 COMPONENTS Interpreter REQUIRED)
function(cairn_compatibility_test name tier timeout)
  string(JOIN _ test compatibility ${name} ${ARGN})
  add_test(NAME ${test} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${ARGN})
  set_tests_properties(${test} PROPERTIES
    LABELS ${tier} TIMEOUT ${timeout} RUN_SERIAL TRUE SKIP_RETURN_CODE 77
    ENVIRONMENT "CAIRN_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONDONTWRITEBYTECODE=1")
endfunction()
cairn_compatibility_test(proto_contract ci 300)
cairn_compatibility_test(stored_cluster ci 900)
cairn_compatibility_test(stored_rebuild full 900)
# The first run of each builds that release.
cairn_compatibility_test(diverged_replicas full 4200)
cairn_compatibility_test(mixed_versions full 4200 0.1)
cairn_compatibility_test(mixed_versions full 4200 0.2)
cairn_compatibility_test(mixed_versions full 4200 0.3)
