cairn_library(cairn_fuse_client
  SOURCES attribute_operations.cc background.cc call_watch.cc directory_operations.cc directory_stream.cc
          end_signals.cc file_operations.cc fuse_bridge.cc ioctl_operations.cc kernel_link.cc killed_caller.cc lock_operations.cc
          mount_options.cc mount_point.cc mount_session.cc name_operations.cc namespace_move.cc
          range_operations.cc statx.cc subdirectory.cc xattr_operations.cc
          export_options.cc mount_defaults.cc kernel_names.cc thread_activity.cc request_meter.cc
          deletion_tracker.cc lock_fence.cc page_writes.cc process_table.cc command_caller.cc write_scopes.cc
          earlier_outputs.cc process_lineages.cc diagnosis_operations.cc request_sample.cc write_scopes_reads.cc
          mount_end.cc signal_watch.cc call_operations.cc descriptor_calls.cc directory_nodes.cc path_retries.cc
          isolated_notifier.cc name_expirer.cc name_timeouts.cc
          listing_grants.cc crashed_mount.cc interrupted_requests.cc keeper.cc request_slots.cc stale_size.cc
          kernel_gate.cc mount_upgrade.cc saved_mount.cc successor.cc write_scopes_handover.cc
          created_inodes.cc inode_generations.cc
  DEPS cairn_client cairn_monitoring cairn_rpc cairn_common cairn_proto PkgConfig::FUSE3)
target_compile_definitions(cairn_fuse_client PRIVATE CAIRN_VERSION="${PROJECT_VERSION}")
cairn_executable(cairn-fuse SOURCES main.cc DEPS cairn_allocator cairn_fuse_client CLI11::CLI11)
target_compile_definitions(cairn-fuse PRIVATE CAIRN_VERSION="${PROJECT_VERSION}")
cairn_cold_target(cairn-fuse -O1)
