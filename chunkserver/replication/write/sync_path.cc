#include "chunkserver/replication/write/sync_path.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"

namespace cairn {
namespace {
constexpr Duration kRetryEvery = std::chrono::milliseconds(50);

std::vector<ChunkId> IdsOf(const v1::SyncChunksRequest& request) {
  std::vector<ChunkId> ids;
  for (const v1::ChunkAddress& chunk : request.chunks()) ids.push_back(IdOf(chunk));
  std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  return ids;
}

// Fails if the group may have lost what the client has written to chunk `i` and not synced yet.
Status CheckPower(const v1::SyncChunksRequest& request, int i, const GroupRow& group) {
  const Epoch oldest(request.oldest_write_epochs(i));
  if (group.power_lost <= oldest) return OkStatus();
  if (ReplicationBugIs(ReplicationBug::kPowerLossForgotten)) return OkStatus();
  return Status::Error(
      ErrorCode::kIoError,
      "all replicas of chunk {} lost power before epoch {}: data written in epoch {} may be lost",
      IdOf(request.chunks(i)), group.power_lost, oldest);
}
}  // namespace

struct SyncPath::Operation {
  enum class State { kWaiting, kFailed, kDone };
  explicit Operation(SyncCall the_call) : call(std::move(the_call)) {}

  const SyncCall call;
  absl::Mutex mu;
  int parts ABSL_GUARDED_BY(mu) = 0;  // chunks with writes under way, then the local sync
  bool answered ABSL_GUARDED_BY(mu) = false;
  bool retrying ABSL_GUARDED_BY(mu) = false;
  // By server and group: what is on disk there.
  std::map<ServerId, std::map<PgId, State>> members ABSL_GUARDED_BY(mu);

