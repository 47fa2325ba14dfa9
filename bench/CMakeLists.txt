cairn_executable(rpc_bench
  SOURCES rpc_bench.cc rpc_carriers.cc bare_socket.cc
  DEPS cairn_rpc cairn_grpc cairn_test_certificates)
cairn_executable(raft_bench
  SOURCES raft_bench.cc
  DEPS cairn_raft CLI11::CLI11)
cairn_executable(scale_bench
  SOURCES scale_bench/leader_process.cc scale_bench/main.cc scale_bench/simulated_disk.cc scale_bench/simulated_hosts.cc
  DEPS cairn_allocator cairn_metaserver_wiring cairn_test_certificates CLI11::CLI11)
cairn_executable(create_bench
  SOURCES create_bench.cc
  DEPS cairn_allocator cairn_client CLI11::CLI11)
