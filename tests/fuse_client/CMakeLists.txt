cairn_test(cairn_fuse_client_test
  SOURCES call_watch_test.cc directory_stream_test.cc end_signals_test.cc export_options_test.cc kernel_link_test.cc
          killed_caller_test.cc mount_defaults_test.cc mount_options_test.cc mount_point_test.cc subdirectory_test.cc
          lock_fence_test.cc page_writes_test.cc process_table_test.cc descriptor_calls_test.cc write_scopes_test.cc
          earlier_outputs_test.cc request_sample_test.cc handle_table_test.cc kernel_gate_test.cc
          directory_nodes_test.cc path_retries_test.cc deletion_tracker_test.cc interrupted_requests_test.cc
          created_inodes_test.cc
  DEPS cairn_fuse_client)
cairn_test(cairn_fuse_mount_test AS_ROOT
  SOURCES directory_operations_test.cc file_operations_test.cc kernel_names_test.cc mount_session_test.cc
          waiting_callers_test.cc
  DEPS cairn_fuse_client)
