cairn_test(cairn_operations_test
  SOURCES activate_groups_test.cc apply_test.cc break_lock_test.cc cancel_lock_test.cc lock_test.cc lock_cycle_test.cc
          lock_queue_test.cc locked_file_test.cc close_session_test.cc create_groups_test.cc
          found_cluster_test.cc group_checks_test.cc join_server_test.cc name_metaserver_test.cc namespace.cc
          note_repair_test.cc open_session_test.cc remove_server_test.cc replies_test.cc reserve_inodes_test.cc
          rotate_token_key_test.cc set_layout_test.cc set_pool_test.cc set_server_test.cc set_settings_test.cc
          start_scrub_test.cc update_groups_test.cc raise_cluster_version_test.cc remove_export_test.cc
          required_version_test.cc set_export_test.cc
  DEPS cairn_metadata)
