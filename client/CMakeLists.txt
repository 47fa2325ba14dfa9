cairn_library(cairn_client
  SOURCES access_times.cc attribute_changes.cc attributes.cc chunk_client.cc chunk_write.cc cluster_map.cc commit.cc
          connect_troubles.cc data_map.cc extend.cc extension.cc file_operations.cc file_ranges.cc file_tokens.cc
          flush.cc held_locks.cc inode_state.cc inode_table.cc kernel_view.cc lease_book.cc leased.cc listener.cc
          local_door.cc local_grant.cc local_page_view.cc local_reads.cc locks.cc metadata_client.cc
          metaserver_link.cc mounted_file_system.cc namespace_operations.cc open_file.cc open_registry.cc
          range_frames.cc range_operations.cc read_cache.cc reader.cc recalls.cc request_numbers.cc session.cc
          stored_bytes.cc token_renewal.cc unnamed_files.cc unsynced_chunks.cc write_behind.cc write_buffer.cc
          xattr_operations.cc small_files.cc small_writes.cc
  DEPS cairn_namespace cairn_rpc cairn_common cairn_proto absl::flat_hash_map absl::synchronization)
