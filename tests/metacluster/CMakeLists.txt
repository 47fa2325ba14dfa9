# The cluster part of the metaserver: its own binary, sources where they mirror the tree.
set(tests ${CMAKE_SOURCE_DIR}/tests/metaserver)
cairn_test(cairn_metacluster_test
  SOURCES ${tests}/reclaim/chunk_check_test.cc ${tests}/reclaim/compare_chunks_test.cc
          ${tests}/reclaim/chunk_lookup_test.cc ${tests}/reclaim/chunk_need_test.cc
          ${tests}/search/file_paths_test.cc ${tests}/reclaim/files_in_range_test.cc ${tests}/reclaim/stored_listings_test.cc
          ${tests}/service/check_chunks_test.cc ${tests}/map/cluster_resources_test.cc ${tests}/map/cluster_shape_test.cc
          ${tests}/cluster/era_watch_test.cc
          ${tests}/cluster/fake_state.cc ${tests}/cluster/fence_watch_test.cc ${tests}/cluster/group_activation_test.cc
          ${tests}/repair/repair_forecast_test.cc ${tests}/repair/repair_state_test.cc
          ${tests}/repair/repair_watch_test.cc
          ${tests}/diagnosis/health_test.cc ${tests}/locks/lock_listing_test.cc ${tests}/diagnosis/mount_health_test.cc
          ${tests}/diagnosis/certificate_health_test.cc ${tests}/diagnosis/disk_status_test.cc
          ${tests}/locks/lock_release_test.cc ${tests}/cluster/member_monitor_test.cc
          ${tests}/cluster/member_reports_test.cc ${tests}/cluster/membership_test.cc
          ${tests}/map/map_cache_test.cc ${tests}/group/metaserver_address_test.cc
          ${tests}/group/metaserver_findings_test.cc
          ${tests}/group/metaserver_group_test.cc ${tests}/reclaim/reap_scan_test.cc ${tests}/reclaim/reaper_test.cc
          ${tests}/cluster/release_test.cc
          ${tests}/cluster/server_registry_test.cc ${tests}/search/where_test.cc
          ${tests}/placement/plan_groups_test.cc ${tests}/placement/plan_loss_test.cc ${tests}/placement/plan_members_test.cc
          ${tests}/placement/plan_moves_pools_test.cc ${tests}/placement/plan_moves_test.cc
          ${tests}/placement/explain_wait_test.cc ${tests}/placement/group_row_test.cc ${tests}/placement/target_loads_test.cc
          ${tests}/service/admin_service_test.cc ${tests}/service/layout_admin_test.cc ${tests}/service/leader_call_test.cc
          ${tests}/service/lock_admin_test.cc
          ${tests}/service/server_admin_test.cc
          ${CMAKE_SOURCE_DIR}/tests/raft/node_group.cc ${tests}/service/service_gate_test.cc ${tests}/service/cluster_birth_test.cc
          ${tests}/service/cluster_service_test.cc
          ${tests}/metaserver_config_test.cc ${CMAKE_SOURCE_DIR}/tests/common/data_directory_test.cc
          ${tests}/map/chunkserver_disks_test.cc ${tests}/placement/plan_moves_standing_test.cc
          ${tests}/map/map_pages_test.cc ${tests}/cluster/move_monitor_test.cc
          ${tests}/placement/disk_ranking_test.cc ${tests}/placement/failure_domains_test.cc
          ${tests}/placement/id_table_test.cc ${tests}/placement/plan_balance_test.cc
  DEPS cairn_metacluster)
# Disks and metadata that are damaged, went back in time or exist twice.
cairn_test(cairn_metaguard_test
  SOURCES ${tests}/cluster/damaged_disks_test.cc ${tests}/cluster/disk_guard_test.cc ${tests}/cluster/fake_state.cc
          ${tests}/diagnosis/fault_health_test.cc ${tests}/cluster/metadata_guard_test.cc
          ${tests}/cluster/stamp_check_test.cc ${tests}/operations/note_fault_test.cc
          ${tests}/session_ticker_test.cc
  DEPS cairn_metacluster)
# Disks that hang, keep leaving or are slow.
cairn_test(cairn_ailing_test
  SOURCES ${tests}/diagnosis/ailing_health_test.cc ${tests}/cluster/fake_state.cc ${tests}/ailing/probation_test.cc
          ${tests}/placement/plan_shunning_test.cc ${tests}/placement/plan_slow_members_test.cc
          ${tests}/ailing/slow_disks_test.cc ${tests}/ailing/speed_comparison_test.cc
          ${tests}/ailing/wait_times_test.cc
  DEPS cairn_metacluster)
# Data that lacks copies, and the files that it belongs to.
cairn_test(cairn_risks_test
  SOURCES ${tests}/search/data_risks_test.cc ${tests}/cluster/fake_state.cc ${tests}/search/file_census_test.cc
          ${tests}/search/file_search_test.cc
  DEPS cairn_metacluster)
# How the room of layers comes back, and what the checks make of them.
cairn_test(cairn_layer_reclaim_test
  SOURCES ${tests}/cluster/fake_state.cc ${tests}/reclaim/layer_check_test.cc ${tests}/reclaim/layer_collector_test.cc
          ${tests}/retained/layer_pruner_test.cc
          ${tests}/reclaim/removal_meter_test.cc
  DEPS cairn_metacluster)
# A binary of its own: gRPC is slow to link.
cairn_test(cairn_metaserver_server_test
  SOURCES ${tests}/server_test.cc ${tests}/service_report_test.cc
  DEPS cairn_metaserver_wiring cairn_test_certificates)
