# The protocol as a value, without I/O.
cairn_library(cairn_raft_core
  SOURCES core/election.cc core/following.cc core/history.cc core/leader_snapshots.cc core/leading.cc core/membership.cc
          core/membership_change.cc core/message.cc core/output.cc core/raft_core.cc core/raft_log.cc
          core/reads.cc core/transfer.cc
  DEPS cairn_common)
# The log on disk.
cairn_library(cairn_raft_storage
  SOURCES storage/durable_file.cc storage/log_facts.cc storage/log_format.cc storage/log_outline.cc
          storage/log_recovery.cc storage/log_segment.cc storage/log_storage.cc storage/log_storage_open.cc
          storage/log_survey.cc storage/segment_scan.cc storage/snapshot_file.cc storage/snapshot_format.cc
          storage/snapshot_stream.cc
  DEPS cairn_raft_core cairn_common)
# One member: threads, messages, the state machine.
cairn_library(cairn_raft
  SOURCES frame_transport.cc raft_node.cc raft_node_apply.cc raft_node_disk.cc raft_node_open.cc raft_node_stop.cc raft_wire.cc
          snapshot_sender.cc
  DEPS cairn_raft_storage cairn_rpc cairn_proto)
