#include "chunkserver/replication/read/read_path.h"

#include <algorithm>
#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"
#include "common/logging.h"

namespace cairn {
namespace {
constexpr int kMostRepairs = 3;

BlockRange RangeOf(const ReadCall& call) {
  return BlocksOf(call.request().offset(), call.request().length());
}
bool IsDamage(const Status& status) {
  return status.code() == ErrorCode::kCorruption || status.code() == ErrorCode::kIoError;
}

Status AskThePrimary(const ReadCall& call) {
  return Status::Error(ErrorCode::kNotPrimary, "only the primary of group {} can answer this read",
                       PgId(call.request().chunk().group()));
}

void ReplyWith(const ReadCall& call, ChunkRead read) {
  v1::ReadChunkResponse response;
  response.set_absent(read.absent);
  if (!read.absent) response.mutable_crcs()->Add(read.crcs.begin(), read.crcs.end());
  call.Reply(response, read.absent ? Payload() : std::move(read.data));
}

}  // namespace

Result<Assignment> ReadPath::CheckActive(const ReadCall& call) const {
  const v1::ChunkAddress& chunk = call.request().chunk();
  const PgId group(chunk.group());
  ASSIGN_OR_RETURN(Assignment assignment,
                   parts_.table.CheckLeaseAndEpoch(group, Epoch(chunk.epoch())));
  if (assignment.role != OwnRole::kReplica) RETURN_IF_ERROR(CheckIsPrimary(assignment));
  return assignment;
}

bool ReadPath::MayReadWithoutLease(const ReadCall& call) const {
  constexpr uint64_t kLongestQuietMs = uint64_t{1} << 40;
  const std::chrono::milliseconds quiet(std::min(call.request().quiet_ms(), kLongestQuietMs));
  return quiet.count() > 0 &&
         parts_.table.WasActiveWithin(PgId(call.request().chunk().group()), quiet);
}

// Nothing can be mended without a lease, so the reader is sent on to the next copy.
void ReadPath::ReadWithoutLease(const ReadCall& call) {
  parts_.disk.queue().Submit(DiskWork::kRead, [this, call] {
    if (const Status wanted = CheckStillWanted(call); !wanted.ok()) return call.Fail(wanted);
    const v1::ReadChunkRequest& request = call.request();
    Result<ChunkRead> read = parts_.disk.store().Read(
        IdOf(request.chunk()), FileOf(request.chunk()), request.offset(), request.length());
    parts_.disk.StopIfFailed(read);
    if (read && !read->absent && MayReadWithoutLease(call))
      return ReplyWith(call, *std::move(read));
    if (!read && read.error().code() == ErrorCode::kStaleGeneration) return call.Fail(read.error());
    call.Fail(Status::Error(ErrorCode::kUnavailable, "chunk {} cannot be read without a lease",
                            IdOf(request.chunk())));
  });
}

void ReadPath::Read(const ReadCall& call) {
  parts_.disk.throttle().NoteClient();
  if (MayReadWithoutLease(call)) return ReadWithoutLease(call);
  const Result<Assignment> assignment = CheckActive(call);
  if (!assignment.has_value()) return call.Fail(assignment.error());
  if (assignment->role == OwnRole::kReplica) return ReadBlocks({call, nullptr});
  PlacementGroup& group = parts_.groups.Of(*assignment->row);
  group.WhenServing(call.deadline(), [this, call](const Status& serving) {
    if (!serving.ok()) return call.Fail(serving);
    AwaitWrites({call, parts_.disk.GateOf(IdOf(call.request().chunk()))});
  });
}

void ReadPath::AwaitWrites(const Attempt& attempt) {
  if (ReplicationBugIs(ReplicationBug::kReadBesideWrites)) return ReadBlocks(attempt);
  const Deadline deadline = attempt.call.deadline();
  const bool waits = attempt.gate->WhenClear(
      RangeOf(attempt.call), deadline, [this, attempt](const Status& clear) {
        clear.ok() ? ReadBlocks(attempt) : attempt.call.Fail(clear);
      });
  if (waits) {
    parts_.workers.urgent.RunAfter(deadline.Left(),
                                   [gate = attempt.gate] { gate->ExpireWaiters(); });
  }
}

void ReadPath::ReadBlocks(const Attempt& attempt) {
  const v1::ReadChunkRequest& request = attempt.call.request();
  if (std::optional<ChunkRead> cached = parts_.disk.store().ReadCached(
          IdOf(request.chunk()), FileOf(request.chunk()), request.offset(), request.length())) {
    return OnRead(attempt, *std::move(cached));
  }
  parts_.disk.queue().Submit(DiskWork::kRead, [this, attempt] {
    if (const Status wanted = CheckStillWanted(attempt.call); !wanted.ok()) {
      return attempt.call.Fail(wanted);
    }
    const v1::ReadChunkRequest& queued = attempt.call.request();
    OnRead(attempt, parts_.disk.store().Read(IdOf(queued.chunk()), FileOf(queued.chunk()),
                                             queued.offset(), queued.length()));
  });
}

void ReadPath::OnRead(const Attempt& attempt, Result<ChunkRead> read) {
  const ReadCall& call = attempt.call;
  // A write may have begun meanwhile: its bytes are not to be shown before it is finished.
  const bool clear = attempt.gate == nullptr || attempt.gate->IsClear(RangeOf(call)) ||
                     ReplicationBugIs(ReplicationBug::kReadBesideWrites);
  if (!clear) return AwaitWrites(attempt);
  // And the lease must have held while the blocks were read (rule C1).
  const Result<Assignment> assignment = CheckActive(call);
  if (!assignment.has_value()) return call.Fail(assignment.error());
  parts_.disk.StopIfFailed(read);
  if (attempt.gate == nullptr) return OnReplicaRead(call, *assignment->row, std::move(read));
  // The group hears of a new epoch a moment after the table, so the row is asked too (rule C3).
  if (!assignment->row->activated) {
    return call.Fail(Status::Error(ErrorCode::kBusy, "an epoch of group {} has just begun",
                                   assignment->row->id));
  }
  if (!read.has_value()) {
    if (IsDamage(read.error())) return Repair(attempt, /*missing=*/false);
    if (read.error().code() != ErrorCode::kDiskFailed) return call.Fail(read.error());
    return call.Fail(Status::Error(ErrorCode::kUnavailable, "{}", read.error().message()));
  }
  const bool is_hole =
      !call.request().must_exist() || ReplicationBugIs(ReplicationBug::kMissingIsHole);
  if (read->absent && !is_hole) return Repair(attempt, /*missing=*/true);
  ReplyWith(call, *std::move(read));
}

// A replica leaves every doubt to the primary, and mends its own damage afterwards.
void ReadPath::OnReplicaRead(const ReadCall& call, const GroupRow& row, Result<ChunkRead> read) {
  if (read.has_value() && !read->absent) {
    PlacementGroup& group = parts_.groups.Of(row);
    if (group.MayShow(row.epoch, read->version) ||
        ReplicationBugIs(ReplicationBug::kUncommittedRead)) {
      return ReplyWith(call, *std::move(read));
    }
    group.NoteStored(read->version);
  }
  call.Fail(AskThePrimary(call));
  if (read.has_value() || !IsDamage(read.error()) || repairs_replica_.exchange(true)) return;
  parts_.workers.urgent.Submit([this, call] {
    const Status repaired = RepairNow(call, /*missing=*/false);
    if (!repaired.ok()) LOG_DEBUG("a replica's blocks are not mended reason={}", repaired);
    repairs_replica_ = false;
  });
}

void ReadPath::Repair(const Attempt& attempt, bool missing) {
  if (attempt.repairs >= kMostRepairs) {
    return attempt.call.Fail(Status::Error(ErrorCode::kIoError,
                                           "chunk {} stays damaged after repair",
                                           IdOf(attempt.call.request().chunk())));
  }
  parts_.workers.urgent.Submit([this, attempt, missing] {
    const Status repaired = RepairNow(attempt.call, missing);
    if (!repaired.ok()) return attempt.call.Fail(repaired);
    AwaitWrites({attempt.call, attempt.gate, attempt.repairs + 1});
  });
}

Status ReadPath::RepairNow(const ReadCall& call, bool missing) {
  const v1::ChunkAddress& chunk = call.request().chunk();
  const PgId group(chunk.group());
  const Epoch epoch(chunk.epoch());
  return missing ? repair_.RepairMissing(group, epoch, IdOf(chunk), chunk.generation())
                 : repair_.RepairRange(group, epoch, IdOf(chunk), RangeOf(call));
}

}  // namespace cairn
