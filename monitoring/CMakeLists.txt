cairn_library(cairn_monitoring
  SOURCES activity_counter.cc diagnostics.cc http_message.cc http_server.cc metered_dispatcher.cc metrics.cc
          probes.cc
  DEPS cairn_rpc cairn_common cairn_proto absl::strings)
target_link_libraries(cairn_monitoring PRIVATE prometheus-cpp::core ${HTTP_PARSER_LIBRARY} PkgConfig::ZLIB)
target_compile_definitions(cairn_monitoring PRIVATE CAIRN_VERSION="${PROJECT_VERSION}")
