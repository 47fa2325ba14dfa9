# Targets of libFuzzer, one for each decoder of bytes from outside. They take clang: the presets `asan` and `fuzz`.
option(CAIRN_FUZZ "Build the targets of tests/fuzz" OFF)
if(NOT CAIRN_FUZZ)
  return()
endif()

# The decoders and what they need, compiled once more with coverage: the whole libraries would take ten times as long.
if(CAIRN_PRECOMPILED)
  cairn_precompiled_header(cairn_precompiled_fuzz)
  target_compile_options(cairn_precompiled_fuzz PRIVATE -fsanitize=fuzzer-no-link)
endif()
function(cairn_decoders name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS" ${ARGN})
  list(TRANSFORM ARG_SOURCES PREPEND ${CMAKE_SOURCE_DIR}/)
  cairn_library(${name} SOURCES ${ARG_SOURCES} DEPS ${ARG_DEPS})
  target_compile_options(${name} PRIVATE -fsanitize=fuzzer-no-link)
  if(CAIRN_PRECOMPILED)
    target_precompile_headers(${name} REUSE_FROM cairn_precompiled_fuzz)
  endif()
endfunction()
cairn_decoders(fuzz_common
  SOURCES common/file_presence.cc common/mount_id.cc
          common/boot_id.cc common/cancellation.cc common/clock.cc common/config.cc common/crc32c.cc common/data_directory.cc common/file.cc
          common/format.cc common/hash.cc common/leveldb_log.cc common/mount_table.cc common/posix_file.cc common/printable.cc
          common/range_crcs.cc common/retry.cc common/run_apart.cc
          common/status.cc common/system_clock.cc common/utab.cc tests/common/forgetful_files.cc
  DEPS absl::synchronization absl::flat_hash_map spdlog::spdlog tl::expected tomlplusplus::tomlplusplus PkgConfig::ISAL)
cairn_decoders(fuzz_raft
  SOURCES raft/core/membership.cc raft/storage/durable_file.cc raft/storage/log_facts.cc raft/storage/log_format.cc
          raft/storage/log_outline.cc raft/storage/segment_scan.cc raft/storage/snapshot_format.cc
          raft/storage/snapshot_stream.cc
  DEPS fuzz_common)
cairn_decoders(fuzz_rpc
  SOURCES rpc/address.cc rpc/chunk_token.cc rpc/frame.cc rpc/frame_reader.cc rpc/hello.cc rpc/payload.cc rpc/socket_bio.cc
          rpc/stream.cc rpc/tls.cc rpc/tls_stream.cc rpc/certificate.cc rpc/roles.cc rpc/tls_credentials.cc
          common/await.cc common/periodic_thread.cc common/thread.cc common/wait_limit.cc
  DEPS fuzz_common cairn_proto OpenSSL::SSL OpenSSL::Crypto)
cairn_decoders(fuzz_permissions SOURCES permissions/access.cc permissions/acl.cc permissions/xattr_rules.cc
               DEPS fuzz_common cairn_proto)
cairn_decoders(fuzz_raft_wire
  SOURCES raft/core/election.cc raft/core/following.cc raft/core/history.cc
          raft/core/leader_snapshots.cc raft/core/leading.cc raft/core/message.cc
          raft/core/membership_change.cc raft/core/output.cc raft/core/raft_core.cc raft/core/raft_log.cc raft/core/reads.cc
          raft/core/transfer.cc raft/raft_wire.cc
  DEPS fuzz_raft cairn_proto)
cairn_decoders(fuzz_chunkserver
  SOURCES chunkserver/replication/map/fence_list.cc chunkserver/replication/map/group_table.cc
          chunkserver/replication/core/group_row.cc chunkserver/replication/core/layer_access.cc
          chunkserver/replication/core/wire.cc
          chunkserver/service/request_checks.cc chunkserver/service/token_gate.cc chunkserver/store/chunk_format.cc
  DEPS fuzz_rpc)
cairn_decoders(fuzz_host_config SOURCES common/config_keys.cc rpc/host_config.cc DEPS fuzz_rpc)
cairn_decoders(fuzz_chunkserver_settings SOURCES chunkserver/chunkserver_config.cc DEPS fuzz_host_config)
cairn_decoders(fuzz_metaserver_settings SOURCES metaserver/metaserver_config.cc DEPS fuzz_host_config)
cairn_decoders(fuzz_local_reads
  SOURCES client/local_read/local_connection.cc client/local_read/local_grant.cc client/local_read/local_page_view.cc
          rpc/dial.cc rpc/packet.cc
  DEPS fuzz_rpc)
cairn_decoders(fuzz_backup_format SOURCES cli/backup/backup_format.cc DEPS fuzz_common cairn_proto)
cairn_decoders(fuzz_http SOURCES monitoring/http_message.cc DEPS fuzz_common absl::strings ${HTTP_PARSER_LIBRARY} PkgConfig::ZLIB)
cairn_decoders(fuzz_mount_settings SOURCES fuse_client/mount_options.cc DEPS fuzz_rpc)

add_executable(cairn_fuzz_seeds make_seeds.cc disk_seeds.cc message_seeds.cc text_seeds.cc)
cairn_setup_target(cairn_fuzz_seeds)
target_link_libraries(cairn_fuzz_seeds PRIVATE fuzz_backup_format fuzz_chunkserver fuzz_permissions fuzz_raft_wire leveldb::leveldb)
target_link_options(cairn_fuzz_seeds PRIVATE -fsanitize=fuzzer-no-link)
add_library(fuzz_target OBJECT target.cc)
cairn_setup_target(fuzz_target)
target_link_libraries(fuzz_target PUBLIC protobuf::libprotobuf spdlog::spdlog tl::expected)

add_custom_target(fuzzers DEPENDS cairn_fuzz_seeds)
set(seeds ${CMAKE_BINARY_DIR}/seeds)
add_test(NAME fuzz_seeds COMMAND cairn_fuzz_seeds ${seeds})
set_tests_properties(fuzz_seeds PROPERTIES LABELS fuzz FIXTURES_SETUP fuzz_seeds RESOURCE_LOCK seeds)

# A test of so many inputs, the same ones each time, which take a few seconds in all. An input that takes 2 s, or for
# which more than 48 MiB are allocated at once, is a finding: protobuf takes up to 50 MB for a string whose length is made
# up, never touches them, and gives them back.
function(cairn_fuzzer name runs)
  cairn_executable(fuzz_${name} SOURCES ${name}_fuzz.cc DEPS fuzz_target ${ARGN})
  target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  add_dependencies(fuzzers fuzz_${name})
  add_test(NAME fuzz_${name}
           COMMAND fuzz_${name} -seed=1 -runs=${runs} -timeout=2 -malloc_limit_mb=48 -rss_limit_mb=1024 ${seeds}/${name})
  set_tests_properties(fuzz_${name} PROPERTIES LABELS fuzz FIXTURES_REQUIRED fuzz_seeds RESOURCE_LOCK seeds TIMEOUT 300)
endfunction()
cairn_fuzzer(acl 50000 fuzz_permissions)
cairn_fuzzer(address 30000 fuzz_rpc)
cairn_fuzzer(backup 10000 fuzz_backup_format)
cairn_fuzzer(chunk_request 50000 fuzz_chunkserver)
cairn_fuzzer(chunk_rows 50000 fuzz_chunkserver)
cairn_fuzzer(config 15000 fuzz_chunkserver_settings fuzz_metaserver_settings)
cairn_fuzzer(frame 10000 fuzz_rpc)
cairn_fuzzer(heartbeat 30000 fuzz_chunkserver)
cairn_fuzzer(hello 30000 fuzz_rpc)
cairn_fuzzer(http_request 10000 fuzz_http)
cairn_fuzzer(identity 5000 fuzz_common)
cairn_fuzzer(leveldb_log 5000 fuzz_common)
cairn_fuzzer(local_answer 10000 fuzz_local_reads)
cairn_fuzzer(log_facts 20000 fuzz_raft)
cairn_fuzzer(log_segment 30000 fuzz_raft)
cairn_fuzzer(mount_options 10000 fuzz_mount_settings)
cairn_fuzzer(mount_table 10000 fuzz_common)
cairn_fuzzer(raft_core 10000 fuzz_raft_wire)
cairn_fuzzer(raft_message 50000 fuzz_raft_wire)
cairn_fuzzer(role_uri 20000 fuzz_rpc)
cairn_fuzzer(snapshot 30000 fuzz_raft)
cairn_fuzzer(token 30000 fuzz_chunkserver)
