cairn_library(cairn_replication_cluster
  SOURCES ../../support/fake_chunk_store.cc in_process_peers.cc replication_cluster.cc ../../common/forgetful_files.cc
  DEPS cairn_chunkreplication)
cairn_test_code(cairn_replication_cluster)
cairn_test(cairn_chunkreplication_test
  SOURCES ../chunkserver_config_test.cc ../heartbeat_batcher_test.cc
          ../metaserver_calls_test.cc ../service/chunk_service_test.cc
          ../service/request_checks_test.cc ../service/token_gate_test.cc ../scrub/scrub_walk_test.cc
          ../scrub/scrubber_test.cc ../disk_server_test.cc ../disk_set_test.cc core/backfill_test.cc
          core/append_record_test.cc
          core/block_sources_test.cc core/chunk_copy_test.cc core/chunk_difference_test.cc core/disputes_test.cc
          core/group_row_test.cc core/group_state_test.cc core/job_schedule_test.cc core/member_failures_test.cc
          core/trimmed_write_test.cc core/wire_test.cc core/witnesses_test.cc core/write_progress_test.cc
          disk/copy_throttle_test.cc disk/damage_list_test.cc group/chunk_gate_test.cc group/epoch_barrier_test.cc
          group/group_registry_test.cc group/placement_group_test.cc integrity/block_repair_test.cc
          integrity/chunk_merge_test.cc integrity/fsck_path_test.cc map/cluster_link_test.cc map/fence_list_test.cc
          map/usage_pacer_test.cc
          map/group_table_test.cc map/lease_start_test.cc peers/peer_health_test.cc
          peers/writer_rates_test.cc read/block_map_path_test.cc
          read/read_lease_test.cc read/read_path_test.cc recovery/ailing_members_test.cc recovery/backfiller_test.cc
          recovery/chunk_collector_test.cc recovery/member_comparer_test.cc recovery/member_probes_test.cc
          recovery/peering_test.cc recovery/surplus_chunks_test.cc write/copied_write_test.cc write/removal_path_test.cc
          write/replica_write_path_test.cc write/sync_path_test.cc write/write_admission_test.cc
          write/write_forwarder_test.cc write/write_path_test.cc write/chain_relay_test.cc
          disk/disk_queue_test.cc read/mark_exchange_test.cc recovery/backfill_order_test.cc
          core/copy_cost_test.cc core/copy_plan_test.cc recovery/chunk_copier_test.cc recovery/changed_chunks_test.cc
          read/layer_view_test.cc write/era_sync_test.cc write/fold_path_test.cc write/layered_write_test.cc
          recovery/equal_crc_guard_test.cc
  DEPS cairn_replication_cluster cairn_client)
cairn_test(cairn_chunk_moves_test
  SOURCES move_cluster.cc move_rules.cc move_rules_test.cc core/chunk_digest_test.cc core/chunk_manifest_test.cc
          core/erasure_code_test.cc layers/coded_chunk_test.cc layers/part_repair_test.cc read/foreign_layers_test.cc
          read/foreign_read_path_test.cc write/move_path_test.cc write/moved_chunk_test.cc
  DEPS cairn_replication_cluster)
