cairn_library(cairn_delegation
  SOURCES delegation/change_queue.cc delegation/commands.cc delegation/delegated_rows.cc
          delegation/delegation_policy.cc delegation/delegation_state.cc delegation/local_namespace.cc
          delegation/lost_changes.cc
  DEPS cairn_namespace_operations absl::flat_hash_map absl::flat_hash_set)
cairn_library(cairn_client
  SOURCES file_operations.cc file_state.cc file_system.cc file_table.cc metadata_operations.cc range_operations.cc
          cache/kernel_invalidator.cc cache/metadata_cache.cc cache/recall_handler.cc chunks/chunk_client.cc
          cache/stale_pages.cc inode_pins.cc cache/directory_scan.cc read/directory_readahead.cc read/read_order.cc
          chunks/cluster_map.cc chunks/file_tokens.cc chunks/token_renewal.cc chunks/unsynced_chunks.cc
          local_read/local_connection.cc local_read/local_grant.cc local_read/local_page_view.cc
          local_read/local_reads.cc locks/held_locks.cc locks/lock_manager.cc metadata/access_times.cc
          metadata/connect_failures.cc metadata/conversions.cc metadata/event_listener.cc metadata/leader_channel.cc
          metadata/metadata_client.cc metadata/open_registry.cc metadata/request_numbers.cc metadata/session.cc
          ranges/range_frames.cc ranges/range_writer.cc read/file_reader.cc read/hole_finder.cc read/readahead.cc
          write/commit_queue.cc write/file_contents.cc write/file_writer.cc write/small_writes.cc
          write/commit_planner.cc write/inode_tracker.cc write/progress_timer.cc
          write/promotion.cc write/quota_charges.cc write/sync_tracker.cc
          write/buffer_admission.cc write/write_rounds.cc
          write/stored_bytes.cc write/write_budget.cc write/write_buffer.cc write/write_intent.cc metadata/delegation.cc
          write/range_lease.cc write/file_writer_flush.cc write/file_writer_state.cc
          write/commit_batcher.cc write/file_writer_commit.cc write/synced_appends.cc inline_journals.cc
          chunks/kept_writes.cc metadata/known_names.cc metadata/loss_log.cc unsynced_files.cc write_back.cc
          held_jobs.cc incomplete_files.cc interrupted_jobs.cc moved_files.cc power_loss_check.cc
          selective_sync.cc server_observer.cc sync_without_open.cc
          chunks/chunk_client_sync.cc write/file_writer_promotion.cc file_reopener.cc cache_limits.cc
          chunks/hedged_read.cc chunks/joined_read.cc chunks/read_balancer.cc chunks/chunk_client_write.cc
          chunks/send_pacer.cc chunks/send_queue.cc chunks/send_scheduler.cc chunks/send_window.cc
          mapped_holes.cc metadata/user_threads.cc
          chunks/own_host.cc metadata/file_calls.cc metadata/allowances.cc metadata/quota_calls.cc
          metadata/call_requests.cc
          mount_calls.cc crash_recorder.cc crash_recovery.cc unfinished_work.cc
          handover.cc locks/lock_handover.cc metadata/session_handover.cc write/file_writer_handover.cc
          metadata/transactions.cc unleased/peek_cache.cc unleased/peek_channel.cc
          unleased/peeked_tree.cc unleased/promises.cc unleased/unleased_names.cc unleased/unleased_opens.cc
  DEPS cairn_delegation cairn_rpc cairn_common cairn_proto absl::flat_hash_map absl::synchronization)
