# Registers a Python suite that starts real servers. It can import the modules of tests/cluster.
#   cairn_suite(NAME TIER WEIGHT [SCALES] [ONLINE|ON_HOST] [TIMEOUT SECONDS]
#               [ENVIRONMENT NAME=VALUE...] COMMAND SCRIPT ARGUMENT...)
#
# TIER     ci, full or nightly. The suite finds it in $CAIRN_TIER.
# WEIGHT   Its mean load in quarters of a core, or ALONE if it asserts a time.
# SCALES   Also registers NAME_nightly, in which harness.scaled() chooses the large sizes.
# ONLINE   Keeps the host's network, because it downloads packages.
# ON_HOST  Runs it without scripts/isolated.sh, because it boots containers or changes the host.
find_package(Python3 COMPONENTS Interpreter REQUIRED)

function(cairn_suite name tier weight)
  cmake_parse_arguments(ARG "SCALES;ONLINE;ON_HOST" "TIMEOUT" "ENVIRONMENT;COMMAND" ${ARGN})
  list(POP_FRONT ARG_COMMAND script)
  cmake_path(ABSOLUTE_PATH script)
  set(command ${Python3_EXECUTABLE} ${script} ${ARG_COMMAND})
  if(ARG_ONLINE)
    list(PREPEND command --online)
  endif()
  if(NOT ARG_ON_HOST)
    list(PREPEND command ${PROJECT_SOURCE_DIR}/scripts/isolated.sh)
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 1200)
    if(tier STREQUAL nightly)
      set(ARG_TIMEOUT 7200)
    endif()
  endif()
  set(environment CAIRN_BIN=${CMAKE_BINARY_DIR}/bin CAIRN_TIER=${tier} PYTHONDONTWRITEBYTECODE=1
                  PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster ${ARG_ENVIRONMENT})

  add_test(NAME ${name} COMMAND ${command})
  set_tests_properties(${name} PROPERTIES
    LABELS ${tier} TIMEOUT ${ARG_TIMEOUT} SKIP_RETURN_CODE 77 ENVIRONMENT "${environment}")
  if(weight STREQUAL ALONE)
    set_tests_properties(${name} PROPERTIES RUN_SERIAL TRUE)
  else()
    set_tests_properties(${name} PROPERTIES PROCESSORS ${weight})
  endif()

  if(ARG_SCALES)
    if(NOT weight STREQUAL ALONE)
      set(weight 8)
    endif()
    list(REMOVE_ITEM ARGN SCALES)
    cairn_suite(${name}_nightly nightly ${weight} ${ARGN})
  endif()
endfunction()
