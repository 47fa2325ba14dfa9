#include "chunkserver/replication/write/write_path.h"

#include <memory>
#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/write/copied_write.h"

namespace cairn {
namespace {

constexpr int kRepairTries = 2;

BlockRange RangeOf(const WriteCall& call) {
  return BlocksOf(call.request().offset(), LengthOf(call.request(), call.payload()));
}

WriteKey KeyOf(const WriteCall& call) {
  return {SessionId(call.request().chunk().session()), call.request().sequence()};
}

v1::ReplicateRequest::Sync SyncFor(const v1::WriteChunkRequest& request) {
  if (request.sync()) return v1::ReplicateRequest::SYNC_CHUNK;
  return request.may_create() ? v1::ReplicateRequest::SYNC_INDEX : v1::ReplicateRequest::SYNC_NONE;
}

OrderedWrite OrderedAt(const WriteCall& call, ChunkVersion version, bool is_bulk) {
  OrderedWrite write{.id = IdOf(call.request().chunk()),
                     .version = version,
                     .range = RangeOf(call),
                     .key = KeyOf(call),
                     .request = call.request(),
                     .data = call.payload(),
                     .sync = SyncFor(call.request()),
                     .is_bulk = is_bulk};
  write.request.mutable_chunk()->clear_token();  // Members believe their primary.
  return write;
}

}  // namespace

void WritePath::Write(const WriteCall& call) {
  parts_.disk.throttle().NoteClient();
  if (call.request().has_copy()) {
    return FetchCopied(parts_, call, [this](const WriteCall& fetched) { Write(fetched); });
  }
  const v1::ChunkAddress& chunk = call.request().chunk();
  const Result<Assignment> assignment =
      parts_.table.CheckLeaseAndEpoch(PgId(chunk.group()), Epoch(chunk.epoch()));
  if (!assignment.has_value()) return call.Fail(assignment.error());
  const Status admitted = admission_.CheckSessionAndGroup(*assignment, call.request());
  if (!admitted.ok()) return call.Fail(admitted);
  PlacementGroup& group = parts_.groups.Of(*assignment->row);
  group.WhenServing(call.deadline(), [this, call](const Status& serving) {
    if (!serving.ok()) return call.Fail(serving);
    const ChunkGatePtr gate = parts_.disk.GateOf(IdOf(call.request().chunk()));
    gate->Order([this, call, gate] { Turn(call, gate, 0); });
  });
}

void WritePath::Turn(const WriteCall& call, const ChunkGatePtr& gate, int repairs) {
  const v1::ChunkAddress& chunk = call.request().chunk();
  const ChunkId id = IdOf(chunk);
  const Result<EpochOperation> operation =
      parts_.groups.BeginOperation(PgId(chunk.group()), Epoch(chunk.epoch()));
  if (!operation.has_value()) return call.Fail(operation.error());
  PlacementGroup& group = operation->group;
  const GroupRow& row = *operation->assignment.row;
  // Not even a retry is answered, because its row may have survived without its bytes.
  if (parts_.disk.AwaitsOtherMember(row, id)) {
    return call.Fail(
        Status::Error(ErrorCode::kUnavailable, "chunk {} waits for another member", id));
  }
  if (AnswerRetry(call, *gate)) return;
  const Status allowed = CheckMayOrder(call, operation->assignment, *gate);
  if (!allowed.ok()) return call.Fail(allowed);
  if (parts_.disk.MustHealFirst(row, id))
    return Heal(call, gate, operation->assignment.row, repairs);
  const bool is_missing = call.request().must_exist() && parts_.disk.LacksChunk(id);
  const bool is_new = is_missing && call.request().may_create() && repairs > 0;  // All lack it.
  if (is_missing && !is_new) return FetchMissing(call, gate, repairs);
  const std::optional<ChunkVersion> version = group.NextVersion(row.epoch);
  if (!version.has_value()) {
    return call.Fail(Status::Error(ErrorCode::kStaleEpoch, "group {} has moved on", row.id));
  }
  OrderedWrite ordered = OrderedAt(call, *version, IsBulk(call, *gate));
  if (is_new) ordered.request.clear_must_exist();
  const auto write =
      std::make_shared<PendingWrite>(std::move(ordered), group.ChooseTargets(row, id));
  write->AddCall(call);
  // This comes before the bytes change, so that no read takes them for settled (rule C8).
  gate->AddWrite(write);
  if (const Status written = WriteHere(write->ordered()); !written.ok()) {
    write->Withdraw();
    group.CloseVersion(*version);
    gate->EndWrite(*write, /*done=*/false);
    return OnOwnWriteFailed(call, gate, repairs, written);
  }
  // A mount that had missed a truncation may have made the chunk look lost.
  if (call.request().may_create()) parts_.disk.damage().RemoveBlocks(id, 0, 0);
  gate->present_blocks = parts_.disk.store().PresentBlocks(id).value_or(0);
  forwarder_.Forward({write, gate, &group});
}

// A small write takes the way of a large one before it, because it must not overtake that.
bool WritePath::IsBulk(const WriteCall& call, const ChunkGate& gate) const {
  if (call.payload().size() >= min_bulk_bytes_) return true;
  const std::vector<PendingWritePtr> in_flight = gate.Writes();
  return !in_flight.empty() && in_flight.back()->ordered().is_bulk;
}

bool WritePath::AnswerRetry(const WriteCall& call, ChunkGate& gate) {
  const ChunkId id = IdOf(call.request().chunk());
  const WriteKey key = KeyOf(call);
  if (key.session.value == 0 || ReplicationBugIs(ReplicationBug::kRetryRunAgain)) return false;
  const PendingWritePtr in_flight = gate.FindWrite(key);
  if (in_flight != nullptr && in_flight->AddCall(call)) return true;
  if (!gate.asked_store) {
    const Result<std::optional<ChunkInfo>> info = parts_.disk.store().Info(id);
    if (info.has_value() && info->has_value()) {
      gate.RememberFinished({(*info)->last_session, (*info)->last_sequence});
    }
    gate.asked_store = true;
  }
  // The group has peered, so all active members have what this one has finished.
  if (!gate.WasFinished(key)) return false;
  const Result<std::optional<ChunkInfo>> info = parts_.disk.store().Info(id);
  if (!info.has_value()) {
    // The write is done, so the mount must ask again and not take it for lost.
    call.Fail(Status(ErrorCode::kUnavailable, info.error().message()));
    return true;
  }
  const ChunkInfo now = info->value_or(ChunkInfo());
  const PgId group(call.request().chunk().group());
  call.Reply(forwarder_.MakeAnswer(group, now.version, now.present_blocks));
  return true;
}

Status WritePath::CheckMayOrder(const WriteCall& call, const Assignment& assignment,
                                const ChunkGate& gate) {
  const v1::ChunkAddress& chunk = call.request().chunk();
  RETURN_IF_ERROR(CheckStillWanted(call));
  // The store knows only of trims that found something to cut.
  if (gate.WasTrimmedSince(chunk.generation())) {
    return Status::Error(ErrorCode::kStaleGeneration, "chunk {} was trimmed", IdOf(chunk));
  }
  return admission_.Admit(assignment, call.request(), RangeOf(call));
}

Status WritePath::WriteHere(const OrderedWrite& write) {
  const std::vector<uint32_t> crcs = ToVector(write.request.crcs());
  ChunkWrite here = StoreWriteOf(write.request, write.data, crcs);
  here.version = write.version;
  Status status = parts_.disk.store().Write(here);
  parts_.disk.StopIfFailed(status);
  if (status.ok()) parts_.disk.NoteWritten();
  return status;
}

// A write that started the chunk afresh would turn its other blocks into zeros (rule C10).
void WritePath::FetchMissing(const WriteCall& call, const ChunkGatePtr& gate, int repairs) {
  parts_.workers.urgent.Submit([this, call, gate, repairs] {
    const v1::ChunkAddress& chunk = call.request().chunk();
    const Status fetched =
        repairs < kRepairTries
            ? repair_.RepairMissing(PgId(chunk.group()), Epoch(chunk.epoch()), IdOf(chunk),
                                    chunk.generation(), call.request().may_create())
            : Status(ErrorCode::kUnavailable, "the chunk keeps vanishing");
    // The mount may have missed a truncation, and this code makes it ask before it gives up.
    if (fetched.code() == ErrorCode::kIoError) {
      return call.Fail(Status(ErrorCode::kChunkMissing, fetched.message()));
    }
    if (!fetched.ok()) return call.Fail(fetched);
    gate->Order([this, call, gate, repairs] { Turn(call, gate, repairs + 1); });
  });
}

// This copy alone would keep what is left of a write that was refused (rule C6).
void WritePath::Heal(const WriteCall& call, const ChunkGatePtr& gate, const GroupRowPtr& row,
                     int repairs) {
  parts_.workers.urgent.Submit([this, call, gate, row, repairs] {
    const Status healed = repairs < kRepairTries
                              ? repair_.HealTornChunk(*row, IdOf(call.request().chunk()))
                              : Status(ErrorCode::kUnavailable, "the chunk stays in doubt");
    if (!healed.ok()) return call.Fail(healed);
    gate->Order([this, call, gate, repairs] { Turn(call, gate, repairs + 1); });
  });
}

void WritePath::OnOwnWriteFailed(const WriteCall& call, const ChunkGatePtr& gate, int repairs,
                                 const Status& status) {
  if (status.code() == ErrorCode::kDiskFailed) {
    return call.Fail(Status::Error(ErrorCode::kUnavailable, "{}", status.message()));
  }
  if (repairs >= kRepairTries || !MetDamagedBlock(status, call.request(), call.payload())) {
    return call.Fail(status);
  }
  parts_.workers.urgent.Submit([this, call, gate, repairs] {
    const v1::ChunkAddress& chunk = call.request().chunk();
    const Status repaired =
        repair_.RepairRange(PgId(chunk.group()), Epoch(chunk.epoch()), IdOf(chunk), RangeOf(call));
    if (!repaired.ok()) return call.Fail(repaired);
    gate->Order([this, call, gate, repairs] { Turn(call, gate, repairs + 1); });
  });
}

}  // namespace cairn
