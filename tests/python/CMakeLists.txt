# The module's own logic. What needs a mount is in tests/cluster/coordination/python_test.py.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME python_wire COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/wire_test.py)
add_test(NAME python_duration COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/duration_test.py)
# It needs Debian's setuptools and wheel.
add_test(NAME python_install COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/install_test.py)
set_tests_properties(python_wire python_duration python_install
  PROPERTIES LABELS ci TIMEOUT 120 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
