# The replicated state, the Metadata service and sessions.
cairn_library(cairn_metadata
  SOURCES ballast.cc disk_reserve.cc inode_allocator.cc replicated_state.cc placement/group_row.cc
          placement/plan_loss.cc access/authorizer.cc access/export_scope.cc access/principal.cc access/reach.cc
          access/token_issuer.cc operations/activate_groups.cc operations/apply.cc operations/break_lock.cc
          operations/cancel_lock.cc operations/close_session.cc operations/command_table.cc operations/commit_changes.cc
          operations/create_groups.cc operations/found_cluster.cc operations/group_checks.cc operations/join_server.cc
          operations/lock.cc operations/lock_cycle.cc operations/lock_queue.cc operations/locked_file.cc
          operations/name_metaserver.cc operations/note_fault.cc operations/note_repair.cc operations/open_session.cc
          operations/raise_cluster_version.cc operations/remove_export.cc operations/remove_server.cc
          operations/replies.cc operations/required_version.cc operations/reserve_inodes.cc operations/restore.cc
          operations/rotate_token_key.cc operations/set_export.cc operations/set_layout.cc operations/set_pool.cc
          operations/set_server.cc operations/set_settings.cc operations/start_scrub.cc operations/update_groups.cc
          requests/attribute_handlers.cc requests/batch_check.cc
          requests/cluster_handlers.cc requests/delegation_grants.cc
          requests/delegation_handlers.cc requests/entry_replies.cc requests/token_grants.cc requests/lock_handlers.cc
          requests/lookup_handlers.cc requests/loss_reports.cc requests/metadata_service.cc requests/name_handlers.cc
          requests/open_handlers.cc requests/orphan_release.cc requests/pipeline.cc requests/proposer.cc
          requests/removal_handlers.cc requests/session_handlers.cc requests/session_keeper.cc
          requests/write_handlers.cc requests/xattr_handlers.cc sessions/admission.cc sessions/change_follower.cc
          sessions/lease_delegations.cc sessions/lease_ranges.cc sessions/lease_recalls.cc sessions/lease_table.cc
          sessions/lease_waits.cc requests/wait_handlers.cc
          sessions/notices.cc sessions/range_table.cc sessions/session_table.cc store/leveldb_store.cc
          store/memory_store.cc store/state_home.cc store/view_rows.cc
          books/bookkeeper.cc books/change_feed.cc books/feed_reader.cc books/feed_writer.cc books/name_rows.cc
          books/incomplete_links.cc
          books/sum_check.cc books/sums.cc books/usage.cc operations/keep_books.cc requests/files_handlers.cc
          operations/change_allowances.cc operations/set_quota.cc quotas/quota_keeper.cc quotas/quota_status.cc
          quotas/quota_watch.cc quotas/standing.cc requests/quota_handlers.cc
          frozen/freeze_steps.cc frozen/freshness.cc frozen/frozen_trees.cc frozen/leader_query.cc
          frozen/freeze_check.cc frozen/frozen_listing.cc queues/job_access.cc trash/moved_trash.cc
          queues/job_waiters.cc queues/jobs.cc queues/queue_status.cc queues/queue_steps.cc
          requests/peek_handlers.cc requests/transaction_handlers.cc
          transactions/coordination.cc transactions/expirer.cc transactions/lives.cc transactions/name_steps.cc
          transactions/request_check.cc transactions/transact.cc transactions/transaction_run.cc
          transactions/transactor.cc
          jobs/hidden_tree.cc jobs/inode_copier.cc jobs/job_target.cc jobs/tree_job_info.cc jobs/tree_job_rows.cc
          jobs/tree_job_runner.cc jobs/tree_job_steps.cc jobs/tree_source.cc requests/job_handlers.cc
          layers/file_layers.cc layers/layer_rows.cc layers/layer_steps.cc snapshots/diff.cc snapshots/row_history.cc
          snapshots/past_view.cc snapshots/snapshot_rows.cc snapshots/snapshot_steps.cc snapshots/tree_side.cc
          access/snapshot_rights.cc layers/clone_file.cc layers/cold_files.cc requests/clone_handlers.cc
          requests/snapshot_handlers.cc requests/token_handlers.cc requests/write_gate.cc sessions/lease_snapshots.cc
          snapshots/retention.cc snapshots/schedules.cc snapshots/snapshot_taker.cc snapshots/snapshots.cc
          jobs/directory_settings.cc jobs/entry_exchange.cc jobs/entry_moves.cc jobs/job_proposer.cc
          jobs/endangered_databases.cc jobs/kept_directories.cc jobs/restore_usage.cc
          jobs/replaced_tree.cc jobs/restore_in_place.cc jobs/surviving_links.cc trash/trash_shares.cc
          snapshots/inherited_snapshots.cc snapshots/snapshot_listing.cc snapshots/sync_wait.cc
          snapshots/task_loop.cc snapshots/writer_pauses.cc
          trash/deletion_gaps.cc trash/displacement.cc trash/recreated_directories.cc trash/trash_selection.cc
          trash/trash_entries.cc trash/trash_handlers.cc trash/queued_removals.cc trash/trash_keeper.cc trash/trash_purger.cc
          trash/lost_journals.cc trash/purge_threshold.cc trash/space_forecast.cc
          trash/trash_reader.cc trash/trash_rows.cc trash/trash_source.cc trash/trash_steps.cc
  DEPS cairn_namespace_operations cairn_raft cairn_rpc cairn_common cairn_proto leveldb::leveldb absl::flat_hash_map absl::flat_hash_set
       absl::synchronization)
