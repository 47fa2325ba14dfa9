cairn_library(cairn_monitoring
  SOURCES activity_counter.cc diagnostics.cc http_server.cc metered_dispatcher.cc metrics.cc probes.cc
  DEPS cairn_rpc cairn_common cairn_proto absl::strings)
target_link_libraries(cairn_monitoring PRIVATE prometheus-cpp::core PkgConfig::HTTPLIB)
target_compile_definitions(cairn_monitoring PRIVATE CAIRN_VERSION="${PROJECT_VERSION}")
# httplib.h takes long to compile, so only one file includes it.
set_source_files_properties(http_server.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
