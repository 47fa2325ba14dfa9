cairn_test(cairn_raft_storage_test
  SOURCES storage/durable_file_test.cc storage/log_facts_test.cc storage/log_format_test.cc
          storage/log_lifecycle_test.cc storage/log_model_test.cc storage/log_outline_test.cc
          storage/log_power_cut_test.cc storage/log_recovery_test.cc storage/log_segment_test.cc
          storage/log_storage_open_test.cc storage/log_storage_test.cc storage/log_survey_test.cc
          storage/segment_scan_test.cc storage/snapshot_file_test.cc storage/snapshot_format_test.cc
          storage/snapshot_stream_test.cc storage/watched_files.cc ../common/forgetful_files.cc
  DEPS cairn_raft_storage)
cairn_test(cairn_raft_core_test
  SOURCES core/membership_test.cc core/raft_log_test.cc core/reads_test.cc
  DEPS cairn_raft_core)
cairn_test(cairn_raft_test
  SOURCES appends_in_flight_test.cc frame_transport_test.cc node_group.cc raft_node_test.cc raft_wire_test.cc snapshot_sender_test.cc
  DEPS cairn_raft)
