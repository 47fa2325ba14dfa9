#include "chunkserver/replication/write/write_path.h"

#include <memory>
#include <utility>

#include "chunkserver/replication/core/append_record.h"
#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/read/absence_check.h"
#include "chunkserver/replication/write/copied_write.h"
#include "chunkserver/replication/write/layered_write.h"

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

// The mount may have missed a truncation, and this code makes it ask before it gives up.
void FailForMissingChunk(const WriteCall& call, const Status& cause) {
  const bool is_lost = cause.code() == ErrorCode::kIoError;
  call.Fail(is_lost ? Status(ErrorCode::kChunkMissing, cause.message()) : cause);
}

}  // namespace

void WritePath::Write(const WriteCall& call, const LayerAccess& access) {
  parts_.disk.throttle().NoteClient();
  parts_.peer_health.writer_rates().NoteWrite(call.request(), SystemClock().Now());
  if (!call.request().has_copy()) return FetchForeign(call, access);
  FetchCopied(parts_, call,
              [this, access](const WriteCall& fetched) { FetchForeign(fetched, access); });
}

// A block that the write covers in part may have to be completed from a foreign layer.
void WritePath::FetchForeign(const WriteCall& call, const LayerAccess& access) {
  if (!access.needs_fetch()) return Begin({call, access});
  const BlockRange range = RangeOf(call);
  const bool has_head = call.request().offset() % kBlockSize != 0;
  const bool has_tail = (call.request().offset() + call.payload().size()) % kBlockSize != 0;
  ForeignLayers::Need need;
  if (has_head) need.blocks.push_back({range.first, range.first + 1});
  if (has_tail && !(has_head && range.count() == 1))
    need.blocks.push_back({range.end - 1, range.end});
  foreign_.Fetch(call.request().chunk(), access, std::move(need),
                 [this, call, era = access.era](const Result<LayerAccess>& fetched) {
                   if (fetched) return Begin({call, *fetched});
                   const Status current = parts_.eras.CheckEra(era);
                   call.Fail(current.ok() ? fetched.error() : current);
                 });
}

void WritePath::WriteForMove(const WriteCall& call, uint64_t era) {
  Attempt attempt{call, {}};
  attempt.access.era = era;
  Begin(std::move(attempt));
}

void WritePath::WriteForFold(const WriteCall& call, uint64_t era) {
  Attempt attempt{call, {}, /*is_fold=*/true};
  attempt.access.era = era;
  Begin(std::move(attempt));
}

void WritePath::Begin(Attempt attempt) {
  const WriteCall call = attempt.call;
  const v1::ChunkAddress& chunk = call.request().chunk();
  const Result<Assignment> assignment =
      parts_.table.CheckLeaseAndEpoch(PgId(chunk.group()), Epoch(chunk.epoch()));
  if (!assignment.has_value()) return call.Fail(assignment.error());
  const Status admitted = admission_.CheckSessionAndGroup(*assignment, call.request());
  if (!admitted.ok()) return call.Fail(admitted);
  PlacementGroup& group = parts_.groups.Of(*assignment->row);
  attempt.gate = parts_.disk.GateOf(IdOf(chunk));
  group.WhenServing(call.deadline(), [this, attempt = std::move(attempt)](const Status& serving) {
    if (!serving.ok()) return attempt.call.Fail(serving);
    attempt.gate->Order([this, attempt] { Turn(attempt); });
  });
}

void WritePath::OrderAgain(Attempt attempt) {
  ++attempt.repairs;
  attempt.gate->Order([this, attempt] { Turn(attempt); });
}

void WritePath::Turn(const Attempt& attempt) {
  const WriteCall& call = attempt.call;
  const v1::ChunkAddress& chunk = call.request().chunk();
  const ChunkId id = IdOf(chunk);
  const Result<EpochOperation> operation =
      parts_.groups.BeginOperation(PgId(chunk.group()), Epoch(chunk.epoch()));
  if (!operation.has_value()) return call.Fail(operation.error());
  // Not even a retry is answered, because its row may have survived without its bytes.
  if (parts_.disk.AwaitsOtherMember(*operation->assignment.row, id)) {
    return call.Fail(
        Status::Error(ErrorCode::kUnavailable, "chunk {} is waiting for another replica", id));
  }
  if (AnswerRetry(attempt)) return;
  if (attempt.access.is_layered()) return TurnOverBases(attempt, *operation);
  Order(attempt, call, *operation);
}

