cairn_test(cairn_backup_test
  SOURCES backup_service_test.cc restore_plan_test.cc ../cluster/fake_state.cc ../diagnosis/setup_health_test.cc
          ../diagnosis/timeline_test.cc ../cluster/join_check_test.cc
          directory_export_test.cc ../group/successor_watch_test.cc ../group/space_handover_test.cc
  DEPS cairn_metabackup)
