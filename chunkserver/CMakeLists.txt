cairn_library(cairn_chunkstore
  SOURCES store/block_doubts.cc store/chunk_change.cc store/chunk_cut.cc store/chunk_files.cc store/chunk_fill.cc
          store/chunk_link.cc
          store/chunk_format.cc
          store/chunk_index.cc store/chunk_reader.cc store/chunk_recovery.cc store/chunk_sealer.cc
          store/chunk_store.cc store/chunk_table.cc store/chunk_writer.cc store/disk_health.cc store/group_usage.cc
          store/index_database.cc store/set_aside.cc store/sparse_chunks.cc
          store/store_parts.cc store/unsealed_chunks.cc store/write_plan.cc
          store/written_file.cc store/chunk_journal.cc store/journaled_blocks.cc store/write_behind.cc store/salvage.cc
          store/overruled_chunks.cc store/file_sweep.cc store/recent_changes.cc store/sealed_sums.cc
          store/presence_cache.cc store/diverged_pieces.cc
  DEPS cairn_rpc cairn_common cairn_proto absl::strings leveldb::leveldb)
cairn_library(cairn_chunkreplication
  SOURCES chunkserver_config.cc heartbeat_batcher.cc heartbeat_route.cc metaserver_calls.cc server.cc
          call_watch.cc disk_watch.cc hung_disks.cc
          speed/device_speed.cc speed/link_speed.cc speed/speed_tester.cc speed/timed_peers.cc
          local/local_door.cc local/local_grants.cc
          local/local_page.cc
          replication/core/append_record.cc replication/core/backfill.cc replication/core/block_sources.cc replication/core/chunk_copy.cc
          replication/core/chunk_difference.cc replication/core/disputes.cc replication/core/group_row.cc
          replication/core/group_state.cc replication/core/job_schedule.cc replication/core/member_failures.cc
          replication/core/trimmed_write.cc replication/core/wire.cc replication/core/witnesses.cc
          replication/core/write_progress.cc replication/disk/copy_throttle.cc replication/disk/damage_list.cc
          replication/disk/own_disk.cc replication/disk/own_space.cc replication/group/backfill_handle.cc
          replication/group/chunk_gate.cc replication/group/epoch_barrier.cc replication/group/group_registry.cc
          replication/group/pending_write.cc replication/group/placement_group.cc replication/integrity/block_repair.cc
          replication/integrity/chunk_merge.cc replication/integrity/fsck_path.cc
          replication/map/cluster_link.cc replication/map/cluster_reports.cc replication/map/fence_list.cc
          replication/map/group_table.cc replication/peers/chunk_sender.cc replication/peers/peer_health.cc
          replication/peers/writer_rates.cc
          replication/peers/peers.cc replication/peers/remote_member.cc replication/read/block_map_path.cc
          replication/read/read_path.cc replication/recovery/activation.cc replication/recovery/backfiller.cc
          replication/recovery/chunk_collector.cc replication/recovery/extra_chunks.cc
          replication/recovery/member_comparer.cc replication/recovery/member_probes.cc replication/recovery/peering.cc
          replication/recovery/recovery_handlers.cc replication/recovery/recovery_scheduler.cc
          replication/recovery/surplus_chunks.cc replication/replication.cc
          replication/core/copy_cost.cc replication/core/copy_plan.cc replication/recovery/chunk_copier.cc
          replication/recovery/piece_pacer.cc replication/recovery/changed_chunks.cc
          replication/write/copied_write.cc replication/write/removal_path.cc replication/write/replica_write_path.cc
          replication/write/sync_path.cc replication/write/write_admission.cc replication/write/write_forwarder.cc
          replication/write/write_path.cc replication/write/chain_relay.cc replication/disk/disk_queue.cc
          replication/read/mark_exchange.cc replication/group/arrival_order.cc
          replication/core/layer_access.cc replication/map/era_list.cc replication/read/absence_check.cc
          replication/read/layer_view.cc replication/write/era_sync.cc replication/write/fence_sync.cc
          replication/write/fold_path.cc
          replication/write/fold_plan.cc
          replication/write/layered_write.cc
          replication/core/chunk_digest.cc replication/core/chunk_manifest.cc replication/core/erasure_code.cc
          replication/layers/coded_chunk.cc replication/layers/layer_calls.cc replication/layers/part_repair.cc
          replication/layers/stored_layer.cc replication/read/foreign_layers.cc replication/read/foreign_read_path.cc
          replication/read/layer_read_path.cc replication/write/layer_write_path.cc replication/write/move_path.cc
          replication/write/moved_chunk.cc
          replication/integrity/divergence_path.cc replication/peers/block_hashes.cc
          replication/recovery/equal_crc_guard.cc replication/disk/provisional_writes.cc scrub/replica_comparer.cc
          scrub/scrub_walk.cc scrub/scrubber.cc service/chunk_service.cc
          service/fault_service.cc service/request_checks.cc service/token_gate.cc disk_server.cc disk_set.cc
          device_class.cc disk_joiner.cc disk_keeper.cc failed_disks.cc
  DEPS cairn_chunkstore cairn_grpc cairn_monitoring)
cairn_executable(cairn-chunkserver
  SOURCES main.cc
  DEPS cairn_allocator cairn_chunkreplication cairn_server_command_line cairn_service_notifier)
