# The sources of a target are compiled as one file, because the templates of their headers cost more than all the rest.
# Their private names must therefore differ. With this option off, an edit costs less.
option(CAIRN_UNITY "Compile the sources of a target together" ON)

# Every translation unit starts from one precompiled header; the headers are most of a build's time.
option(CAIRN_PRECOMPILED "Start every translation unit from one precompiled header" ON)
# It holds libraries, and the generated messages that nearly every target includes. If files are compiled alone it leaves
# those out, so that a changed proto rebuilds nothing but what includes it.
function(cairn_precompiled_header name)
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/precompiled.cc)
  target_precompile_headers(${name} PRIVATE ${ARGN}
    <algorithm> <atomic> <chrono> <deque> <expected> <filesystem> <functional> <list> <map> <optional> <set> <span> <thread>
    <variant> <absl/container/flat_hash_map.h> <absl/container/flat_hash_set.h> <absl/synchronization/mutex.h> <fmt/format.h>
    <google/protobuf/descriptor.pb.h> <google/protobuf/generated_message_bases.h> <spdlog/spdlog.h>)
  target_link_libraries(${name} PRIVATE protobuf::libprotobuf absl::synchronization absl::flat_hash_map spdlog::spdlog)
  if(CAIRN_UNITY)
    add_dependencies(${name} cairn_proto_sources)
    target_include_directories(${name} SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/proto)
    foreach(proto admin chunk cluster command common metadata methods records)
      target_precompile_headers(${name} PRIVATE <cairn/v1/${proto}.pb.h>)
    endforeach()
  endif()
endfunction()
if(CAIRN_PRECOMPILED)
  file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/precompiled.cc CONTENT "// Carries the precompiled header.\n")
  cairn_precompiled_header(cairn_precompiled)
endif()

# cairn_library(NAME SOURCES... DEPS...), cairn_executable(...), cairn_test(...): our warnings on our code.
function(cairn_setup_target name)
  target_compile_options(${name} PRIVATE ${CAIRN_WARNINGS})
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR})
  if(CAIRN_PRECOMPILED)
    target_include_directories(${name} SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/proto)
    target_precompile_headers(${name} REUSE_FROM cairn_precompiled)
  endif()
  set_target_properties(${name} PROPERTIES UNITY_BUILD ${CAIRN_UNITY} UNITY_BUILD_BATCH_SIZE 0)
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

# Optimises a target less, because no read, write or change of a name runs through it. Inside a server or the mount
# LEVEL is -O1 and no less: the linker keeps one copy of each template, and may take it from this target. g++ accepts a
# precompiled header only at the level that it was made with.
function(cairn_cold_target name level)
  if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
    target_compile_options(${name} PRIVATE ${level})
    set_target_properties(${name} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  endif()
endfunction()
