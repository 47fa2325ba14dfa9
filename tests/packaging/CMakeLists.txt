# Cairn as it is installed. All but `install` need root, and are reported as skipped without it.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
function(cairn_packaging_test name tier timeout)
  add_test(NAME packaging_${name} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(packaging_${name} PROPERTIES
    LABELS ${tier} TIMEOUT ${timeout} RUN_SERIAL TRUE SKIP_RETURN_CODE 77
    ENVIRONMENT "CAIRN_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONDONTWRITEBYTECODE=1")
endfunction()
cairn_packaging_test(install ci 900)
cairn_packaging_test(defaults ci 900)
cairn_packaging_test(debs full 3600)
cairn_packaging_test(dependencies full 1800)
cairn_packaging_test(services full 3600)
cairn_packaging_test(source_build full 7200)
