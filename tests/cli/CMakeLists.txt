cairn_test(cli_test
  SOURCES
    app/app_test.cc examples_test.cc fake_group.cc usage_test.cc
    backup/backup_format_test.cc
    chunkservers/disk_verbs_test.cc chunkservers/server_drain_test.cc
    chunkservers/readmit_test.cc chunkservers/server_verbs_test.cc
    connection/cluster_lookup_test.cc connection/survey_test.cc
    coordination/transaction_paths_test.cc coordination/transaction_text_test.cc
    copy/byte_ranges_test.cc copy/progress_test.cc mirror/change_plan_test.cc
    mirror/pass_schedule_test.cc
    dev/dev_cluster_test.cc dev/dev_metaservers_test.cc dev/process_test.cc dev/shape_test.cc
    files/change_command_test.cc files/shell_scanner_test.cc
    files/cursor_file_test.cc files/df_test.cc files/layout_verbs_test.cc files/risk_text_test.cc
    files/layout_apply_test.cc files/layout_plan_test.cc files/layout_status_test.cc
    files/layout_text_test.cc files/layout_walk_test.cc files/mount_caller_test.cc
    metaservers/group_view_test.cc metaservers/meta_verbs_test.cc
    metaservers/metaserver_health_test.cc
    monitoring/events_test.cc monitoring/fsck_test.cc monitoring/status_watch_test.cc
    mounts/lock_verbs_test.cc mounts/mount_texts_test.cc mounts/session_verbs_test.cc
    mounts/umount_helper_test.cc
    output/output_test.cc output/progress_line_test.cc output/progress_report_test.cc
    output/quantities_test.cc output/verb_progress_test.cc
    quotas/quota_limits_test.cc snapshots/retention_test.cc
    repair/repair_text_test.cc repair/repair_verbs_test.cc repair/scrub_verbs_test.cc
    setup/cluster_birth_test.cc setup/cluster_init_test.cc setup/config_verbs_test.cc
    tls/certificates_test.cc tls/tls_verbs_test.cc
    trash/undo_plan_test.cc trash/trash_text_test.cc diagnosis/findings_test.cc
  DEPS cairn_cli)
target_link_libraries(cli_test PRIVATE OpenSSL::SSL)
