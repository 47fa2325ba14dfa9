# The operations are tested as commands, through the metaserver's ApplyCommand.
cairn_test(cairn_namespace_test
  SOURCES names_test.cc open_flags_test.cc
          operations/access_time_test.cc operations/commit_write_test.cc operations/create_test.cc
          operations/drop_link_test.cc operations/end_extend_test.cc operations/extend_test.cc
          operations/extenders_busy_test.cc operations/extenders_test.cc operations/file_cuts_test.cc
          operations/finish_trim_test.cc operations/inline_data_test.cc operations/link_test.cc
          operations/make_directory_test.cc operations/make_node_test.cc operations/make_symlink_test.cc
          operations/new_entry_test.cc operations/open_truncate_test.cc operations/parents_test.cc
          operations/release_orphan_test.cc operations/remove_directory_test.cc operations/remove_orphan_test.cc
          operations/rename_test.cc operations/set_attributes_test.cc operations/set_xattr_test.cc
          operations/sparse_chunks_test.cc operations/unlink_test.cc operations/unnamed_test.cc
          operations/lock_ranges_test.cc
          operations/xattrs_test.cc rows/overlay_test.cc rows/rows_test.cc rows/schema_test.cc rows/state_hash_test.cc
          operations/commands_test.cc rows/change_set_test.cc rows/ancestor_walk_test.cc
          rows/transaction_test.cc run_set_test.cc runs_test.cc times_test.cc ../metaserver/machine/apply/namespace.cc
  DEPS cairn_meta_api)
