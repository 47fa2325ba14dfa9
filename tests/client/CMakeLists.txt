cairn_library(cairn_fake_cluster
  SOURCES ../support/fake_chunks.cc ../support/fake_cluster.cc ../support/fake_faults.cc
          ../support/fake_metaservers.cc ../support/scripted_metadata.cc
  DEPS cairn_client cairn_meta_api)
cairn_test_code(cairn_fake_cluster)
# local_read/local_reads_test.cc needs a chunkserver, so tests/chunkserver/local builds it.
cairn_test(cairn_client_test
  SOURCES file_operations_test.cc file_system_test.cc metadata_operations_test.cc range_operations_test.cc
          unnamed_files_test.cc xattr_operations_test.cc cache/kernel_invalidator_test.cc cache/leases_test.cc
          cache/metadata_cache_test.cc cache/stale_pages_test.cc chunks/cluster_map_test.cc chunks/file_tokens_test.cc
          chunks/token_renewal_test.cc chunks/unsynced_chunks_test.cc local_read/local_connection_test.cc
          locks/held_locks_test.cc locks/lock_manager_test.cc metadata/access_times_test.cc
          metadata/connect_failures_test.cc metadata/leader_channel_test.cc metadata/metadata_client_test.cc
          metadata/near_full_test.cc metadata/open_registry_test.cc metadata/request_numbers_test.cc
          metadata/session_test.cc lost_session_test.cc file_reopener_test.cc cache_limits_test.cc data_sets_test.cc
          metadata/allowances_test.cc unleased/peek_cache_test.cc inode_pins_test.cc
          cache/directory_scan_test.cc read/directory_readahead_test.cc read/read_order_test.cc handover_test.cc
          crash_recovery_test.cc
  DEPS cairn_fake_cluster)
cairn_test(cairn_client_data_test
  SOURCES ranges/range_frames_test.cc ranges/range_writer_test.cc read/file_reader_test.cc read/hole_finder_test.cc
          read/readahead_test.cc write/commit_queue_test.cc write/commit_test.cc write/extend_test.cc
          write/file_contents_test.cc write/file_writer_test.cc write/flush_test.cc write/small_files_test.cc
          write/small_writes_test.cc write/stored_bytes_test.cc write/uncommitted_writes_test.cc
          write/write_buffer_test.cc write/write_intent_test.cc write/sync_test.cc
          write/commit_planner_test.cc write/file_references_test.cc write/inode_tracker_test.cc
          write/progress_timer_test.cc write/promotion_test.cc write/quota_charges_test.cc
          write/sync_tracker_test.cc write/buffer_admission_test.cc write/write_rounds_test.cc
          write/range_lease_test.cc write/shared_files_test.cc
          write/commit_batcher_test.cc write/synced_appends_test.cc inline_journals_test.cc
          chunks/kept_writes_test.cc metadata/known_names_test.cc metadata/loss_log_test.cc write_back_test.cc
          chunks/hedged_read_test.cc chunks/read_balancer_test.cc chunks/send_pacer_test.cc
          chunks/send_queue_test.cc chunks/send_scheduler_test.cc chunks/send_window_test.cc
          delegation/batch_sizer_test.cc write/write_budget_test.cc chunks/joined_read_test.cc
          metadata/load_pacer_test.cc
  DEPS cairn_fake_cluster)
cairn_test(cairn_delegation_test
  SOURCES delegation/delegation_policy_test.cc delegation/delegation_state_test.cc metadata/delegation_test.cc
  DEPS cairn_client cairn_meta_api)
