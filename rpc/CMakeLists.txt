cairn_library(cairn_rpc
  SOURCES address.cc channel.cc channel_pool.cc chunk_token.cc connection.cc connection_reading.cc dial.cc dispatcher.cc frame.cc
          frame_reader.cc frame_writer.cc hello.cc listener.cc packet.cc payload.cc peer_trust.cc poller.cc server.cc server_call.cc
          server_connection.cc socket_bio.cc stream.cc tls.cc tls_stream.cc leader_finder.cc
          certificate.cc host_config.cc method_table.cc missing_certificate.cc refusal_log.cc rights.cc roles.cc tls_credentials.cc
          call_progress.cc json.cc keep_alive.cc link_state.cc record_store.cc server_probes.cc
  DEPS cairn_common cairn_proto cairn_asio OpenSSL::SSL OpenSSL::Crypto absl::flat_hash_map absl::strings absl::synchronization)
# Asio 1.22 allocates with aligned_alloc only where a header of the C++ library came before it, so two files may
# disagree on how the same memory is freed.
target_compile_definitions(cairn_rpc PRIVATE ASIO_DISABLE_STD_ALIGNED_ALLOC)
# gRPC headers are slow to compile: they stay inside the grpc_* files.
cairn_library(cairn_grpc
  SOURCES grpc_channel.cc grpc_credentials.cc grpc_deadline.cc grpc_log.cc grpc_probe.cc grpc_reflection.cc
          grpc_server.cc grpc_status.cc grpc_unary.cc grpc_watch.cc
  DEPS cairn_rpc gRPC::grpc++)
