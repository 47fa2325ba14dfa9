cairn_library(cairn_common
  SOURCES await.cc boot_id.cc clock.cc config.cc crc32c.cc data_directory.cc exit_code.cc fault_plan.cc file.cc
          faulty_file.cc hash.cc leveldb_log.cc logging.cc mount_table.cc mutex_checks.cc posix_file.cc printable.cc
          rising_clock.cc run_apart.cc status.cc wait_limit.cc system_clock.cc thread.cc utab.cc durable_env.cc
          durable_leveldb.cc file_env.cc range_crcs.cc config_keys.cc format.cc periodic_thread.cc thread_pool.cc
          file_presence.cc free_descriptors.cc leveldb_recovery.cc synced_mark_file.cc
          mount_id.cc ballast_files.cc disk_verdict.cc self_restart.cc shortage_watch.cc
          syslog_sink.cc retry.cc cancellation.cc sha256.cc calendar.cc units.cc
  DEPS absl::synchronization absl::flat_hash_map absl::strings absl::time spdlog::spdlog leveldb::leveldb
       tomlplusplus::tomlplusplus PkgConfig::ISAL OpenSSL::Crypto Threads::Threads)
# A simulator links its own time, waits and threads in place of these: each has to be an object of its own.
set_source_files_properties(await.cc system_clock.cc thread.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# Only the servers' programs link libsystemd.
cairn_library(cairn_service_notifier SOURCES service_notifier.cc DEPS cairn_common PkgConfig::SYSTEMD)
cairn_library(cairn_server_command_line SOURCES server_command_line.cc DEPS cairn_common CLI11::CLI11)
target_compile_definitions(cairn_server_command_line PRIVATE CAIRN_VERSION="${PROJECT_VERSION}")
cairn_cold_target(cairn_server_command_line -O1)