# Cluster: membership, placement, administration.
cairn_library(cairn_metacluster
  SOURCES metaserver_config.cc session_ticker.cc ailing/probation.cc ailing/slow_disks.cc ailing/speed_comparison.cc
          ailing/wait_times.cc cluster/damaged_disks.cc cluster/disk_guard.cc cluster/fence_watch.cc
          cluster/group_activation.cc cluster/join_check.cc cluster/member_monitor.cc cluster/member_reports.cc
          cluster/membership.cc cluster/metadata_guard.cc cluster/move_monitor.cc cluster/release.cc
          cluster/server_registry.cc cluster/stamp_check.cc cluster/era_tally.cc cluster/era_watch.cc
          diagnosis/ailing_health.cc diagnosis/certificate_health.cc
          diagnosis/disk_status.cc diagnosis/fault_health.cc diagnosis/health.cc diagnosis/mount_health.cc
          diagnosis/setup_health.cc diagnosis/timeline.cc group/metaserver_address.cc group/metaserver_findings.cc
          group/metaserver_group.cc group/metaserver_versions.cc group/successor_watch.cc locks/lock_listing.cc
          locks/lock_release.cc map/chunkserver_disks.cc map/cluster_resources.cc map/cluster_shape.cc map/map_cache.cc
          map/map_pages.cc placement/disk_ranking.cc placement/explain_wait.cc placement/failure_domains.cc
          placement/move_plan.cc placement/plan_balance.cc placement/plan_groups.cc placement/plan_members.cc
          placement/plan_moves.cc placement/plan_shunning.cc placement/plan_slow_members.cc
          placement/rebalance_progress.cc placement/target_loads.cc reclaim/chunk_check.cc reclaim/chunk_inspector.cc
          reclaim/chunk_lookup.cc reclaim/chunk_remover.cc reclaim/compare_chunks.cc reclaim/files_in_range.cc
          reclaim/reap_scan.cc reclaim/reaper.cc reclaim/stored_listings.cc repair/repair_forecast.cc
          repair/repair_state.cc repair/repair_watch.cc search/data_risks.cc search/file_census.cc search/file_paths.cc
          search/file_search.cc search/tree_walk.cc search/where.cc service/admin_service.cc service/check_chunks.cc
          service/divergence_admin.cc
          service/cluster_birth.cc service/cluster_service.cc service/export_admin.cc service/layout_admin.cc
          service/leader_call.cc service/lock_admin.cc service/server_admin.cc service/service_gate.cc
          service/upgrade_admin.cc reclaim/chunk_need.cc books/books_admin.cc quotas/quota_admin.cc
          reclaim/fold_round.cc reclaim/freeze_queue.cc reclaim/layer_check.cc reclaim/layer_collector.cc
          reclaim/layer_folder.cc reclaim/removal_meter.cc reclaim/removal_plan.cc reclaim/removal_round.cc
          reclaim/fold_budget.cc retained/group_retirement.cc retained/layer_pruner.cc retained/layer_viewers.cc
          retained/paced_scan.cc retained/retained_space.cc retained/snapshot_space.cc retained/trash_census.cc
          search/layer_holders.cc
          quotas/room_census.cc diagnosis/schedule_health.cc trash/full_disks.cc group/space_handover.cc
  DEPS cairn_metadata cairn_health cairn_monitoring absl::strings)
target_compile_definitions(cairn_metacluster PRIVATE CAIRN_VERSION="${PROJECT_VERSION}")
# Saving and restoring the metadata.
cairn_library(cairn_metabackup
  SOURCES backup/backup_service.cc backup/disk_inventory.cc backup/restore_plan.cc backup/restore_scan.cc
          backup/backup_source.cc backup/directory_export.cc backup/restored_layer.cc
  DEPS cairn_metacluster)
# The view of the whole cluster. The page is built in from dashboard/dist, so that no build needs Node.js.
file(GLOB page_files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/dashboard/dist/*)
file(GLOB_RECURSE manual_pages CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/docs/*.md)
# Compiled separately, so that an edit of the manual recompiles nothing else.
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/assets.cc PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
add_custom_command(OUTPUT assets.cc
  COMMAND ${CMAKE_COMMAND} -Ddirectory=${CMAKE_SOURCE_DIR}/dashboard/dist -Doutput=assets.cc
          -Dmanual=${CMAKE_SOURCE_DIR}/docs -P ${CMAKE_SOURCE_DIR}/cmake/EmbedFiles.cmake
  DEPENDS ${page_files} ${manual_pages} ${CMAKE_SOURCE_DIR}/cmake/EmbedFiles.cmake
  VERBATIM)
cairn_library(cairn_metadashboard
  SOURCES dashboard/activity.cc dashboard/cluster_metrics.cc dashboard/dashboard.cc dashboard/group_health.cc
          dashboard/history.cc dashboard/overview_service.cc dashboard/redundancy.cc dashboard/tree_sums.cc
          ${CMAKE_CURRENT_BINARY_DIR}/assets.cc
  DEPS cairn_metacluster cairn_monitoring)
# Wiring: configuration, ports, threads.
cairn_library(cairn_metaserver_wiring
  SOURCES server.cc service_report.cc user_health.cc
  DEPS cairn_metabackup cairn_metadashboard cairn_metacluster cairn_grpc)
cairn_executable(cairn-metaserver
  SOURCES main.cc
  DEPS cairn_allocator cairn_metaserver_wiring cairn_server_command_line cairn_service_notifier)
