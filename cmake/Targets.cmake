# Every translation unit starts from one precompiled header; the headers are most of a build's time.
option(CAIRN_PRECOMPILED "Start every translation unit from one precompiled header" ON)
# It holds only libraries, so a changed proto or header rebuilds nothing but what includes it.
function(cairn_precompiled_header name)
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/precompiled.cc)
  target_precompile_headers(${name} PRIVATE ${ARGN}
    <algorithm> <atomic> <chrono> <deque> <filesystem> <functional> <list> <map> <optional> <set> <span> <thread> <variant>
    <absl/container/flat_hash_map.h> <absl/container/flat_hash_set.h> <absl/synchronization/mutex.h> <fmt/format.h>
    <google/protobuf/descriptor.pb.h> <google/protobuf/generated_message_bases.h> <spdlog/spdlog.h> <tl/expected.hpp>)
  target_link_libraries(${name} PRIVATE protobuf::libprotobuf absl::synchronization absl::flat_hash_map
                        spdlog::spdlog tl::expected)
  # Never out of a cache: g++ knows #pragma once files of a precompiled header by their times, and one
  # made from another checkout's files defines everything twice.
  set_target_properties(${name} PROPERTIES
                        CXX_COMPILER_LAUNCHER ${CMAKE_SOURCE_DIR}/cmake/compile_precompiled.sh)
endfunction()
if(CAIRN_PRECOMPILED)
  file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/precompiled.cc CONTENT "// Carries the precompiled header.\n")
  cairn_precompiled_header(cairn_precompiled)
  cairn_precompiled_header(cairn_precompiled_tests <gmock/gmock.h>)
  target_compile_options(cairn_precompiled_tests PRIVATE -O0)
  target_link_libraries(cairn_precompiled_tests PRIVATE GTest::gmock)
endif()

# Several files of a target at a time: the headers of one cost more than all the rest. Off, an edit
# costs less.
option(CAIRN_UNITY "Compile several files of a target together" ON)

# cairn_library(NAME SOURCES... DEPS...), cairn_executable(...), cairn_test(...): our warnings on our code.
function(cairn_setup_target name)
  target_compile_options(${name} PRIVATE ${CAIRN_WARNINGS})
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR})
  if(CAIRN_PRECOMPILED)
    target_include_directories(${name} SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/proto)
    target_precompile_headers(${name} REUSE_FROM cairn_precompiled)
  endif()
  set_target_properties(${name} PROPERTIES UNITY_BUILD ${CAIRN_UNITY} UNITY_BUILD_BATCH_SIZE 8)
  if(CAIRN_FAULTS)
    target_compile_definitions(${name} PRIVATE CAIRN_FAULTS)
  endif()
endfunction()

function(cairn_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  cairn_setup_target(${name})
  target_link_libraries(${name} PUBLIC ${ARG_DEPS})
endfunction()

function(cairn_executable name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  cairn_setup_target(${name})
  target_link_libraries(${name} PRIVATE ${ARG_DEPS})
  if(TARGET cairn_thread_sanitizer_locks)
    target_link_libraries(${name} PRIVATE cairn_thread_sanitizer_locks)
  endif()
endfunction()

# One test binary per folder. Labels: the tier (ci, full), and `unit` for what also runs under sanitizers.
add_custom_target(unit_tests)
# Built for the full tier only: they compile a part of the servers once more.
add_custom_target(full_tests)
function(cairn_full_test name timeout)
  set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL TRUE)
  add_dependencies(full_tests ${name})
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES LABELS full TIMEOUT ${timeout})
endfunction()
# Optimising the bodies of tests takes far longer than it saves, unless they compute much: OPTIMIZED.
function(cairn_test name)
  cmake_parse_arguments(ARG "OPTIMIZED" "TIER;TIMEOUT" "SOURCES;DEPS" ${ARGN})
  cairn_executable(${name} SOURCES ${ARG_SOURCES} DEPS ${ARG_DEPS} cairn_test_main)
  if(NOT ARG_OPTIMIZED)
    target_compile_options(${name} PRIVATE -O0)
    if(CAIRN_PRECOMPILED)
      target_precompile_headers(${name} REUSE_FROM cairn_precompiled_tests)
    endif()
  endif()
  if(NOT ARG_TIER)
    set(ARG_TIER ci)
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 900)
  endif()
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES LABELS "${ARG_TIER};unit" TIMEOUT ${ARG_TIMEOUT})
  add_dependencies(unit_tests ${name})
  # scripts/dev.sh finds the program of a test through this list.
  set(sources "")
  foreach(source ${ARG_SOURCES})
    cmake_path(ABSOLUTE_PATH source NORMALIZE)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${CMAKE_SOURCE_DIR})
    string(APPEND sources "${source}\n")
  endforeach()
  file(WRITE ${CMAKE_BINARY_DIR}/test_sources/${name} "${sources}")
endfunction()
