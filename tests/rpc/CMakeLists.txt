cairn_library(cairn_test_certificates
  SOURCES ../support/test_certificates.cc
  DEPS cairn_rpc OpenSSL::Crypto)
cairn_test(cairn_rpc_test
  SOURCES address_test.cc channel_pool_test.cc channel_test.cc chunk_token_test.cc
          connection_test.cc dial_test.cc dispatcher_test.cc frame_reader_test.cc
          frame_test.cc frame_writer_test.cc hello_test.cc packet_test.cc payload_test.cc poller_test.cc rpc_fixture.cc server_test.cc
          host_config_test.cc refusal_log_test.cc rights_test.cc roles_test.cc tls_test.cc leader_finder_test.cc
          call_progress_test.cc json_test.cc keep_alive_test.cc pool_layout_test.cc record_store_test.cc
  DEPS cairn_rpc cairn_test_certificates)
