set(protos admin backup chunk cluster command common exports hello local metadata methods monitoring raft records upgrade)
list(TRANSFORM protos PREPEND cairn/v1/)
list(APPEND protos grpc/reflection/v1alpha/reflection)
set(generated)
foreach(name ${protos})
  set(base ${CMAKE_CURRENT_BINARY_DIR}/${name}.pb)
  add_custom_command(
    OUTPUT ${base}.cc ${base}.h
    COMMAND protobuf::protoc --proto_path=${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${CMAKE_CURRENT_BINARY_DIR}
            ${CMAKE_CURRENT_SOURCE_DIR}/${name}.proto
    DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${name}.proto
    VERBATIM)
  list(APPEND generated ${base}.cc)
endforeach()
add_custom_target(cairn_proto_sources DEPENDS ${generated})

# Generated code: compiled without our warnings, included as a system header.
add_library(cairn_proto STATIC ${generated})
target_include_directories(cairn_proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
if(CAIRN_PRECOMPILED)
  cairn_precompiled_header(cairn_precompiled_libraries)
  target_precompile_headers(cairn_proto REUSE_FROM cairn_precompiled_libraries)
  # The header is usable only under the definitions that it was made with.
  target_link_libraries(cairn_proto PRIVATE spdlog::spdlog)
endif()
target_link_libraries(cairn_proto PUBLIC protobuf::libprotobuf Threads::Threads)
set(cold cairn/v1/admin cairn/v1/backup cairn/v1/exports cairn/v1/monitoring cairn/v1/upgrade grpc/reflection/v1alpha/reflection)
list(TRANSFORM cold REPLACE .+ ${CMAKE_CURRENT_BINARY_DIR}/\\0.pb.cc)
set_source_files_properties(${cold} PROPERTIES COMPILE_OPTIONS ${CAIRN_COLD})
