# A binary of its own: gRPC is slow to compile and to link.
cairn_test(rpc_grpc_test
  SOURCES ${CMAKE_SOURCE_DIR}/tests/rpc/grpc_bridge_test.cc ${CMAKE_SOURCE_DIR}/tests/rpc/handshake_test.cc
          ${CMAKE_SOURCE_DIR}/tests/rpc/grpc_deadline_test.cc ${CMAKE_SOURCE_DIR}/tests/common/shifted_clocks.cc
  DEPS cairn_grpc cairn_cli cairn_test_certificates)
