cairn_test(cairn_command_log_test
  SOURCES command_kinds.cc command_log.cc refusals_test.cc replay_test.cc ../../metaserver/machine/apply/namespace.cc
  DEPS cairn_meta_api PkgConfig::ZLIB)
target_compile_definitions(cairn_command_log_test PRIVATE CAIRN_COMMAND_LOGS="${CMAKE_CURRENT_SOURCE_DIR}/logs")
set_tests_properties(cairn_command_log_test PROPERTIES REQUIRED_FILES ${CMAKE_CURRENT_SOURCE_DIR}/logs)

cairn_executable(make_command_log
  SOURCES command_kinds.cc command_log.cc make_command_log.cc
  DEPS cairn_meta_machine PkgConfig::ZLIB)
cairn_library(cairn_command_recorder SOURCES command_log.cc recorder.cc DEPS cairn_meta_machine PkgConfig::ZLIB)
set_target_properties(make_command_log cairn_command_recorder PROPERTIES EXCLUDE_FROM_ALL TRUE UNITY_BUILD OFF)
add_dependencies(nightly_tests make_command_log cairn_command_recorder)

# lld also wraps the calls within one object file, which a unity build can have.
set(apply_command _ZN5cairn12ApplyCommandERKNS_2v17CommandERNS_19MetadataTransactionE)
target_link_options(cairn_command_recorder INTERFACE -fuse-ld=lld -Wl,--wrap=${apply_command})
function(cairn_link_recorder)
  foreach(program ${CAIRN_RECORDED})
    target_link_libraries(${program} PRIVATE cairn_command_recorder)
  endforeach()
endfunction()
# Some of the programs are defined later.
cmake_language(DEFER DIRECTORY ${CMAKE_SOURCE_DIR} CALL cairn_link_recorder)
