# Targets of libFuzzer, one for each decoder of bytes from outside. They take clang: the presets `asan` and `fuzz`.
option(CAIRN_FUZZ "Build the targets of tests/fuzz" OFF)
if(NOT CAIRN_FUZZ)
  return()
endif()

# All targets share one program, because each further file to compile or to link costs seconds.
if(CAIRN_PRECOMPILED)
  cairn_precompiled_header(cairn_precompiled_fuzz)
  target_compile_options(cairn_precompiled_fuzz PRIVATE -fsanitize=fuzzer-no-link)
endif()
function(cairn_with_coverage name)
  cairn_setup_target(${name})
  target_compile_options(${name} PRIVATE -fsanitize=fuzzer-no-link)
  # fake_fuse_bridge.cc replaces libfuse.
  target_include_directories(${name} SYSTEM PRIVATE ${FUSE3_INCLUDE_DIRS})
  target_link_libraries(${name} PRIVATE
    cairn_proto absl::flat_hash_map absl::strings absl::synchronization leveldb::leveldb nlohmann_json::nlohmann_json
    OpenSSL::SSL PkgConfig::ISAL PkgConfig::ZLIB spdlog::spdlog tomlplusplus::tomlplusplus ${HTTP_PARSER_LIBRARY})
  if(CAIRN_PRECOMPILED)
    target_precompile_headers(${name} REUSE_FROM cairn_precompiled_fuzz)
  endif()
endfunction()
add_executable(cairn_fuzz target.cc disk_seeds.cc fake_fuse_bridge.cc ioctl_seeds.cc message_seeds.cc text_seeds.cc)
cairn_with_coverage(cairn_fuzz)
target_link_options(cairn_fuzz PRIVATE -fsanitize=fuzzer)
add_custom_target(fuzzers DEPENDS cairn_fuzz)

# The decoders and what they need, compiled once more with coverage: the whole libraries would take ten times as long.
function(cairn_decoders name)
  list(TRANSFORM ARGN PREPEND ${CMAKE_SOURCE_DIR}/ OUTPUT_VARIABLE sources)
  add_library(${name} OBJECT ${sources})
  cairn_with_coverage(${name})
  target_link_libraries(cairn_fuzz PRIVATE ${name})
endfunction()
cairn_decoders(base_decoders
  common/await.cc common/boot_id.cc common/cancellation.cc common/clock.cc common/config.cc common/config_keys.cc
  common/crc32c.cc common/data_directory.cc common/file.cc common/file_presence.cc common/format.cc common/hash.cc
  common/leveldb_log.cc common/mount_id.cc common/mount_table.cc common/periodic_thread.cc common/posix_file.cc
  common/printable.cc common/range_crcs.cc common/retry.cc common/run_apart.cc common/status.cc common/system_clock.cc
  common/thread.cc common/utab.cc common/wait_limit.cc rpc/address.cc rpc/certificate.cc rpc/chunk_token.cc rpc/dial.cc
  rpc/frame.cc rpc/frame_reader.cc rpc/hello.cc rpc/host_config.cc rpc/packet.cc rpc/payload.cc rpc/roles.cc
  rpc/socket_bio.cc rpc/stream.cc rpc/tls.cc rpc/tls_credentials.cc rpc/tls_stream.cc tests/common/forgetful_files.cc)
