# The replicated state, the Metadata service and sessions.
cairn_library(cairn_metadata
  SOURCES ballast.cc disk_reserve.cc inode_allocator.cc operations/activate_groups.cc operations/apply.cc
          operations/break_lock.cc operations/cancel_lock.cc operations/lock.cc operations/lock_cycle.cc
          operations/lock_queue.cc operations/locked_file.cc operations/close_session.cc
          replicated_state.cc operations/create_groups.cc operations/found_cluster.cc operations/group_checks.cc
          operations/join_server.cc operations/name_metaserver.cc operations/note_repair.cc operations/open_session.cc
          operations/note_fault.cc
          operations/remove_server.cc operations/replies.cc operations/reserve_inodes.cc
          operations/rotate_token_key.cc operations/set_layout.cc operations/set_pool.cc operations/set_server.cc
          operations/set_settings.cc operations/start_scrub.cc operations/update_groups.cc placement/group_row.cc
          placement/plan_loss.cc service/metadata_attributes.cc service/metadata_cluster.cc
          service/metadata_directories.cc service/metadata_files.cc service/metadata_leases.cc
          service/metadata_locks.cc service/metadata_names.cc service/metadata_removals.cc service/metadata_service.cc
          service/metadata_sessions.cc service/metadata_tokens.cc service/metadata_xattrs.cc service/peer_rights.cc
          service/reach.cc service/token_issuer.cc sessions/admission.cc sessions/lease_recalls.cc
          sessions/lease_table.cc sessions/notices.cc sessions/session_table.cc store/leveldb_store.cc
          store/memory_store.cc store/state_home.cc store/view_rows.cc operations/command_table.cc
          operations/raise_cluster_version.cc operations/remove_export.cc operations/required_version.cc
          operations/set_export.cc service/export_gate.cc service/export_request.cc service/export_scope.cc
          operations/restore.cc operations/commit_changes.cc service/delegation_grants.cc
          service/metadata_delegations.cc sessions/lease_delegations.cc service/loss_reports.cc
          service/metadata_extend.cc sessions/lease_ranges.cc sessions/range_table.cc
  DEPS cairn_namespace_operations cairn_raft cairn_rpc cairn_common cairn_proto leveldb::leveldb absl::flat_hash_map absl::flat_hash_set
       absl::synchronization)
# Cluster: membership, placement, administration.
cairn_library(cairn_metacluster
  SOURCES cluster/chunk_check.cc cluster/chunk_inspector.cc cluster/chunk_lookup.cc cluster/chunk_remover.cc
          cluster/cluster_resources.cc cluster/cluster_shape.cc cluster/compare_chunks.cc cluster/file_paths.cc
          cluster/fence_watch.cc cluster/files_in_range.cc cluster/group_activation.cc cluster/health.cc cluster/lock_listing.cc
          cluster/disk_status.cc cluster/lock_release.cc cluster/map_cache.cc
          cluster/ailing_health.cc cluster/probation.cc placement/plan_shunning.cc
          cluster/slow_disks.cc cluster/speed_comparison.cc cluster/wait_times.cc placement/plan_slow_members.cc
          cluster/member_monitor.cc cluster/member_reports.cc
          cluster/membership.cc cluster/metaserver_address.cc cluster/metaserver_findings.cc
          cluster/metaserver_group.cc cluster/mount_health.cc
          cluster/certificate_health.cc cluster/reap_scan.cc
          cluster/reaper.cc cluster/release.cc cluster/repair_forecast.cc cluster/repair_state.cc
          cluster/repair_watch.cc cluster/server_registry.cc
          cluster/stored_listings.cc cluster/where.cc metaserver_config.cc placement/explain_wait.cc placement/plan_groups.cc
          placement/plan_members.cc placement/plan_moves.cc placement/target_loads.cc service/admin_service.cc
          service/check_chunks.cc service/layout_admin.cc service/leader_call.cc service/lock_admin.cc service/server_admin.cc
          service/service_gate.cc service/cluster_birth.cc
          cluster/data_risks.cc cluster/file_census.cc cluster/file_search.cc cluster/tree_walk.cc
          cluster/metaserver_versions.cc service/export_admin.cc service/upgrade_admin.cc
          service/cluster_service.cc cluster/chunkserver_disks.cc
          cluster/join_check.cc cluster/setup_health.cc cluster/timeline.cc placement/rebalance_progress.cc
          cluster/damaged_disks.cc cluster/disk_guard.cc cluster/fault_health.cc cluster/metadata_guard.cc
          cluster/stamp_check.cc cluster/successor_watch.cc session_ticker.cc
          cluster/map_pages.cc cluster/move_monitor.cc placement/disk_ranking.cc placement/failure_domains.cc
          placement/move_plan.cc placement/plan_balance.cc
  DEPS cairn_metadata cairn_health absl::strings)
# Saving and restoring the metadata.
cairn_library(cairn_metabackup
  SOURCES backup/backup_service.cc backup/disk_inventory.cc backup/restore_plan.cc backup/restore_scan.cc
          backup/snapshot_source.cc backup/directory_export.cc
  DEPS cairn_metacluster)
# The view of the whole cluster. The page is built in from dashboard/dist, so that no build needs Node.js.
file(GLOB page_files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/dashboard/dist/*)
add_custom_command(OUTPUT assets.cc
  COMMAND ${CMAKE_COMMAND} -Ddirectory=${CMAKE_SOURCE_DIR}/dashboard/dist -Doutput=assets.cc
          -P ${CMAKE_SOURCE_DIR}/cmake/EmbedFiles.cmake
  DEPENDS ${page_files} ${CMAKE_SOURCE_DIR}/cmake/EmbedFiles.cmake
  VERBATIM)
cairn_library(cairn_metadashboard
  SOURCES dashboard/activity.cc dashboard/cluster_metrics.cc dashboard/dashboard.cc dashboard/group_health.cc
          dashboard/history.cc dashboard/overview_service.cc dashboard/redundancy.cc dashboard/tree_sums.cc
          ${CMAKE_CURRENT_BINARY_DIR}/assets.cc
  DEPS cairn_metacluster cairn_monitoring)
# Wiring: configuration, ports, threads.
cairn_library(cairn_metaserver_wiring
  SOURCES server.cc service_report.cc
  DEPS cairn_metabackup cairn_metadashboard cairn_metacluster cairn_grpc)
cairn_executable(cairn-metaserver
  SOURCES main.cc
  DEPS cairn_allocator cairn_metaserver_wiring cairn_server_command_line cairn_service_notifier)
