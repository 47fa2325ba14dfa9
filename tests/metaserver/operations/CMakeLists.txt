cairn_test(cairn_operations_test
  SOURCES access_time_test.cc activate_groups_test.cc apply_test.cc break_lock_test.cc cancel_lock_test.cc
          close_session_test.cc commit_write_test.cc create_groups_test.cc
          create_test.cc drop_link_test.cc end_extend_test.cc extend_test.cc extenders_test.cc file_cuts_test.cc
          finish_trim_test.cc found_cluster_test.cc group_checks_test.cc join_server_test.cc link_test.cc lock_test.cc
          lock_cycle_test.cc lock_queue_test.cc lock_ranges_test.cc locked_file_test.cc
          make_directory_test.cc make_node_test.cc make_symlink_test.cc name_metaserver_test.cc names_test.cc
          namespace.cc new_entry_test.cc note_repair_test.cc open_session_test.cc open_truncate_test.cc parents_test.cc
          release_orphan_test.cc remove_directory_test.cc remove_orphan_test.cc remove_server_test.cc
          rename_test.cc replies_test.cc reserve_inodes_test.cc rotate_token_key_test.cc runs_test.cc
          set_attributes_test.cc set_layout_test.cc set_pool_test.cc set_server_test.cc set_settings_test.cc
          set_xattr_test.cc sparse_chunks_test.cc start_scrub_test.cc times_test.cc unlink_test.cc
          unnamed_test.cc update_groups_test.cc xattrs_test.cc inline_data_test.cc extenders_busy_test.cc
          raise_cluster_version_test.cc remove_export_test.cc required_version_test.cc set_export_test.cc
  DEPS cairn_metadata)