cairn_decoders(server_decoders
  chunkserver/chunkserver_config.cc chunkserver/replication/core/group_row.cc
  chunkserver/replication/core/append_record.cc chunkserver/replication/core/chunk_manifest.cc
  chunkserver/replication/core/layer_access.cc chunkserver/replication/core/wire.cc
  chunkserver/replication/map/fence_list.cc chunkserver/replication/map/group_table.cc
  chunkserver/service/request_checks.cc chunkserver/service/token_gate.cc chunkserver/store/chunk_format.cc
  monitoring/http_message.cc permissions/access.cc permissions/acl.cc permissions/xattr_rules.cc raft/core/election.cc
  raft/core/following.cc raft/core/history.cc raft/core/leader_snapshots.cc raft/core/leading.cc raft/core/membership.cc
  raft/core/membership_change.cc raft/core/message.cc raft/core/output.cc raft/core/raft_core.cc raft/core/raft_log.cc
  raft/core/reads.cc raft/core/transfer.cc raft/raft_wire.cc raft/storage/durable_file.cc raft/storage/log_facts.cc
  raft/storage/log_format.cc raft/storage/log_outline.cc raft/storage/segment_scan.cc raft/storage/snapshot_format.cc
  raft/storage/snapshot_stream.cc)
cairn_decoders(user_decoders
  cli/copy/progress.cc cli/mirror/target_state.cc
  cli/backup/backup_format.cc cli/coordination/transaction_text.cc common/units.cc client/inode_pins.cc
  client/local_read/local_connection.cc client/local_read/local_grant.cc client/local_read/local_page_view.cc
  client/metadata/call_requests.cc client/metadata/conversions.cc
  fuse_client/call_operations.cc fuse_client/deletion_tracker.cc fuse_client/descriptor_calls.cc
  fuse_client/ioctl_operations.cc fuse_client/mount_options.cc fuse_client/write_scopes.cc
  fuse_client/earlier_outputs.cc fuse_client/process_lineages.cc fuse_client/write_scopes_reads.cc
  rpc/record_store.cc fuse_client/interrupted_requests.cc fuse_client/request_slots.cc
  fuse_client/write_scopes_handover.cc metaserver/metaserver_config.cc
  metaserver/machine/transactions/request_check.cc namespace/names.cc)

# A test of so many inputs, the same ones each time, which take a few seconds in all. An input that takes 2 s, or for
# which more than 48 MiB are allocated at once, is a finding: protobuf takes up to 50 MB for a string whose length is made
# up, never touches them, and gives them back.
function(cairn_fuzzer name runs)
  target_sources(cairn_fuzz PRIVATE ${name}_fuzz.cc)
  set(seeds ${CMAKE_BINARY_DIR}/seeds)
  add_test(NAME fuzz_${name}
           COMMAND cairn_fuzz --target=${name} --seeds=${seeds}
                   -seed=1 -runs=${runs} -timeout=2 -malloc_limit_mb=48 -rss_limit_mb=1024 ${seeds}/${name})
  set_tests_properties(fuzz_${name} PROPERTIES LABELS fuzz PROCESSORS 4 TIMEOUT 300)
endfunction()
cairn_fuzzer(acl 50000)
cairn_fuzzer(address 30000)
cairn_fuzzer(backup 10000)
cairn_fuzzer(chunk_manifest 30000)
cairn_fuzzer(chunk_request 50000)
cairn_fuzzer(chunk_rows 50000)
cairn_fuzzer(config 5000)
cairn_fuzzer(copy_state 5000)
cairn_fuzzer(crash_state 10000)
cairn_fuzzer(duration 20000)
cairn_fuzzer(frame 10000)
cairn_fuzzer(heartbeat 30000)
cairn_fuzzer(hello 30000)
cairn_fuzzer(http_request 10000)
cairn_fuzzer(identity 5000)
cairn_fuzzer(leveldb_log 5000)
cairn_fuzzer(local_answer 10000)
cairn_fuzzer(log_facts 20000)
cairn_fuzzer(log_segment 30000)
cairn_fuzzer(mount_ioctl 10000)
cairn_fuzzer(mount_options 10000)
cairn_fuzzer(mount_table 10000)
cairn_fuzzer(point_in_time 10000)
cairn_fuzzer(raft_core 10000)
cairn_fuzzer(raft_message 50000)
cairn_fuzzer(role_uri 20000)
cairn_fuzzer(size 20000)
cairn_fuzzer(snapshot 30000)
cairn_fuzzer(token 30000)
cairn_fuzzer(txn_json 5000)
