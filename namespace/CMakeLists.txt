cairn_library(cairn_namespace
  SOURCES names.cc run_set.cc runs.cc times.cc
  DEPS cairn_permissions cairn_common cairn_proto)
cairn_library(cairn_namespace_operations
  SOURCES operations/access_time.cc operations/commit_write.cc operations/create.cc operations/drop_link.cc
          operations/end_extend.cc operations/extend.cc operations/extenders.cc operations/file_cuts.cc
          operations/finish_trim.cc operations/inline_data.cc operations/link.cc operations/make_directory.cc
          operations/make_node.cc operations/make_symlink.cc operations/new_entry.cc operations/open_truncate.cc
          operations/parents.cc operations/release_orphan.cc operations/remove_directory.cc
          operations/remove_orphan.cc operations/rename.cc operations/set_attributes.cc operations/set_xattr.cc
          operations/sparse_chunks.cc operations/unlink.cc operations/unnamed.cc operations/xattrs.cc rows/overlay.cc
          rows/rows.cc rows/schema.cc rows/state_hash.cc rows/transaction.cc operations/delegable.cc
          operations/queries.cc operations/lock_ranges.cc
  DEPS cairn_namespace)
