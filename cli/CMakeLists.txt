cairn_library(cairn_cli
  SOURCES admin_client.cc app.cc certificates.cc chunkservers.cc cluster_birth.cc cluster_init.cc
          cluster_lookup.cc dev_add.cc dev_down.cc dev_fault.cc dev_signal.cc dev_start.cc dev_up.cc
          disk_ls.cc events.cc fsck.cc group_view.cc health.cc interruption.cc layout_set.cc
          layout_show.cc local_file.cc lock_break.cc lock_ls.cc lock_target.cc meta_add.cc meta_hash.cc
          meta_ls.cc meta_remove.cc meta_transfer_leader.cc metaserver_health.cc mount.cc mount_places.cc
          mount_texts.cc output.cc pool_set.cc
          progress_line.cc quantities.cc repair_ls.cc repair_now.cc repair_text.cc
          repair_throttle.cc scrub_set.cc scrub_start.cc scrub_status.cc scrub_text.cc
          server_drain.cc server_ls.cc server_maintenance.cc server_remove.cc server_show.cc
          server_undrain.cc session_evict.cc session_ls.cc status.cc survey.cc umount.cc umount_helper.cc version.cc where.cc
          command_tree.cc completion.cc df.cc manual.cc pool_ls.cc usage.cc
          snapshot_file.cc snapshot_format.cc snapshot_restore.cc snapshot_save.cc
          tls_init_ca.cc tls_issue.cc tls_renew.cc tls_status.cc tls_verbs.cc
          dev/clients.cc dev/dev_cluster.cc dev/free_ports.cc dev/metaservers.cc dev/process.cc
          dev/server_files.cc dev/servers.cc dev/shape.cc dev/spawn.cc
          export_verbs.cc upgrade_state.cc upgrade_verbs.cc
          chunkserver_view.cc disk_drain.cc disk_remove.cc disk_table.cc disk_target.cc
          disk_undrain.cc drain.cc remove_disks.cc
          config_texts.cc config_verbs.cc
          bench.cc bench_workloads.cc debug_bundle.cc du.cc log_level.cc progress_report.cc server_processes.cc top.cc
          watch.cc
  DEPS cairn_grpc cairn_rpc cairn_common cairn_proto absl::strings CLI11::CLI11 OpenSSL::Crypto)
target_compile_definitions(cairn_cli PRIVATE CAIRN_VERSION="${PROJECT_VERSION}")
cairn_executable(cairn SOURCES main.cc DEPS cairn_cli)
