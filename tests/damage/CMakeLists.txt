find_package(Python3 COMPONENTS Interpreter REQUIRED)
function(cairn_damage_test name tier script)
  add_test(NAME damage_${name} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${script}_test.py ${ARGN})
  set_tests_properties(damage_${name} PROPERTIES
    LABELS ${tier} TIMEOUT 2400 RUN_SERIAL TRUE SKIP_RETURN_CODE 77
    ENVIRONMENT "CAIRN_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONDONTWRITEBYTECODE=1")
endfunction()
cairn_damage_test(sample ci matrix --sample)
set_property(TEST damage_sample APPEND PROPERTY ENVIRONMENT CAIRN_SEED=1)
cairn_damage_test(metaserver_files full matrix --meta)
cairn_damage_test(chunkserver_files full matrix --chunk)
cairn_damage_test(old_metaservers full old_metaservers)
