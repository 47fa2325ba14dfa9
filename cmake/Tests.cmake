# C++ tests. scripts/test_runner/tiers.py says which targets and labels each tier takes.
add_custom_target(ci_tests)
add_dependencies(ci_tests programs)
add_custom_target(unit_tests)
add_custom_target(simulator_tests)
add_custom_target(nightly_tests)

# Test code takes longer to compile than to run. It is therefore not optimised, and clang compiles it if it is installed,
# in half the time of g++. The libraries under test remain those of the shipped programs (decision 0024).
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT CAIRN_SANITIZE)
  find_program(CAIRN_TEST_CLANG clang++-22 DOC "The clang for test code, or OFF for the compiler of the programs")
endif()
function(cairn_test_code name)
  target_compile_options(${name} PRIVATE -O0)
  if(CAIRN_TEST_CLANG)
    get_target_property(options ${name} COMPILE_OPTIONS)
    list(REMOVE_ITEM options ${CAIRN_WARNINGS} ${CAIRN_GCC_HEAP} -fpch-preprocess)
    set_target_properties(${name} PROPERTIES
      COMPILE_OPTIONS "${options};${CAIRN_CLANG_OPTIONS};${CAIRN_CLANG_WARNINGS};-g0;-fpch-instantiate-templates"
      CXX_COMPILER_LAUNCHER "${CMAKE_CXX_COMPILER_LAUNCHER};--use;${CAIRN_TEST_CLANG}")
  endif()
  if(CAIRN_PRECOMPILED AND NOT name STREQUAL cairn_precompiled_tests)
    target_precompile_headers(${name} REUSE_FROM cairn_precompiled_tests)
    target_link_libraries(${name} PRIVATE GTest::gmock)
  endif()
endfunction()
if(CAIRN_PRECOMPILED)
  cairn_precompiled_header(cairn_precompiled_tests <gmock/gmock.h>)
  cairn_test_code(cairn_precompiled_tests)
  target_link_libraries(cairn_precompiled_tests PRIVATE GTest::gmock)
endif()

# cairn_test(NAME [AS_ROOT] [SIMULATOR] [TIMEOUT SECONDS] SOURCES... DEPS...): one program of unit tests per library.
# AS_ROOT: it mounts. SIMULATOR: it computes so much that only the nightly tier runs it under the sanitizers.
function(cairn_test name)
  cmake_parse_arguments(ARG "SIMULATOR;AS_ROOT" "TIMEOUT" "SOURCES;DEPS" ${ARGN})
  cairn_executable(${name} SOURCES ${ARG_SOURCES} DEPS ${ARG_DEPS} cairn_test_main)
  cairn_test_code(${name})
  if(ARG_SIMULATOR)
    set(labels simulator sanitized_simulator)
    set(weight 4)
    add_dependencies(simulator_tests ${name})
  else()
    set(labels unit)
    set(weight 2)  # Unit tests wait for about half of their time.
    if(ARG_AS_ROOT)
      set(labels unit_as_root)
    endif()
    add_dependencies(unit_tests ${name})
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 900)
  endif()
  add_test(NAME ${name} COMMAND ${name})
  # The largest programs start first, so that all cores finish together.
  list(LENGTH ARG_SOURCES cost)
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT ${ARG_TIMEOUT} COST ${cost} PROCESSORS ${weight})
  # scripts/dev.sh finds the program of a test through this list.
  set(sources "")
  foreach(source ${ARG_SOURCES})
    cmake_path(ABSOLUTE_PATH source NORMALIZE)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${CMAKE_SOURCE_DIR})
    string(APPEND sources "${source}\n")
  endforeach()
  file(WRITE ${CMAKE_BINARY_DIR}/test_sources/${name} "${sources}")
endfunction()

# A program that only the nightly tier builds, because it compiles a part of the servers once more.
function(cairn_nightly_test name timeout)
  set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL TRUE)
  add_dependencies(nightly_tests ${name})
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES LABELS nightly TIMEOUT ${timeout} PROCESSORS 4)
endfunction()
