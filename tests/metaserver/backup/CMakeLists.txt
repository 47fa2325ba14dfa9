cairn_test(cairn_backup_test
  SOURCES backup_service_test.cc restore_plan_test.cc ../cluster/fake_state.cc ../cluster/setup_health_test.cc
          ../cluster/timeline_test.cc ../cluster/join_check_test.cc
          directory_export_test.cc ../cluster/successor_watch_test.cc
  DEPS cairn_metabackup)
