cairn_test(cli_test
  SOURCES app_test.cc certificates_test.cc cluster_birth_test.cc cluster_init_test.cc
          cluster_lookup_test.cc dev_cluster_test.cc dev_metaservers_test.cc disk_verbs_test.cc events_test.cc
          fake_group.cc fsck_test.cc group_view_test.cc layout_verbs_test.cc lock_verbs_test.cc meta_verbs_test.cc
          df_test.cc metaserver_health_test.cc usage_test.cc
          snapshot_format_test.cc
          tls_verbs_test.cc
          mount_texts_test.cc output_test.cc process_test.cc progress_line_test.cc
          quantities_test.cc repair_text_test.cc repair_verbs_test.cc scrub_verbs_test.cc server_drain_test.cc
          server_verbs_test.cc session_verbs_test.cc shape_test.cc status_watch_test.cc survey_test.cc umount_helper_test.cc
          config_verbs_test.cc progress_report_test.cc verb_progress_test.cc
  DEPS cairn_cli)
target_link_libraries(cli_test PRIVATE OpenSSL::SSL)
