find_package(Python3 COMPONENTS Interpreter REQUIRED)
foreach(name collection playbooks recipes rolling_upgrade)
  add_test(NAME hosts_${name} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endforeach()
add_test(NAME hosts_manual COMMAND ${PROJECT_SOURCE_DIR}/scripts/run_readme.sh)

set_tests_properties(hosts_collection PROPERTIES
  LABELS ci TIMEOUT 600 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
set_tests_properties(hosts_playbooks hosts_recipes hosts_rolling_upgrade hosts_manual PROPERTIES
  LABELS full TIMEOUT 5400 RUN_SERIAL TRUE
  ENVIRONMENT "CAIRN_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONDONTWRITEBYTECODE=1")
