#include "chunkserver/replication/read/read_path.h"

#include <algorithm>
#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/read/absence_check.h"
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
  return Status::Error(ErrorCode::kNotPrimary,
                       "only the primary of placement group {} can serve this read",
                       PgId(call.request().chunk().group()));
}

void ReplyWith(const ReadCall& call, ChunkRead read) {
  v1::ReadChunkResponse response;
  response.set_absent(read.absent);
  if (!read.absent) response.mutable_crcs()->Add(read.crcs.begin(), read.crcs.end());
  call.Reply(response, read.absent ? Payload() : std::move(read.data));
}

// Only the primary may take a chunk for absent (rules C8 and F4).
bool HasEveryChunk(const Result<ChunkRead>& read, const std::optional<LayerView>& view) {
  const auto exists = [](const LayerChunk& layer) {
    return layer.presence->exists || layer.groups.has_value();
  };
  return read.has_value() && !read->absent &&
         (!view || std::ranges::all_of(view->layers(), exists));
}

}  // namespace

Status ReadPath::CheckEra(const Attempt& attempt) const {
  return attempt.access.bases == nullptr ? OkStatus() : parts_.eras.CheckEra(attempt.access.era);
}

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
void ReadPath::ReadWithoutLease(const Attempt& attempt) {
  parts_.disk.queue().Submit(DiskWork::kRead, [this, attempt] {
    const ReadCall& call = attempt.call;
    if (const Status wanted = CheckStillWanted(call); !wanted.ok()) return call.Fail(wanted);
    Finding finding = *Look(attempt, LayerView::Wait::kForDisk);
    Result<ChunkRead>& read = finding.blocks.read;
    parts_.disk.StopIfFailed(read);
    if (HasEveryChunk(read, finding.view) && MayReadWithoutLease(call) && CheckEra(attempt).ok()) {
      return ReplyWith(call, *std::move(read));
    }
    if (!read && read.error().code() == ErrorCode::kStaleGeneration) return call.Fail(read.error());
    call.Fail(Status::Error(ErrorCode::kUnavailable, "chunk {} cannot be read without a lease",
                            IdOf(call.request().chunk())));
  });
}

void ReadPath::Read(const ReadCall& call, const LayerAccess& access) {
  parts_.disk.throttle().NoteClient();
  if (access.is_all_foreign()) return foreign_reads_.Read(call, access);
  if (access.needs_fetch()) {
    const Result<Assignment> assignment = CheckActive(call);
    if (!assignment && !MayReadWithoutLease(call)) return call.Fail(assignment.error());
    return foreign_.Fetch(call.request().chunk(), access, {{RangeOf(call)}, /*is_read=*/true},
                          [this, call, era = access.era](const Result<LayerAccess>& fetched) {
                            if (fetched) return Read(call, *fetched);
                            const Status current = parts_.eras.CheckEra(era);
                            call.Fail(current.ok() ? fetched.error() : current);
                          });
  }
  if (MayReadWithoutLease(call)) return ReadWithoutLease({call, access});
  const Result<Assignment> assignment = CheckActive(call);
  if (!assignment.has_value()) return call.Fail(assignment.error());
  if (assignment->role == OwnRole::kReplica) return ReadBlocks({call, access});
  PlacementGroup& group = parts_.groups.Of(*assignment->row);
  group.WhenServing(call.deadline(), [this, call, access](const Status& serving) {
    if (!serving.ok()) return call.Fail(serving);
    AwaitWrites({call, access, parts_.disk.GateOf(IdOf(call.request().chunk()))});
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

std::optional<ReadPath::Finding> ReadPath::Look(const Attempt& attempt, LayerView::Wait wait) {
  const v1::ReadChunkRequest& request = attempt.call.request();
  const ChunkId id = IdOf(request.chunk());
  const BlockRange range = RangeOf(attempt.call);
  ChunkStore& store = parts_.disk.store();
  if (attempt.access.is_layered()) {
    auto view = LayerView::Load(store, request.chunk(), attempt.access, wait);
    if (!view.has_value()) return std::nullopt;
    if (!view->has_value()) return Finding{{Fail(view->error()), id, range}};
    std::optional<FoundBlocks> blocks = (*view)->Read(store, range, wait);
    if (!blocks.has_value()) return std::nullopt;
    return Finding{*std::move(blocks), **std::move(view)};
  }
  const FileState file = FileOf(request.chunk());
  if (wait == LayerView::Wait::kForDisk) {
    return Finding{{store.Read(id, file, request.offset(), request.length()), id, range}};
  }
  std::optional<ChunkRead> cached = store.ReadCached(id, file, request.offset(), request.length());
  if (!cached.has_value()) return std::nullopt;
  return Finding{{*std::move(cached)}};
}

void ReadPath::ReadBlocks(const Attempt& attempt) {
  if (std::optional<Finding> cached = Look(attempt, LayerView::Wait::kNever)) {
    return OnRead(attempt, *std::move(cached));
  }
  parts_.disk.queue().Submit(DiskWork::kRead, [this, attempt] {
    if (const Status wanted = CheckStillWanted(attempt.call); !wanted.ok()) {
      return attempt.call.Fail(wanted);
    }
    OnRead(attempt, *Look(attempt, LayerView::Wait::kForDisk));
  });
}

void ReadPath::OnRead(const Attempt& attempt, Finding finding) {
  const ReadCall& call = attempt.call;
  Result<ChunkRead>& read = finding.blocks.read;
  // A write may have begun meanwhile: its bytes are not to be shown before it is finished.
  const bool clear = attempt.gate == nullptr || attempt.gate->IsClear(RangeOf(call)) ||
                     ReplicationBugIs(ReplicationBug::kReadBesideWrites);
  if (!clear) return AwaitWrites(attempt);
  // And the lease must have held while the blocks were read (rule C1), and the era (rule S3).
  const Result<Assignment> assignment = CheckActive(call);
  if (!assignment.has_value()) return call.Fail(assignment.error());
  parts_.disk.StopIfFailed(read);
  if (const Status era = CheckEra(attempt); !era.ok()) return call.Fail(era);
  if (attempt.gate == nullptr) return OnReplicaRead(call, *assignment->row, std::move(finding));
  // The group hears of a new epoch a moment after the table, so the row is asked too (rule C3).
  if (!assignment->row->activated) {
    return call.Fail(Status::Error(
        ErrorCode::kBusy, "placement group {} has just started a new epoch", assignment->row->id));
  }
  if (finding.view && DoubtAbsence(attempt, *assignment->row, *finding.view)) return;
  if (!read.has_value()) {
    if (IsDamage(read.error())) return Repair(attempt, std::move(finding.blocks));
    if (read.error().code() != ErrorCode::kDiskFailed) return call.Fail(read.error());
    return call.Fail(Status::Error(ErrorCode::kUnavailable, "{}", read.error().message()));
  }
  const Status placed = read->absent ? parts_.eras.CheckNotMoved(attempt.access) : OkStatus();
  if (!placed.ok()) return call.Fail(placed);
  const bool is_hole =
      !call.request().must_exist() || ReplicationBugIs(ReplicationBug::kMissingIsHole);
  if (read->absent && !is_hole) return Repair(attempt, std::nullopt);
  ReplyWith(call, *std::move(read));
}

bool ReadPath::DoubtAbsence(const Attempt& attempt, const GroupRow& row, const LayerView& view) {
  if (view.layers().empty()) return false;
  // The reader has missed a truncation, and would be shown what the chunk had replaced.
  const LayerChunk& highest = view.layers().front();
  if (!highest.presence->exists && highest.file.generation < attempt.gate->least_generation) {
    attempt.call.Fail(OutdatedLayer(highest));
    return true;
  }
  if (attempt.has_asked_members) return false;
  // They are asked also without `must_exist`, because a writer may die before it lists its chunk.
  std::vector<LayerChunk> unconfirmed = FindUnconfirmed(view);
  if (unconfirmed.empty()) return false;
  Attempt next = attempt;
  next.has_asked_members = true;
  ConfirmAbsence(parts_, repair_, row, std::move(unconfirmed), [this, next](const Status& status) {
    status.ok() ? AwaitWrites(next) : next.call.Fail(status);
  });
  return true;
}

// A replica leaves every doubt to the primary, and mends its own damage afterwards.
void ReadPath::OnReplicaRead(const ReadCall& call, const GroupRow& row, Finding finding) {
  Result<ChunkRead>& read = finding.blocks.read;
  if (HasEveryChunk(read, finding.view)) {
    PlacementGroup& group = parts_.groups.Of(row);
    if (group.MayShow(row.epoch, read->version) ||
        ReplicationBugIs(ReplicationBug::kUncommittedRead)) {
      return ReplyWith(call, *std::move(read));
    }
    group.NoteStored(read->version);
  }
  call.Fail(AskThePrimary(call));
  if (read.has_value() || !IsDamage(read.error()) || repairs_replica_.exchange(true)) return;
  parts_.workers.urgent.Submit([this, call, damaged = std::move(finding.blocks)] {
    const Status repaired = RepairNow(call, damaged);
    if (!repaired.ok()) LOG_DEBUG("cannot repair the blocks of a replica reason={}", repaired);
    repairs_replica_ = false;
  });
}

void ReadPath::Repair(const Attempt& attempt, std::optional<FoundBlocks> damaged) {
  // Each run of a layered read is mended by itself.
  const uint32_t runs = attempt.access.is_layered() ? RangeOf(attempt.call).count() : 1;
  if (attempt.repairs >= kMostRepairs + static_cast<int>(runs) - 1) {
    return attempt.call.Fail(Status::Error(ErrorCode::kIoError,
                                           "chunk {} is still corrupt after repair",
                                           IdOf(attempt.call.request().chunk())));
  }
  parts_.workers.urgent.Submit([this, next = attempt, damaged = std::move(damaged)]() mutable {
    const Status repaired = RepairNow(next.call, damaged);
    if (!repaired.ok()) return next.call.Fail(repaired);
    ++next.repairs;
    AwaitWrites(next);
  });
}

Status ReadPath::RepairNow(const ReadCall& call, const std::optional<FoundBlocks>& damaged) {
  const v1::ChunkAddress& chunk = call.request().chunk();
  const PgId group(chunk.group());
  const Epoch epoch(chunk.epoch());
  if (!damaged) return repair_.RepairMissing(group, epoch, IdOf(chunk), chunk.generation());
  return repair_.RepairRange(group, epoch, damaged->damaged_chunk, damaged->damaged_blocks);
}

}  // namespace cairn
