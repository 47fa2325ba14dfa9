cairn_test(cairn_metaserver_state_test
  SOURCES runtime/ballast_test.cc runtime/disk_reserve_test.cc runtime/inode_allocator_test.cc
          runtime/replicated_state_test.cc runtime/task_scheduler_test.cc
  DEPS cairn_meta_runtime)
# The cluster part of the metaserver: its own binary, sources where they mirror the tree.
cairn_test(cairn_metacluster_test
  SOURCES reports/fsck/chunk_check_test.cc reports/fsck/compare_chunks_test.cc api/admin/chunk_lookup_test.cc
          leader/reclaim/chunk_need_test.cc reports/search/file_paths_test.cc reports/fsck/files_in_range_test.cc
          reports/fsck/stored_listings_test.cc api/admin/check_chunks_test.cc api/metadata/cluster_resources_test.cc
          leader/disks/cluster_shape_test.cc leader/disks/era_watch_test.cc leader/disks/fake_state.cc
          leader/disks/fence_watch_test.cc leader/disks/group_activation_test.cc leader/disks/repair_forecast_test.cc
          leader/disks/repair_state_test.cc leader/disks/repair_watch_test.cc reports/health/health_test.cc
          reports/search/lock_listing_test.cc reports/health/mount_health_test.cc
          reports/health/certificate_health_test.cc reports/health/disk_status_test.cc
          leader/expiry/lock_release_test.cc leader/disks/member_monitor_test.cc leader/disks/member_reports_test.cc
          leader/disks/membership_test.cc runtime/map_cache_test.cc leader/group/metaserver_address_test.cc
          leader/group/metaserver_findings_test.cc leader/group/metaserver_group_test.cc
          leader/reclaim/reap_scan_test.cc leader/reclaim/reaper_test.cc leader/disks/release_test.cc
          leader/disks/server_registry_test.cc reports/search/where_test.cc placement/plan_groups_test.cc
          placement/plan_loss_test.cc placement/plan_members_test.cc placement/plan_moves_pools_test.cc
          placement/plan_moves_test.cc placement/explain_wait_test.cc placement/group_row_test.cc
          placement/target_loads_test.cc api/admin/admin_service_test.cc api/admin/layout_admin_test.cc
          api/admin/leader_call_test.cc api/admin/lock_admin_test.cc api/admin/server_admin_test.cc
          ../raft/node_group.cc api/admin/service_gate_test.cc api/admin/cluster_birth_test.cc
          api/admin/cluster_service_test.cc ../common/data_directory_test.cc
          runtime/chunkserver_disks_test.cc placement/plan_moves_standing_test.cc runtime/map_pages_test.cc
          leader/disks/move_monitor_test.cc placement/disk_ranking_test.cc placement/failure_domains_test.cc
          placement/id_table_test.cc placement/plan_balance_test.cc placement/plan_classes_test.cc
          placement/pool_progress_test.cc placement/layout_checks_test.cc placement/coded_sets_test.cc
          leader/moves/move_progress_test.cc
  DEPS cairn_meta_api)
# Disks and metadata that are damaged, went back in time or exist twice.
cairn_test(cairn_metaguard_test
  SOURCES leader/disks/damaged_disks_test.cc leader/disks/disk_guard_test.cc leader/disks/fake_state.cc
          reports/health/fault_health_test.cc leader/disks/metadata_guard_test.cc leader/disks/stamp_check_test.cc
          machine/cluster/note_fault_test.cc leader/expiry/session_ticker_test.cc
  DEPS cairn_meta_api)
# Disks that hang, keep leaving or are slow.
cairn_test(cairn_ailing_test
  SOURCES reports/health/ailing_health_test.cc leader/disks/fake_state.cc leader/disk_health/probation_test.cc
          placement/plan_shunning_test.cc placement/plan_slow_members_test.cc leader/disk_health/slow_disks_test.cc
          leader/disk_health/speed_comparison_test.cc leader/disk_health/wait_times_test.cc
  DEPS cairn_meta_api)
# Data that lacks copies, and the files that it belongs to.
cairn_test(cairn_risks_test
  SOURCES reports/search/data_risks_test.cc leader/disks/fake_state.cc reports/search/file_census_test.cc
          reports/search/file_search_test.cc
  DEPS cairn_meta_api)
# How the room of layers comes back, and what the checks make of them.
cairn_test(cairn_layer_reclaim_test
  SOURCES leader/disks/fake_state.cc reports/fsck/layer_check_test.cc leader/reclaim/layer_collector_test.cc
          leader/retained/layer_pruner_test.cc leader/reclaim/removal_meter_test.cc
  DEPS cairn_meta_api)
# A binary of its own: gRPC is slow to link.
cairn_test(cairn_metaserver_server_test
  SOURCES metaserver_config_test.cc server_test.cc service_report_test.cc
  DEPS cairn_metaserver_wiring cairn_test_certificates)
cairn_test(cairn_backup_test
  SOURCES api/backup/backup_service_test.cc api/backup/restore_plan_test.cc leader/disks/fake_state.cc
          reports/health/setup_health_test.cc reports/health/timeline_test.cc leader/disks/join_check_test.cc
          api/backup/directory_export_test.cc leader/group/successor_watch_test.cc leader/group/space_handover_test.cc
  DEPS cairn_meta_api)
