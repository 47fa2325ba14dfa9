#include "chunkserver/replication/write/removal_path.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "chunkserver/replication/core/wire.h"

namespace cairn {
namespace {

// Calls that are answered together. Thread-safe.
class Outstanding {
 public:
  explicit Outstanding(size_t calls) : left_(calls) {}
  // What all of them said, when this was the last one: the first failure, or ok.
  std::optional<Status> Ended(const Result<RawReply>& reply) {
    absl::MutexLock lock(&mu_);
    if (!reply.has_value() && status_.ok()) status_ = reply.error();
    if (--left_ > 0) return std::nullopt;
    return status_;
  }

 private:
  absl::Mutex mu_;
  size_t left_ ABSL_GUARDED_BY(mu_);
  Status status_ ABSL_GUARDED_BY(mu_);
};

}  // namespace

Status RemoveHere(OwnDisk& disk, PlacementGroup& group, ChunkGate& gate, ChunkId id,
                  const FileState& file, bool whole) {
  gate.least_generation = std::max(gate.least_generation.load(), file.generation + (whole ? 1 : 0));
  const Status removed = disk.store().Remove(id, file, whole);
  disk.StopIfFailed(removed);
  RETURN_IF_ERROR(removed);
  if (!whole && !gate.KnowsTrim(file.generation)) gate.trim = file;
  if (!whole) gate.trimmed_at = SystemClock().Now();
  if (whole) gate.removed_generation = file.generation;
  gate.NoteChanged();
  disk.damage().Remove(id);
  group.CompareAgain(id);
  return OkStatus();
}

void RemovalPath::Remove(const RemoveCall& call) {
  std::vector<Arrival> arrivals;
  for (const v1::ChunkAddress& chunk : call.request().chunks()) {
    Arrival arrival = parts_.groups.NoteArrival(PgId(chunk.group()), IdOf(chunk));
    if (arrival != nullptr) arrivals.push_back(std::move(arrival));
  }
  parts_.workers.disk.Submit([this, call, arrivals = std::move(arrivals)]() mutable {
    // Each ticket goes once it has waited, because a chunk may be named twice.
    for (Arrival& arrival : arrivals) {
      const Status waited = WaitForEarlier(std::exchange(arrival, nullptr), call.deadline());
      if (!waited.ok()) return call.Fail(waited);
    }
    std::vector<ChunkId> ids;
    for (const v1::ChunkAddress& chunk : call.request().chunks()) {
      const Status removed = RemoveOne(chunk, call.request().whole());
      parts_.disk.StopIfFailed(removed);
      if (!removed.ok()) return call.Fail(removed);
      ids.push_back(IdOf(chunk));
    }
    // Once this is answered nobody remembers what was to go: it must not come back with the power.
    Status synced = parts_.disk.store().Sync(ids);
    // The leader lets the next fold use this space as soon as it has the answer.
    bool was_lent = false;
    for (const ChunkId id : ids) was_lent |= parts_.disk.space().Repay(id);
    if (synced.ok() && was_lent) synced = parts_.disk.store().FreeRemoved();
    parts_.disk.StopIfFailed(synced);
    if (!synced.ok()) return call.Fail(synced);
    ForwardRemoval(call);
  });
}

Status RemovalPath::RemoveOne(const v1::ChunkAddress& chunk, bool whole) {
  const ChunkId id = IdOf(chunk);
  const PgId group(chunk.group());
  ASSIGN_OR_RETURN(const EpochOperation operation,
                   parts_.groups.BeginOperation(group, Epoch(chunk.epoch())));
  const Assignment& assignment = operation.assignment;
  // A member may be applying a write to the chunk; the store excludes the two. What must not happen
  // is that a comparison takes the chunk's state from before for the one after.
  const HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kHoldWait));
  if (!held.ok()) return Status::Error(ErrorCode::kBusy, "chunk {} is being written", id);
  // Peering would fetch the chunk back from a member that still has it (rule C9). While it waits
  // for room it lets files go, because that makes room, and it does not fetch their chunks again.
  const GroupPhase phase = operation.group.phase();
  const bool makes_room = whole && phase == GroupPhase::kWaitingForRoom;
  if (assignment.role == OwnRole::kPrimary && phase != GroupPhase::kServing && !makes_room) {
    return Status::Error(ErrorCode::kBusy, "placement group {} is still comparing its replicas",
                         group);
  }
  if (!whole && assignment.role == OwnRole::kPrimary &&
      parts_.disk.MustHealFirst(*assignment.row, id)) {
    if (!parts_.disk.AwaitsOtherMember(*assignment.row, id)) {
      parts_.workers.urgent.Submit(
          [this, row = assignment.row, id] { (void)repair_.HealTornChunk(*row, id).ok(); });
    }
    return Status::Error(ErrorCode::kBusy, "chunk {} is waiting for another replica", id);
  }
  return RemoveHere(parts_.disk, operation.group, held.gate(), id, FileOf(chunk), whole);
}

void RemovalPath::ForwardRemoval(const RemoveCall& call) {
  std::map<ServerId, v1::RemoveChunksRequest> forwards;
  for (const v1::ChunkAddress& chunk : call.request().chunks()) {
    const Assignment assignment = parts_.table.Current(PgId(chunk.group()));
    if (assignment.row == nullptr || assignment.role != OwnRole::kPrimary) continue;
    for (const ServerId server : assignment.row->Syncing()) {
      if (!parts_.groups.Of(*assignment.row).HasRequiredBackfill(server)) continue;
      *forwards[server].add_chunks() = chunk;
      forwards[server].set_whole(call.request().whole());
    }
  }
  if (forwards.empty()) return call.Reply({});
  const auto left = std::make_shared<Outstanding>(forwards.size());
  for (const auto& [server, forward] : forwards) {
    // It must not overtake the writes that this member was sent (rule C6).
    parts_.peers.CallBulkAsync(server, v1::CHUNK_REMOVE, forward, {},
                               Deadline::After(std::chrono::seconds(2)),
                               [call, left](const Result<RawReply>& reply) {
                                 const std::optional<Status> all = left->Ended(reply);
                                 if (!all.has_value()) return;
                                 all->ok() ? call.Reply({}) : call.Fail(*all);
                               });
  }
}

}  // namespace cairn
