# Long and random tests of two mounts of one cluster; see README.md. Each ends within ten minutes.
#   cairn_coherence_test(NAME TIER SCRIPT ARGUMENT...)
find_package(Python3 COMPONENTS Interpreter REQUIRED)
function(cairn_coherence_test name tier script)
  add_test(NAME coherence_${name}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${script}_test.py ${ARGN})
  set_tests_properties(coherence_${name} PROPERTIES
    LABELS ${tier} TIMEOUT 1200 RUN_SERIAL TRUE
    ENVIRONMENT "CAIRN_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONDONTWRITEBYTECODE=1")
endfunction()
cairn_coherence_test(model_checker ci model_checker)
cairn_coherence_test(model_quick ci model --seed 1 --seconds 20)
cairn_coherence_test(quick ci coherence --handovers 400 --seconds 20)
cairn_coherence_test(model full model --seconds 480)
cairn_coherence_test(model_faults full model --seconds 240 --faults)
cairn_coherence_test(one_file full one_file --seconds 480)
cairn_coherence_test(one_file_alone full one_file --seconds 300 --mounts 1)
cairn_coherence_test(one_file_faults full one_file --seconds 240 --faults)
cairn_coherence_test(handovers full coherence --seconds 480)
cairn_coherence_test(late_pages full late_pages)
cairn_coherence_test(programs full programs --seconds 420)