// The top has all earlier writes by now, so of two writers of a block only the first completes it.
void WritePath::TurnOverBases(const Attempt& attempt, const EpochOperation& operation) {
  const WriteCall& call = attempt.call;
  ChunkStore& store = parts_.disk.store();
  const Result<LayerView> view = LayerView::Load(store, call.request().chunk(), attempt.access);
  if (!view.has_value()) return Refuse(call, view.error());
  std::vector<LayerChunk> unconfirmed = FindUnconfirmed(*view);
  if (!unconfirmed.empty() && call.request().must_exist() && !attempt.has_asked_members) {
    Attempt next = attempt;
    next.has_asked_members = true;
    return ConfirmAbsence(parts_, repair_, *operation.assignment.row, std::move(unconfirmed),
                          [this, next](const Status& status) {
                            if (!status.ok()) return FailForMissingChunk(next.call, status);
                            next.gate->Order([this, next] { Turn(next); });
                          });
  }
  // A hole uncovers the bases. Other members may still have blocks that were just pruned here.
  const auto is_changing = [&](const LayerChunk& layer) {
    return layer.is_frozen && !parts_.disk.GateOf(layer.id)->IsClear(RangeOf(call));
  };
  if (call.request().fill() == v1::WriteChunkRequest::FILL_HOLE &&
      std::ranges::any_of(view->layers(), is_changing)) {
    return call.Fail({ErrorCode::kUnavailable, "a lower layer is being modified"});
  }
  const LayeredWrite write = WriteOverBases(store, *view, call);
  if (write.call.has_value()) return Order(attempt, *write.call, operation);
  const ErrorCode code = write.call.error().code();
  const bool is_damaged = write.damaged_blocks.count() > 0 &&
                          (code == ErrorCode::kCorruption || code == ErrorCode::kIoError);
  // The first and the last block may each need a repair.
  if (!is_damaged || attempt.repairs > kRepairTries) return Refuse(call, write.call.error());
  Repair(attempt, write.damaged_chunk, write.damaged_blocks);
}

void WritePath::Order(const Attempt& attempt, const WriteCall& call,
                      const EpochOperation& operation) {
  const ChunkId id = IdOf(call.request().chunk());
  const ChunkGatePtr& gate = attempt.gate;
  PlacementGroup& group = operation.group;
  const GroupRow& row = *operation.assignment.row;
  const Status allowed = CheckMayOrder(attempt, call, operation.assignment);
  if (!allowed.ok()) return call.Fail(allowed);
  if (parts_.disk.MustHealFirst(row, id)) return Heal(attempt, operation.assignment.row);
  const bool is_missing = call.request().must_exist() && parts_.disk.LacksChunk(id);
  const bool is_new =
      is_missing && call.request().may_create() && attempt.repairs > 0;  // All lack it.
  if (is_missing && !is_new) return FetchMissing(attempt);
  const Result<std::optional<StoredAppend>> append = parts_.disk.store().LastAppend(id);
  if (!append.has_value()) return Refuse(call, append.error());
  const std::optional<ChunkVersion> version = group.NextVersion(row.epoch);
  if (!version.has_value()) {
    return call.Fail(
        Status::Error(ErrorCode::kStaleEpoch, "placement group {} has a newer epoch", row.id));
  }
  OrderedWrite ordered = OrderedAt(call, *version, IsBulk(call, *gate));
  if (is_new) ordered.request.clear_must_exist();
  // The size of a file must not depend on one disk, which may fail together with the mount.
  if (row.active_count() < 2 || parts_.table.cluster_version() < kFewerCommitsClusterVersion)
    ordered.request.clear_append();
  KeepNewerAppend(*append, ordered.request);
  const auto write =
      std::make_shared<PendingWrite>(std::move(ordered), group.ChooseTargets(row, id));
  write->AddCall(call);
  // This comes before the bytes change, so that no read takes them for settled (rule C8).
  gate->AddWrite(write);
  if (const Status written = WriteHere(write->ordered(), attempt.is_fold); !written.ok()) {
    write->Withdraw();
    group.CloseVersion(*version);
    gate->EndWrite(*write, /*done=*/false);
    const bool may_mend =
        attempt.repairs < kRepairTries && MetDamagedBlock(written, call.request(), call.payload());
    return may_mend ? Repair(attempt, id, RangeOf(call)) : Refuse(call, written);
  }
  // A mount that had missed a truncation may have made the chunk look lost.
  if (call.request().may_create()) parts_.disk.damage().RemoveBlocks(id, 0, 0);
  gate->present_blocks = CountBlocks(attempt);
  forwarder_.Forward({write, gate, &group}, call.KeepAlive());
}

