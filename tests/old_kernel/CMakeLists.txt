# Needs root and Debian's user-mode-linux, and is reported as skipped without them.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME old_kernel COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/old_kernel_test.py)
set_tests_properties(old_kernel PROPERTIES
  LABELS full TIMEOUT 2400 RUN_SERIAL TRUE SKIP_RETURN_CODE 77
  ENVIRONMENT "CAIRN_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONDONTWRITEBYTECODE=1")
