#include "chunkserver/replication/read/read_path.h"

#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"

namespace cairn {
namespace {
constexpr int kMostRepairs = 3;

BlockRange RangeOf(const ReadCall& call) {
  return BlocksOf(call.request().offset(), call.request().length());
}
}  // namespace

Result<Assignment> ReadPath::CheckPrimary(const ReadCall& call) const {
  const v1::ChunkAddress& chunk = call.request().chunk();
  const PgId group(chunk.group());
  ASSIGN_OR_RETURN(Assignment assignment,
                   parts_.table.CheckLeaseAndEpoch(group, Epoch(chunk.epoch())));
  RETURN_IF_ERROR(CheckIsPrimary(assignment));
  return assignment;
}

void ReadPath::Read(const ReadCall& call) {
  parts_.disk.throttle().NoteClient();
  const Result<Assignment> assignment = CheckPrimary(call);
  if (!assignment.has_value()) return call.Fail(assignment.error());
  PlacementGroup& group = parts_.groups.Of(*assignment->row);
  group.WhenServing(call.deadline(), [this, call](const Status& serving) {
    serving.ok() ? Attempt(call, 0) : call.Fail(serving);
  });
}

void ReadPath::Attempt(const ReadCall& call, int repairs) {
  const ChunkGatePtr gate = parts_.disk.GateOf(IdOf(call.request().chunk()));
  if (ReplicationBugIs(ReplicationBug::kReadBesideWrites)) return ReadNow(call, gate, repairs);
  const bool waits = gate->WhenClear(RangeOf(call), call.deadline(),
                                     [this, call, gate, repairs](const Status& clear) {
                                       if (!clear.ok()) return call.Fail(clear);
                                       ReadNow(call, gate, repairs);
                                     });
  if (waits) {
    parts_.workers.urgent.RunAfter(call.deadline().Left(), [gate] { gate->ExpireWaiters(); });
  }
}

void ReadPath::ReadNow(const ReadCall& call, const ChunkGatePtr& gate, int repairs) {
  const v1::ReadChunkRequest& request = call.request();
  Result<ChunkRead> read = parts_.disk.store().Read(IdOf(request.chunk()), FileOf(request.chunk()),
                                                    request.offset(), request.length());
  // A write may have begun meanwhile: its bytes are not to be shown before it is finished.
  const bool clear =
      gate->IsClear(RangeOf(call)) || ReplicationBugIs(ReplicationBug::kReadBesideWrites);
  if (!clear) return Attempt(call, repairs);
  // And the lease must have held while the blocks were read (rule C1).
  const Result<Assignment> assignment = CheckPrimary(call);
  if (!assignment.has_value()) return call.Fail(assignment.error());
  // The group hears of a new epoch a moment after the table, so the row is asked too (rule C3).
  if (!assignment->row->activated) {
    return call.Fail(Status::Error(ErrorCode::kBusy, "an epoch of group {} has just begun",
                                   PgId(request.chunk().group())));
  }
  if (!read.has_value()) {
    parts_.disk.StopIfFailed(read.error());
    const ErrorCode code = read.error().code();
    if (code == ErrorCode::kCorruption || code == ErrorCode::kIoError) {
      return Repair(call, false, repairs);
    }
    if (code != ErrorCode::kDiskFailed) return call.Fail(read.error());
    return call.Fail(Status::Error(ErrorCode::kUnavailable, "{}", read.error().message()));
  }
  const bool is_hole = !request.must_exist() || ReplicationBugIs(ReplicationBug::kMissingIsHole);
  if (read->absent && !is_hole) return Repair(call, true, repairs);
  v1::ReadChunkResponse response;
  response.set_absent(read->absent);
  if (!read->absent) response.mutable_crcs()->Add(read->crcs.begin(), read->crcs.end());
  call.Reply(response, read->absent ? Payload() : std::move(read->data));
}

void ReadPath::Repair(const ReadCall& call, bool missing, int repairs) {
  if (repairs >= kMostRepairs) {
    return call.Fail(Status::Error(ErrorCode::kIoError, "chunk {} stays damaged after repair",
                                   IdOf(call.request().chunk())));
  }
  parts_.workers.urgent.Submit([this, call, missing, repairs] {
    const v1::ChunkAddress& chunk = call.request().chunk();
    const PgId group(chunk.group());
    const Epoch epoch(chunk.epoch());
    const Status repaired =
        missing ? repair_.RepairMissing(group, epoch, IdOf(chunk), chunk.generation())
                : repair_.RepairRange(group, epoch, IdOf(chunk), RangeOf(call));
    if (!repaired.ok()) return call.Fail(repaired);
    Attempt(call, repairs + 1);
  });
}

}  // namespace cairn