uint32_t WritePath::CountBlocks(const Attempt& attempt) {
  const v1::ChunkAddress& chunk = attempt.call.request().chunk();
  if (attempt.access.is_layered()) {
    const Result<LayerView> view = LayerView::Load(parts_.disk.store(), chunk, attempt.access);
    if (view.has_value()) {
      uint32_t count = view->CountShown();
      for (const BlockRange hole : view->FindHoles(parts_.disk.store())) count -= hole.count();
      return count;
    }
  }
  return parts_.disk.store().PresentBlocks(IdOf(chunk)).value_or(0);
}

// A small write takes the way of a large one before it, because it must not overtake that.
bool WritePath::IsBulk(const WriteCall& call, const ChunkGate& gate) const {
  if (call.payload().size() >= min_bulk_bytes_) return true;
  const std::vector<PendingWritePtr> in_flight = gate.Writes();
  return !in_flight.empty() && in_flight.back()->ordered().is_bulk;
}

bool WritePath::AnswerRetry(const Attempt& attempt) {
  const WriteCall& call = attempt.call;
  ChunkGate& gate = *attempt.gate;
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
  const uint32_t blocks = attempt.access.is_layered() ? CountBlocks(attempt) : now.present_blocks;
  call.Reply(forwarder_.MakeAnswer(group, now.version, blocks));
  return true;
}

Status WritePath::CheckMayOrder(const Attempt& attempt, const WriteCall& call,
                                const Assignment& assignment) {
  const v1::ChunkAddress& chunk = call.request().chunk();
  RETURN_IF_ERROR(CheckStillWanted(call));
  RETURN_IF_ERROR(parts_.eras.CheckEra(attempt.access.era));
  // The store knows only of trims that found something to cut.
  if (attempt.gate->WasTrimmedSince(chunk.generation())) {
    return Status::Error(ErrorCode::kStaleGeneration, "chunk {} was truncated", IdOf(chunk));
  }
  if (attempt.is_fold) return admission_.CheckSessionAndGroup(assignment, call.request());
  return admission_.Admit(assignment, call.request(), RangeOf(call), attempt.access.is_layered());
}

Status WritePath::WriteHere(const OrderedWrite& write, bool uses_reserve) {
  const std::vector<uint32_t> crcs = ToVector(write.request.crcs());
  ChunkWrite here = StoreWriteOf(write.request, write.data, crcs);
  here.version = write.version;
  here.ordered = uses_reserve;
  Status status = parts_.disk.store().Write(here);
  parts_.disk.StopIfFailed(status);
  if (status.ok()) parts_.disk.NoteWritten();
  return status;
}

// A write that started the chunk afresh would turn its other blocks into zeros (rule C10).
void WritePath::FetchMissing(const Attempt& attempt) {
  parts_.workers.urgent.Submit([this, attempt] {
    const WriteCall& call = attempt.call;
    const v1::ChunkAddress& chunk = call.request().chunk();
    const Status fetched =
        attempt.repairs < kRepairTries
            ? repair_.RepairMissing(PgId(chunk.group()), Epoch(chunk.epoch()), IdOf(chunk),
                                    chunk.generation(), call.request().may_create())
            : Status(ErrorCode::kUnavailable, "the chunk is still missing after repeated attempts");
    fetched.ok() ? OrderAgain(attempt) : FailForMissingChunk(call, fetched);
  });
}

// This copy alone would keep what is left of a write that was refused (rule C6).
void WritePath::Heal(const Attempt& attempt, const GroupRowPtr& row) {
  parts_.workers.urgent.Submit([this, attempt, row] {
    const Status healed = attempt.repairs < kRepairTries
                              ? repair_.HealTornChunk(*row, IdOf(attempt.call.request().chunk()))
                              : Status(ErrorCode::kUnavailable, "the chunk is still unverified");
    healed.ok() ? OrderAgain(attempt) : attempt.call.Fail(healed);
  });
}

void WritePath::Repair(const Attempt& attempt, ChunkId id, BlockRange range) {
  parts_.workers.urgent.Submit([this, attempt, id, range] {
    const v1::ChunkAddress& chunk = attempt.call.request().chunk();
    const Status repaired =
        repair_.RepairRange(PgId(chunk.group()), Epoch(chunk.epoch()), id, range);
    repaired.ok() ? OrderAgain(attempt) : attempt.call.Fail(repaired);
  });
}

// Another member will lead in place of a disk that has failed, so the mount is to ask again.
void WritePath::Refuse(const WriteCall& call, const Status& status) {
  parts_.disk.StopIfFailed(status);
  const bool has_failed = status.code() == ErrorCode::kDiskFailed;
  call.Fail(has_failed ? Status(ErrorCode::kUnavailable, status.message()) : status);
}

}  // namespace cairn
