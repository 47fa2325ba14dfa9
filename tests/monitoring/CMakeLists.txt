cairn_test(cairn_monitoring_test
  SOURCES activity_counter_test.cc diagnostics_test.cc http_message_test.cc http_server_test.cc
          latency_histogram_test.cc metered_dispatcher_test.cc metrics_test.cc
  DEPS cairn_monitoring PkgConfig::ZLIB)
