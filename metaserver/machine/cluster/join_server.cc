#include <google/protobuf/util/message_differencer.h>

#include <algorithm>
#include <optional>

#include "common/cluster_version.h"
#include "metaserver/machine/cluster/operations.h"
#include "metaserver/machine/rows/add_event.h"
#include "metaserver/placement/chunkserver_of.h"

namespace cairn {

namespace {

constexpr size_t kMaxTextBytes = 255;
constexpr size_t kMaxDiskPathBytes = 4096;

Status CheckRequest(const v1::JoinServerCommand& join) {
  if (join.disk_uuid().empty()) {
    return Status(ErrorCode::kInvalidArgument, "the disk UUID is missing");
  }
  for (const std::string* text : {&join.disk_uuid(), &join.host(), &join.boot_id(), &join.rack(),
                                  &join.frames().host(), &join.frames().boot_id(),
                                  &join.damage()}) {
    if (text->size() > kMaxTextBytes) {
      return Status(ErrorCode::kTooLarge, "a text field of the join request is too long");
    }
  }
  if (join.frames().unix_path().size() > kMaxDiskPathBytes) {
    return Status(ErrorCode::kTooLarge, "the server's socket path is too long");
  }
  return OkStatus();
}

v1::ServerRecord RecordOf(const v1::JoinServerCommand& join) {
  v1::ServerRecord server;
  server.set_disk_uuid(join.disk_uuid());
  *server.mutable_frames() = join.frames();
  server.set_host(join.host());
  server.set_boot_id(join.boot_id());
  server.set_incarnation(join.incarnation());
  server.set_rack(join.rack());
  if (join.has_place()) *server.mutable_place() = join.place();
  return server;
}

// A process keeps its number while its first disk is away, for nobody but that disk knows it: the
// disk that joins first in its stead listens where that one did.
bool StandsInFor(const v1::ServerRecord& server, const v1::ServerRecord& first) {
  const v1::Endpoint& here = server.frames();
  const v1::Endpoint& there = first.frames();
  return here.host() == there.host() && here.port() == there.port() &&
         here.unix_path() == there.unix_path();
}

// The process the server is a disk of. `before`: its row as it was; nullptr for a new one.
Result<uint32_t> ChooseChunkserver(const v1::JoinServerCommand& join,
                                   const v1::ServerRecord& server, const v1::ServerRecord* before,
                                   const MetadataTransaction& txn) {
  const bool is_first = join.chunkserver() == 0 || join.chunkserver() == server.id();
  const uint32_t named = !is_first ? join.chunkserver() : before ? before->chunkserver() : 0;
  if (named == 0 || named == server.id()) return server.id();
  ASSIGN_OR_RETURN(const auto first,
                   LoadRow<v1::ServerRecord>(txn, schema::ServerKey(ServerId(named))));
  if (is_first) return first && StandsInFor(server, *first) ? named : server.id();
  return first ? ChunkserverOf(*first).value : named;
}

// A disk that was added after a backup keeps its id when it joins the restored cluster.
Result<uint32_t> ChooseServerId(const v1::JoinServerCommand& join, const MetadataTransaction& txn) {
  const uint32_t id = join.restored_id();
  if (id == 0) return txn.state().next_server();
  ASSIGN_OR_RETURN(const auto taken, txn.Get(schema::ServerKey(ServerId(id))));
  if (taken || id == UINT32_MAX || txn.state().restore().phase() != v1::RestoreState::WAITING) {
    return Fail(ErrorCode::kWrongCluster, "server {} can no longer join the restore", id);
  }
  return id;
}

// An operator's word outlives a restart, and so does what is known of the disk's contents.
void KeepFromRow(const v1::ServerRecord& stored, v1::ServerRecord& server) {
  server.set_id(stored.id());
  server.set_state(stored.state());
  server.set_scrub_order(stored.scrub_order());
  server.set_disk_class(stored.disk_class());
  if (stored.has_maintenance_until()) {
    *server.mutable_maintenance_until() = stored.maintenance_until();
  }
  if (stored.has_stamp()) *server.mutable_stamp() = stored.stamp();
  if (stored.has_damage()) *server.mutable_damage() = stored.damage();
}

// Two copies of a disk may both have passed the leader's check. Only the first gets a new stamp.
Status ReplaceStamp(const v1::JoinServerCommand& join, v1::ServerRecord& server) {
  if (join.stamp_token() == 0 || join.stamp_token() == server.stamp().token()) return OkStatus();
  if (join.replaced_token() != server.stamp().token()) {
    return Status::Error(ErrorCode::kBusy, "the stamp of disk {} has changed", server.id());
  }
  server.mutable_stamp()->set_number(server.stamp().number() + 1);
  server.mutable_stamp()->set_token(join.stamp_token());
  return OkStatus();
}

void RecordDamage(const v1::Command& command, v1::ServerRecord& server, MetadataTransaction& txn) {
  const std::string& cause = command.join_server().damage();
  if (cause.empty() || server.damage().incarnation() == server.incarnation()) return;
  server.mutable_damage()->set_cause(cause);
  server.mutable_damage()->set_incarnation(server.incarnation());
  AddEvent(MakeEvent("warning", "DISK_DAMAGED", fmt::format("disk {}", server.id()),
                     fmt::format("on {}: {}", server.host(), cause)),
           command.time(), txn);
}

// Nobody fetches the map again because of a stamp.
// Releases 0.1 and 0.2 apply the same command without this event, so it waits until they are gone.
void RecordFirstJoin(const v1::Command& command, const v1::ServerRecord& server,
                     MetadataTransaction& txn) {
  if (txn.state().cluster_version() < kFaultRecordsClusterVersion) return;
  const std::string subject =
      server.chunkserver() == server.id()
          ? fmt::format("chunkserver {}", server.id())
          : fmt::format("disk {} of chunkserver {}", server.id(), server.chunkserver());
  const std::string text = fmt::format("on {}: it has joined the cluster", server.host());
  AddEvent(MakeEvent("info", "SERVER_JOINED", subject, text), command.time(), txn);
}

bool ChangesMap(v1::ServerRecord before, v1::ServerRecord after) {
  before.clear_stamp();
  after.clear_stamp();
  return !google::protobuf::util::MessageDifferencer::Equals(before, after);
}

}  // namespace

Result<v1::Outcome> JoinServer(const v1::Command& command, MetadataTransaction& txn) {
  const v1::JoinServerCommand& join = command.join_server();
  RETURN_IF_ERROR(CheckRequest(join));
  v1::ServerRecord server = RecordOf(join);
  v1::StateRecord& state = txn.mutable_state();
  std::optional<v1::ServerRecord> stored;
  const std::string disk_key = schema::DiskKey(join.disk_uuid());
  ASSIGN_OR_RETURN(const auto known, txn.Get(disk_key));
  if (known) {
    const ServerId id(static_cast<uint32_t>(schema::KeyNumber(*known)));
    ASSIGN_OR_RETURN(stored, LoadRow<v1::ServerRecord>(txn, schema::ServerKey(id)));
    if (!stored) return Fail(ErrorCode::kInternal, "server {} has a disk but no metadata row", id);
    if (join.incarnation() < stored->incarnation()) {
      return Fail(ErrorCode::kStaleRequest, "server {} has restarted since it sent this request",
                  id);
    }
    KeepFromRow(*stored, server);
  } else {
    ASSIGN_OR_RETURN(const uint32_t id, ChooseServerId(join, txn));
    server.set_id(id);
    state.set_next_server(std::max(state.next_server(), id + 1));
    txn.PutNumber(disk_key, server.id());
  }
  ASSIGN_OR_RETURN(const uint32_t chunkserver,
                   ChooseChunkserver(join, server, stored ? &*stored : nullptr, txn));
  const bool renewal = join.stamp_token() != 0 && stored && stored->has_stamp() &&
                       stored->incarnation() == join.incarnation();
  server.set_chunkserver(renewal ? stored->chunkserver() : chunkserver);
  RETURN_IF_ERROR(ReplaceStamp(join, server));
  if (!stored) RecordFirstJoin(command, server, txn);
  RecordDamage(command, server, txn);
  const bool changes_map = !stored || ChangesMap(*stored, server);
  if (changes_map || join.stamp_token() != 0) {
    txn.Put(schema::ServerKey(ServerId(server.id())), server);
  }
  if (changes_map) txn.mutable_state().set_map_version(txn.state().map_version() + 1);
  v1::Outcome outcome;
  outcome.set_server(server.id());
  return outcome;
}

}  // namespace cairn
