cairn_library(cairn_fake_cluster
  SOURCES ../support/fake_chunks.cc ../support/fake_cluster.cc ../support/fake_faults.cc
          ../support/fake_locks.cc ../support/fake_metadata.cc ../support/fake_metadata_commits.cc ../support/fake_metadata_handlers.cc
          ../support/fake_metaservers.cc
  DEPS cairn_metadata cairn_client cairn_rpc cairn_common cairn_proto)
cairn_test(cairn_client_test
  SOURCES access_times_test.cc cluster_map_test.cc commit_test.cc connect_troubles_test.cc data_map_test.cc
          extend_test.cc extension_test.cc file_operations_test.cc file_ranges_test.cc file_tokens_test.cc
          flush_test.cc held_locks_test.cc kernel_view_test.cc lease_book_test.cc leased_test.cc local_door_test.cc
          locks_test.cc metadata_client_test.cc metaserver_link_test.cc mounted_file_system_test.cc
          namespace_operations_test.cc near_full_test.cc open_registry_test.cc range_frames_test.cc
          range_operations_test.cc reader_test.cc request_numbers_test.cc session_test.cc stored_bytes_test.cc
          token_renewal_test.cc unnamed_files_test.cc unsynced_chunks_test.cc write_behind_test.cc
          write_buffer_test.cc xattr_operations_test.cc small_files_test.cc small_writes_test.cc untold_writes_test.cc
  DEPS cairn_fake_cluster cairn_client)