  void Finish(const Status& status) {
    {
      absl::MutexLock lock(&mu);
      if (answered) return;
      answered = true;
    }
    status.ok() ? call.Reply({}) : call.Fail(status);
  }
};

Result<Assignment> SyncPath::CheckRole(const v1::ChunkAddress& chunk) const {
  const PgId group(chunk.group());
  ASSIGN_OR_RETURN(Assignment assignment,
                   parts_.table.CheckLeaseAndEpoch(group, Epoch(chunk.epoch())));
  if (assignment.role == OwnRole::kNone) {
    return Fail(ErrorCode::kStaleEpoch, "this server is not a member of placement group {}", group);
  }
  return assignment;
}

Status SyncPath::CheckMember(const v1::SyncChunksRequest& request) const {
  for (const v1::ChunkAddress& chunk : request.chunks()) RETURN_IF_ERROR(CheckRole(chunk));
  return OkStatus();
}

Status SyncPath::CheckPrimary(const v1::SyncChunksRequest& request) const {
  for (int i = 0; i < request.chunks_size(); ++i) {
    ASSIGN_OR_RETURN(const Assignment assignment, CheckRole(request.chunks(i)));
    RETURN_IF_ERROR(CheckIsPrimary(assignment));
    RETURN_IF_ERROR(CheckPower(request, i, *assignment.row));
  }
  return OkStatus();
}

PlacementGroup& SyncPath::GroupOf(PgId id) const {
  return parts_.groups.Of(*parts_.table.Current(id).row);
}

void SyncPath::Sync(const SyncCall& call) {
  if (const Status status = CheckPrimary(call.request()); !status.ok()) return call.Fail(status);
  for (const v1::ChunkAddress& chunk : call.request().chunks()) {
    PlacementGroup& group = GroupOf(PgId(chunk.group()));
    if (group.IsServing()) continue;
    return group.WhenServing(call.deadline(), [this, call](const Status& serving) {
      serving.ok() ? Sync(call) : call.Fail(serving);
    });
  }
  AwaitWrites(std::make_shared<Operation>(call));
}

void SyncPath::AwaitWrites(const OperationPtr& operation) {
  const std::vector<ChunkId> ids = IdsOf(operation->call.request());
  {
    absl::MutexLock lock(&operation->mu);
    operation->parts = static_cast<int>(ids.size()) + 1;
  }
  auto one_done = [this, operation](const Status& status) {
    if (!status.ok()) return operation->Finish(status);
    {
      absl::MutexLock lock(&operation->mu);
      if (--operation->parts > 0) return;
    }
    SyncOthers(operation);
    parts_.disk.queue().Submit(DiskWork::kSync, [this, operation] { SyncHere(operation); });
  };
  for (const ChunkId id : ids) {
    const ChunkGatePtr gate = parts_.disk.GateOf(id);
    const Deadline deadline = operation->call.deadline();
    if (gate->WhenClear(kWholeChunk, deadline, one_done)) {
      parts_.workers.urgent.RunAfter(deadline.Left(), [gate] { gate->ExpireWaiters(); });
    }
  }
  one_done(OkStatus());
}

void SyncPath::SyncHere(const OperationPtr& operation) {
  if (const Status wanted = CheckStillWanted(operation->call); !wanted.ok()) {
    return operation->Finish(wanted);
  }
  const Status status = parts_.disk.store().Sync(IdsOf(operation->call.request()));
  parts_.disk.StopIfFailed(status);
  if (!status.ok()) {
    return operation->Finish(Status::Error(ErrorCode::kUnavailable, "{}", status.message()));
  }
  {
    absl::MutexLock lock(&operation->mu);
    operation->members[parts_.table.self()];
  }
  Settle(operation);
}

void SyncPath::SyncOthers(const OperationPtr& operation) {
  std::vector<ServerId> servers;
  {
    absl::MutexLock lock(&operation->mu);
    for (const v1::ChunkAddress& chunk : operation->call.request().chunks()) {
      const PgId group(chunk.group());
      for (const ServerId server : GroupOf(group).Required().servers) {
        auto& groups = operation->members[server];
        if (groups.empty()) servers.push_back(server);
        groups[group] = Operation::State::kWaiting;
      }
    }
  }
  for (const ServerId server : servers) SendTo(operation, server);
}

void SyncPath::SendTo(const OperationPtr& operation, ServerId server) {
  v1::SyncChunksRequest request;
  {
    absl::MutexLock lock(&operation->mu);
    const auto& groups = operation->members[server];
    for (const v1::ChunkAddress& chunk : operation->call.request().chunks()) {
      const auto found = groups.find(PgId(chunk.group()));
      if (found == groups.end() || found->second != Operation::State::kWaiting) continue;
      *request.add_chunks() = chunk;
    }
  }
  std::set<PgId> marked;
  for (v1::ChunkAddress& chunk : *request.mutable_chunks()) {
    const Assignment assignment = parts_.table.Current(PgId(chunk.group()));
    if (assignment.row != nullptr) chunk.set_epoch(assignment.row->epoch.value);
    if (!marked.insert(PgId(chunk.group())).second) continue;
    if (const auto mark = marks_.MarkOf(PgId(chunk.group()))) *request.add_marks() = *mark;
  }
  parts_.peers.CallAsync(server, v1::CHUNK_SYNC_REPLICA, request, {},
                         Deadline::WithoutProgress(kSyncReplicaDeadline),
                         [this, operation, server](const Result<RawReply>& reply) {
                           Answered(operation, server, reply);
                         });
}

void SyncPath::Answered(const OperationPtr& operation, ServerId server,
                        const Result<RawReply>& reply) {
  std::vector<PgId> failed;
  std::vector<PgId> done;
  {
    absl::MutexLock lock(&operation->mu);
    for (auto& [group, state] : operation->members[server]) {
      if (state != Operation::State::kWaiting) continue;
      state = reply.has_value() ? Operation::State::kDone : Operation::State::kFailed;
      (reply.has_value() ? done : failed).push_back(group);
    }
  }
  for (const PgId group : done) parts_.peer_health.Answered(GroupOf(group), server);
  if (!reply.has_value() && reply.error().code() == ErrorCode::kStaleEpoch) {
    parts_.table.WantRefresh();
  }
  for (const PgId group : failed) {
    const Assignment assignment = parts_.table.Current(group);
    if (assignment.row == nullptr || !assignment.row->IsActive(server)) continue;
    parts_.peer_health.Failed(GroupOf(group), assignment.row->epoch, server, reply.error());
  }
  Settle(operation);
}

void SyncPath::Settle(const OperationPtr& operation) {
  bool complete = true;
  bool retry = false;
  const v1::SyncChunksRequest& request = operation->call.request();
  for (int i = 0; i < request.chunks_size(); ++i) {
    const PgId group(request.chunks(i).group());
    const RequiredMembers required = GroupOf(group).Required();
    if (required.assignment.role != OwnRole::kPrimary) {
      return operation->Finish(
          Status::Error(ErrorCode::kStaleEpoch, "placement group {} has a newer epoch", group));
    }
    // This server may have been away while the others lost power, and lead again.
    if (const Status power = CheckPower(request, i, *required.assignment.row); !power.ok()) {
      return operation->Finish(power);
    }
    const bool activated = required.assignment.row->activated;
    absl::MutexLock lock(&operation->mu);
    complete = complete && activated && operation->members.contains(parts_.table.self());
    retry = retry || !activated;
    for (const ServerId server : required.servers) {
      // A member that has become required since gets its request with the next retry.
      auto& state =
          operation->members[server].try_emplace(group, Operation::State::kFailed).first->second;
      complete = complete && state == Operation::State::kDone;
      retry = retry || state == Operation::State::kFailed;
    }
  }
  if (complete) return operation->Finish(OkStatus());
  if (!retry) return;
  {
    absl::MutexLock lock(&operation->mu);
    if (operation->answered || operation->retrying) return;
    operation->retrying = true;
  }
  if (operation->call.deadline().Passed()) {
    return operation->Finish(
        Status::Error(ErrorCode::kDeadlineExceeded, "a replica did not sync in time"));
  }
  parts_.workers.urgent.RunAfter(kRetryEvery, [this, operation] { Retry(operation); });
}

void SyncPath::Retry(const OperationPtr& operation) {
  std::vector<ServerId> servers;
  {
    absl::MutexLock lock(&operation->mu);
    operation->retrying = false;
    if (operation->answered) return;
    for (auto& [server, groups] : operation->members) {
      bool send = false;
      for (auto& [group, state] : groups) {
        if (state != Operation::State::kFailed) continue;
        state = Operation::State::kWaiting;
        send = true;
      }
      if (send) servers.push_back(server);
    }
  }
  for (const ServerId server : servers) SendTo(operation, server);
  Settle(operation);
}

void SyncPath::SyncReplica(const SyncCall& call) {
  if (const Status status = CheckMember(call.request()); !status.ok()) return call.Fail(status);
  for (const v1::CommitMark& mark : call.request().marks()) {
    marks_.Take(mark, ServerId(call.peer().hello.server()));
  }
  auto work = [this, call] {
    if (const Status wanted = CheckStillWanted(call); !wanted.ok()) return call.Fail(wanted);
    const Status status = parts_.disk.store().Sync(IdsOf(call.request()));
    parts_.disk.StopIfFailed(status);
    if (!status.ok()) return call.Fail(status);
    parts_.disk.NoteWritten();
    call.Reply(DescribeDisk());
  };
  if (call.request().borrowed_bytes() > 0) {
    const v1::ChunkName& upper = call.request().borrowed_for();
    parts_.disk.space().Lend({InodeId(upper.inode()), upper.index()},
                             call.request().borrowed_bytes());
  }
  // A request without chunks only asks how the disk is, and must not wait for it.
  if (call.request().chunks().empty()) return call.Reply(DescribeDisk());
  parts_.disk.queue().Submit(DiskWork::kSync, work);
}

v1::SyncChunksResponse SyncPath::DescribeDisk() const {
  v1::SyncChunksResponse response;
  response.set_available_bytes(parts_.disk.space().available_bytes());
  response.set_near_full(parts_.disk.space().near_full());
  response.set_has_mapped_reserve(parts_.disk.space().has_mapped_reserve());
  response.set_fold_bytes(parts_.disk.space().fold_bytes());
  response.set_busy(parts_.disk.HasWrittenWithin(MemberFailures::kReportAfter));
  return response;
}

}  // namespace cairn