cairn_test(cairn_books_test
  SOURCES machine/apply/observers_test.cc api/admin/books_admin_test.cc leader/accounting/change_feed_test.cc
          machine/feed/feed_reader_test.cc machine/usage/usage_test.cc machine/apply/namespace.cc
          api/metadata/files_handlers_test.cc api/metadata/service_test.cc api/admin/quota_admin_test.cc
          machine/quotas/quota_keeper_test.cc api/metadata/quota_handlers_test.cc
  DEPS cairn_client cairn_meta_api)
cairn_test(cairn_dashboard_test
  SOURCES reports/overview/activity_test.cc reports/overview/cluster_metrics_test.cc api/dashboard/dashboard_test.cc
          reports/overview/group_health_test.cc reports/overview/history_test.cc reports/overview/redundancy_test.cc
          reports/overview/tree_sums_test.cc reports/health/task_health_test.cc
  DEPS cairn_meta_api)
cairn_test(cairn_jobs_test
  SOURCES machine/jobs/tree_job_steps_test.cc machine/apply/namespace.cc
  DEPS cairn_meta_machine)
cairn_test(cairn_operations_test
  SOURCES machine/cluster/activate_groups_test.cc machine/apply/apply_test.cc machine/locks/break_lock_test.cc
          machine/locks/cancel_lock_test.cc machine/locks/lock_test.cc machine/locks/lock_cycle_test.cc
          machine/locks/lock_queue_test.cc machine/locks/locked_file_test.cc machine/cluster/close_session_test.cc
          machine/cluster/create_groups_test.cc machine/cluster/found_cluster_test.cc
          machine/cluster/group_checks_test.cc machine/cluster/join_server_test.cc
          machine/cluster/name_metaserver_test.cc machine/apply/namespace.cc machine/cluster/note_repair_test.cc
          machine/cluster/open_session_test.cc machine/cluster/remove_server_test.cc machine/rows/replies_test.cc
          machine/cluster/reserve_inodes_test.cc machine/cluster/rotate_token_key_test.cc
          machine/cluster/set_layout_test.cc machine/cluster/set_pool_test.cc machine/cluster/set_server_test.cc
          machine/cluster/set_settings_test.cc machine/cluster/start_scrub_test.cc machine/cluster/update_groups_test.cc
          machine/cluster/raise_cluster_version_test.cc machine/cluster/remove_export_test.cc
          machine/apply/required_version_test.cc machine/cluster/set_export_test.cc
  DEPS cairn_meta_machine)
cairn_test(cairn_metadata_service_test
  SOURCES api/metadata/attribute_handlers_test.cc api/metadata/batch_check_test.cc api/metadata/cluster_handlers_test.cc
          leader/proposals/delegation_grants_test.cc api/metadata/delegation_handlers_test.cc
          leader/proposals/entry_replies_test.cc api/metadata/token_grants_test.cc api/metadata/lock_handlers_test.cc
          api/metadata/lookup_handlers_test.cc leader/sessions/loss_reports_test.cc api/metadata/name_handlers_test.cc
          api/metadata/open_handlers_test.cc api/metadata/pipeline_test.cc api/metadata/removal_handlers_test.cc
          api/metadata/service_test.cc api/metadata/session_handlers_test.cc api/metadata/write_handlers_test.cc
          leader/expiry/recovering_files_test.cc
          api/metadata/xattr_handlers_test.cc leader/access/authorizer_test.cc leader/access/export_scope_test.cc
          leader/access/principal_test.cc machine/rows/reach_test.cc leader/access/token_issuer_test.cc
          leader/sessions/change_follower_test.cc
  DEPS cairn_meta_api)
cairn_test(cairn_snapshot_service_test
  SOURCES api/metadata/clone_handlers_test.cc api/metadata/service_test.cc api/metadata/snapshot_handlers_test.cc
          api/metadata/token_handlers_test.cc leader/snapshots/schedules_test.cc leader/snapshots/snapshot_taker_test.cc
          api/assembly/metaserver_core_test.cc api/metadata/mirror_handlers_test.cc
  DEPS cairn_meta_api)
cairn_test(cairn_sessions_test
  SOURCES runtime/admission_test.cc leader/sessions/lease_recalls_test.cc leader/sessions/lease_table_test.cc
          leader/sessions/notices_test.cc leader/sessions/session_table_test.cc leader/sessions/lease_ranges_test.cc
          leader/sessions/range_table_test.cc leader/sessions/lease_waits_test.cc
  DEPS cairn_meta_leader)
cairn_test(cairn_metadata_store_test
  SOURCES store/kv_store_test.cc store/leveldb_store_test.cc store/memory_store_test.cc store/state_home_test.cc
          store/view_rows_test.cc store/cached_view_test.cc store/state_damage_test.cc ../common/file_damage.cc
  DEPS cairn_meta_store)
cairn_test(cairn_transactions_test
  SOURCES leader/transactions/coordination_test.cc leader/transactions/expirer_test.cc
          machine/transactions/request_check_test.cc machine/transactions/transact_test.cc
          leader/transactions/transactor_test.cc machine/frozen/frozen_trees_test.cc machine/queues/jobs_test.cc
  DEPS cairn_meta_api)
cairn_test(cairn_trash_test
  SOURCES machine/trash/trash_entries_test.cc machine/trash/trash_keeper_test.cc leader/trash/trash_purger_test.cc
          machine/trash/trash_reader_test.cc machine/jobs/trash_source_test.cc leader/trash/trash_shares_test.cc
          machine/trash/deletion_gaps_test.cc leader/trash/purge_threshold_test.cc machine/apply/namespace.cc
  DEPS cairn_meta_api)
