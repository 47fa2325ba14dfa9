cairn_library(cairn_chunkstore
  SOURCES store/block_doubts.cc store/chunk_change.cc store/chunk_cut.cc store/chunk_files.cc store/chunk_fill.cc
          store/chunk_format.cc
          store/chunk_index.cc store/chunk_reader.cc store/chunk_recovery.cc store/chunk_sealer.cc
          store/chunk_store.cc store/chunk_table.cc store/chunk_writer.cc store/disk_health.cc store/group_usage.cc
          store/index_database.cc store/set_aside.cc store/store_parts.cc store/unsealed_chunks.cc store/write_plan.cc
          store/written_file.cc store/chunk_journal.cc store/journaled_blocks.cc store/write_behind.cc store/salvage.cc
          store/overruled_chunks.cc
  DEPS cairn_rpc cairn_common cairn_proto leveldb::leveldb)
cairn_library(cairn_chunkreplication
  SOURCES chunkserver_config.cc heartbeat_route.cc metaserver_calls.cc server.cc
          call_watch.cc disk_watch.cc hung_disks.cc
          local/local_door.cc local/local_grants.cc
          local/local_page.cc replication/attachment.cc replication/block_repair.cc replication/chunk_gate.cc
          replication/cluster_link.cc replication/copied_write.cc replication/copy_pace.cc replication/damage_list.cc
          replication/epoch_barrier.cc replication/fence_list.cc replication/fsck_path.cc replication/group_jobs.cc
          replication/group_table.cc replication/map_path.cc replication/member_comparer.cc
          replication/member_faults.cc replication/member_path.cc replication/member_probes.cc replication/peers.cc
          replication/primary_groups.cc replication/read_path.cc replication/replica.cc replication/removal_path.cc
          replication/replica_context.cc replication/surplus_chunks.cc replication/sync_path.cc
          replication/takeover.cc replication/wire.cc replication/write_admission.cc replication/write_path.cc
          replication/chunk_collector.cc replication/chunk_copy.cc replication/chunk_merge.cc
          replication/write_sends.cc scrub/scrub_walk.cc scrub/scrubber.cc service/chunk_service.cc
          service/fault_service.cc service/request_checks.cc service/token_gate.cc disk_server.cc disk_set.cc
          disk_joiner.cc disk_keeper.cc failed_disks.cc
  DEPS cairn_chunkstore cairn_grpc cairn_monitoring)
cairn_executable(cairn-chunkserver
  SOURCES main.cc
  DEPS cairn_allocator cairn_chunkreplication cairn_server_command_line cairn_service_notifier)
