# One library for each folder, which links the one before it.
set(below cairn_namespace_operations cairn_raft cairn_rpc cairn_health cairn_monitoring cairn_common cairn_proto
    leveldb::leveldb absl::flat_hash_map absl::flat_hash_set absl::strings absl::synchronization)
foreach(folder store placement machine runtime leader reports api)
  file(GLOB_RECURSE sources RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS ${folder}/*.cc)
  cairn_library(cairn_meta_${folder} SOURCES ${sources} DEPS ${below})
  target_compile_definitions(cairn_meta_${folder} PRIVATE CAIRN_VERSION="${PROJECT_VERSION}")
  set(below cairn_meta_${folder})
endforeach()

# The page is built in from dashboard/dist, so that no build needs Node.js.
file(GLOB page_files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/dashboard/dist/*)
file(GLOB_RECURSE manual_pages CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/docs/*.md)
# Compiled separately, so that an edit of the manual recompiles nothing else.
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/assets.cc PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
add_custom_command(OUTPUT assets.cc
  COMMAND ${CMAKE_COMMAND} -Ddirectory=${CMAKE_SOURCE_DIR}/dashboard/dist -Doutput=assets.cc
          -Dmanual=${CMAKE_SOURCE_DIR}/docs -P ${CMAKE_SOURCE_DIR}/cmake/EmbedFiles.cmake
  DEPENDS ${page_files} ${manual_pages} ${CMAKE_SOURCE_DIR}/cmake/EmbedFiles.cmake
  VERBATIM)
cairn_library(cairn_meta_assets SOURCES ${CMAKE_CURRENT_BINARY_DIR}/assets.cc)
target_link_libraries(cairn_meta_api PUBLIC cairn_meta_assets)

cairn_library(cairn_metaserver_wiring
  SOURCES group_watch.cc metaserver_config.cc server.cc service_report.cc services.cc storage.cc
  DEPS cairn_meta_api cairn_grpc)
cairn_executable(cairn-metaserver
  SOURCES main.cc
  DEPS cairn_allocator cairn_metaserver_wiring cairn_server_command_line cairn_service_notifier)
