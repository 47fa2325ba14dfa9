cairn_library(cairn_replication_cluster
  SOURCES ../../support/fake_chunk_store.cc in_process_peers.cc replication_cluster.cc
  DEPS cairn_chunkreplication)
cairn_test(cairn_chunkreplication_test
  SOURCES ../chunkserver_config_test.cc
          ../metaserver_calls_test.cc ../service/chunk_service_test.cc ../service/request_checks_test.cc
          ../service/token_gate_test.cc attachment_test.cc block_repair_test.cc chunk_gate_test.cc
          cluster_link_test.cc copy_board_test.cc copied_write_test.cc copy_pace_test.cc damage_list_test.cc
          epoch_barrier_test.cc fence_list_test.cc fsck_path_test.cc group_jobs_test.cc group_table_test.cc
          map_path_test.cc member_faults_test.cc member_path_test.cc member_probes_test.cc read_path_test.cc
          removal_path_test.cc surplus_chunks_test.cc sync_path_test.cc takeover_test.cc wire_test.cc
          write_admission_test.cc write_path_test.cc write_sends_test.cc ../scrub/scrub_walk_test.cc
          ../scrub/scrubber_test.cc ../disk_server_test.cc ../disk_set_test.cc read_standing_test.cc
          lease_start_test.cc member_comparer_test.cc chunk_collector_test.cc chunk_copy_test.cc chunk_merge_test.cc
  DEPS cairn_replication_cluster cairn_client)
