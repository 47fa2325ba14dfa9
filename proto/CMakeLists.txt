# The hot messages travel with reads, writes and changes of names. The cold ones serve tools and reports.
set(hot_protos chunk cluster command common crash_state handover hello job_records local metadata methods raft records
    snapshot_records transaction trash_records)
set(cold_protos admin backup diagnosis exports files jobs layouts mirrors monitoring queues quotas snapshots trash
    upgrade)
list(TRANSFORM hot_protos PREPEND cairn/v1/)
list(TRANSFORM cold_protos PREPEND cairn/v1/)
list(APPEND cold_protos grpc/reflection/v1alpha/reflection)

set(all_generated)
foreach(group hot cold)
  set(generated)
  foreach(name ${${group}_protos})
    set(base ${CMAKE_CURRENT_BINARY_DIR}/${name}.pb)
    add_custom_command(
      OUTPUT ${base}.cc ${base}.h
      COMMAND protobuf::protoc --proto_path=${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${CMAKE_CURRENT_BINARY_DIR}
              ${CMAKE_CURRENT_SOURCE_DIR}/${name}.proto
      DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${name}.proto
      VERBATIM)
    list(APPEND generated ${base}.cc)
  endforeach()
  list(APPEND all_generated ${generated})

  # Generated code: compiled without our warnings, included as a system header.
  add_library(cairn_${group}_proto OBJECT ${generated})
  add_dependencies(cairn_${group}_proto cairn_proto_sources)
  target_include_directories(cairn_${group}_proto SYSTEM PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
  target_link_libraries(cairn_${group}_proto PRIVATE protobuf::libprotobuf)
  # protoc 3.21 gives two private arrays the same name in every file. Other versions are compiled file by file.
  if(CAIRN_UNITY AND Protobuf_VERSION MATCHES "^3[.]21[.]")
    set_target_properties(cairn_${group}_proto PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0
      UNITY_BUILD_UNIQUE_ID CAIRN_FILE_ID UNITY_BUILD_CODE_BEFORE_INCLUDE "#include \"${CMAKE_CURRENT_SOURCE_DIR}/unity_names.h\"")
  endif()
endforeach()
cairn_cold_target(cairn_cold_proto -O1)
add_custom_target(cairn_proto_sources DEPENDS ${all_generated})

add_library(cairn_proto STATIC $<TARGET_OBJECTS:cairn_hot_proto> $<TARGET_OBJECTS:cairn_cold_proto>)
target_include_directories(cairn_proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(cairn_proto PUBLIC protobuf::libprotobuf Threads::Threads)
