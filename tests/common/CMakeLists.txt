cairn_test(cairn_common_test
  SOURCES await_test.cc boot_id_test.cc clock_test.cc config_test.cc crc32c_test.cc data_directory_test.cc
          shifted_clocks.cc units_test.cc
          disk_room_test.cc durable_env_test.cc failing_disk_database_test.cc durable_leveldb_test.cc
          exit_code_test.cc fault_plan_test.cc faulty_file_test.cc file_env_test.cc file_test.cc forgetful_files.cc
          sha256_test.cc calendar_test.cc shown_inode_test.cc
          hash_test.cc leveldb_log_test.cc logging_test.cc mount_table_test.cc mutex_checks_test.cc posix_file_test.cc
          printable_test.cc rising_clock_test.cc run_apart_test.cc status_test.cc thread_test.cc utab_test.cc
          ../support/test_main_test.cc range_crcs_test.cc proc_file_test.cc config_keys_test.cc format_test.cc
          periodic_thread_test.cc thread_pool_test.cc service_notifier_test.cc
          server_command_line_test.cc file_damage.cc leveldb_recovery_test.cc synced_mark_file_test.cc
          mount_id_test.cc ballast_files_test.cc disk_verdict_test.cc free_descriptors_test.cc shortage_watch_test.cc
          syslog_sink_test.cc retry_test.cc cancellation_test.cc code_geometry_test.cc
  DEPS cairn_common cairn_server_command_line cairn_service_notifier)
cairn_test(cairn_file_presence_test
  SOURCES file_presence_test.cc forgetful_files.cc short_disk.cc shortage_episode.cc
  DEPS cairn_common)
target_compile_definitions(cairn_common_test PRIVATE CAIRN_DURATIONS="${CMAKE_CURRENT_SOURCE_DIR}/durations.txt")
