cairn_library(cairn_cli
  SOURCES
    command_tree.cc completion.cc examples.cc help.cc manual.cc usage.cc verb.cc version.cc
    app/app.cc app/debug_bundle.cc
    backup/backup_file.cc backup/backup_restore.cc
    backup/backup_save.cc backup/exported_directory.cc backup/meta_rebuild.cc
    chunkservers/chunkserver_view.cc chunkservers/chunkservers.cc chunkservers/disk_drain.cc
    chunkservers/disk_ls.cc chunkservers/disk_remove.cc chunkservers/disk_table.cc
    chunkservers/disk_target.cc chunkservers/disk_undrain.cc chunkservers/drain.cc
    chunkservers/disk_set.cc connection/class_options.cc files/pool_progress.cc
    chunkservers/remove_disks.cc chunkservers/server_drain.cc chunkservers/server_ls.cc
    chunkservers/server_maintenance.cc chunkservers/server_remove.cc chunkservers/server_show.cc
    chunkservers/server_undrain.cc chunkservers/disk_readmit.cc chunkservers/readmit.cc
    chunkservers/removal_loss.cc files/copies.cc files/risk_text.cc files/search_pages.cc
    monitoring/health_files.cc diagnosis/health_through_mount.cc
    connection/admin_client.cc connection/cluster_lookup.cc connection/server_processes.cc
    connection/fleet.cc connection/survey.cc connection/server_argument.cc
    coordination/contents.cc coordination/freeze.cc coordination/get_put.cc
    coordination/guarded_command.cc coordination/lock_run.cc coordination/queue_verbs.cc
    coordination/job_failure.cc coordination/lock_file.cc coordination/output_tail.cc
    coordination/leftovers.cc coordination/process_table.cc coordination/worker_backoff.cc
    coordination/process_tree.cc coordination/worker_pool.cc files/frozen_trees.cc jobs/postgres_parts.cc
    coordination/queue_work.cc coordination/register.cc coordination/transaction_caller.cc
    coordination/transaction_paths.cc coordination/transaction_text.cc coordination/txn.cc
    copy/attributes.cc copy/checkpoints.cc copy/copy_report.cc copy/copy_run.cc copy/copy_verb.cc
    copy/file_copier.cc copy/file_data.cc copy/file_transfer.cc copy/hard_links.cc copy/node.cc
    copy/progress.cc copy/tree_copier.cc copy/tuning_options.cc copy/walk.cc copy/work_stack.cc
    copy/mirror_marks.cc copy/source_directories.cc
    mirror/admission.cc mirror/apply_changes.cc mirror/backup_command.cc mirror/cairn_directory.cc
    mirror/change_plan.cc mirror/child_command.cc mirror/copy_pass.cc mirror/mirror_settings.cc
    mirror/mirror_target.cc mirror/mirror_verbs.cc mirror/promote.cc mirror/target_changes.cc
    mirror/target_state.cc mirror/verify.cc mirror/foreign_files.cc mirror/staging.cc mirror/incomplete_files.cc
    dev/clients.cc dev/dev_add.cc dev/dev_cluster.cc dev/dev_down.cc dev/dev_fault.cc
    dev/dev_signal.cc dev/dev_start.cc dev/dev_up.cc dev/free_ports.cc dev/metaservers.cc
    dev/process.cc dev/server_files.cc dev/servers.cc dev/shape.cc dev/spawn.cc
    files/df.cc files/du.cc files/layout_set.cc files/layout_show.cc files/local_file.cc
    files/layout_apply.cc files/layout_plan.cc files/layout_status.cc files/layout_text.cc
    files/layout_walk.cc
    files/pool_ls.cc files/pool_set.cc files/subdirectories.cc files/where.cc
    files/change_command.cc files/resolved_path.cc files/shell_scanner.cc
    files/cursor_file.cc files/feed.cc files/kept_sums.cc files/mount_caller.cc
    files/watch_changes.cc files/owner_names.cc
    jobs/clone.cc jobs/job_text.cc jobs/job_verbs.cc jobs/job_wait.cc jobs/restore_from_snapshot.cc
    snapshots/retention.cc snapshots/schedule.cc snapshots/snapshot_verbs.cc
    jobs/directory_copy.cc jobs/restored_journals.cc jobs/working_directories.cc
    files/pool_rm.cc snapshots/covering_snapshots.cc snapshots/snapshot_ls.cc snapshots/snapshot_versions.cc
    quotas/quota_limits.cc quotas/quota_text.cc quotas/quota_verbs.cc
    trash/deletions.cc trash/database_job.cc trash/database_servers.cc trash/journal_pairs.cc
    trash/trash_pages.cc trash/trash_restore.cc trash/trash_text.cc
    trash/trash_verbs.cc trash/undo_choice.cc trash/undo_since.cc
    trash/undo_plan.cc trash/undo_run.cc trash/removed_parents.cc trash/undo_scope.cc
    metaservers/group_view.cc metaservers/meta_add.cc metaservers/meta_hash.cc
    metaservers/meta_ls.cc metaservers/meta_remove.cc metaservers/meta_transfer_leader.cc
    monitoring/bench.cc
    monitoring/events.cc monitoring/fsck.cc monitoring/fsck_ranges.cc monitoring/health.cc monitoring/log_level.cc
    monitoring/status.cc monitoring/top.cc
    mounts/export_verbs.cc mounts/lock_break.cc mounts/lock_ls.cc mounts/lock_target.cc
    mounts/mount.cc mounts/mount_upgrade.cc mounts/mount_places.cc mounts/mount_texts.cc mounts/session_evict.cc
    mounts/resume.cc mounts/session_ls.cc mounts/umount.cc mounts/umount_helper.cc
    files/mount_sync.cc mounts/sync.cc
    output/interruption.cc output/output.cc output/progress_line.cc output/progress_report.cc
    output/quantities.cc output/watch.cc
    repair/repair_grace.cc
    repair/repair_ls.cc repair/repair_now.cc repair/repair_text.cc repair/repair_throttle.cc
    repair/diverged_chunks.cc repair/scrub_diverged.cc repair/scrub_inspect.cc repair/scrub_resolve.cc
    repair/scrub_set.cc repair/scrub_start.cc repair/scrub_status.cc repair/scrub_text.cc
    setup/cluster_birth.cc setup/cluster_init.cc setup/config_mistakes.cc setup/config_texts.cc
    setup/config_verbs.cc setup/upgrade_state.cc setup/upgrade_verbs.cc
    tls/certificates.cc tls/tls_init_ca.cc tls/tls_issue.cc tls/tls_renew.cc tls/tls_status.cc
    tls/tls_verbs.cc
    diagnosis/doctor.cc diagnosis/findings.cc diagnosis/host_checks.cc diagnosis/mount_report.cc
    diagnosis/report_text.cc diagnosis/stats.cc mounts/umount_blockers.cc
  DEPS cairn_grpc cairn_health cairn_rpc cairn_common cairn_proto absl::int128 absl::strings CLI11::CLI11 OpenSSL::Crypto
       nlohmann_json::nlohmann_json)
target_compile_definitions(cairn_cli PRIVATE CAIRN_VERSION="${PROJECT_VERSION}")
# The verbs wait for servers and for people, and optimising them would take a quarter of the whole build. Only the
# sources that handle bulk data are optimised.
cairn_cold_target(cairn_cli -O0)
add_library(cairn_cli_bulk OBJECT backup/backup_format.cc files/change_text.cc monitoring/bench_workloads.cc)
cairn_setup_target(cairn_cli_bulk)
target_link_libraries(cairn_cli_bulk PRIVATE cairn_rpc nlohmann_json::nlohmann_json)
target_link_libraries(cairn_cli PRIVATE cairn_cli_bulk)
cairn_executable(cairn SOURCES app/main.cc DEPS cairn_cli)
