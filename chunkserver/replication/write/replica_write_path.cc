#include "chunkserver/replication/write/replica_write_path.h"

#include <algorithm>

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/trimmed_write.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/write/chain_relay.h"
#include "chunkserver/replication/write/removal_path.h"

namespace cairn {
namespace {

constexpr int kReplicaRepairTries = 2;

ChunkWrite WriteOf(const ReplicateCall& call, const std::vector<uint32_t>& crcs) {
  ChunkWrite write = StoreWriteOf(call.request().write(), call.payload(), crcs);
  write.version = {Epoch(call.request().version_epoch()), call.request().version_counter()};
  write.ordered = true;
  return write;
}

// Returns whether a removal or a trim that the writer did not know has taken the whole chunk.
bool IsRemoved(const ChunkGate& gate, const ChunkWrite& write) {
  if (gate.WasFileRemoved(write.file.generation)) return true;
  return gate.WasTrimmedSince(write.file.generation) && EndAfterTrim(*gate.trim, write) == 0;
}

// A relayed write can arrive long after the primary has sent it again, and after its chunk was
// removed. It must not bring the chunk back (rule C9).
bool IsLateRelay(const ReplicateCall& call, const EpochOperation& operation, const ChunkGate& gate,
                 ChunkVersion version) {
  if (call.request().primary() == 0 || ReplicationBugIs(ReplicationBug::kLateRelayApplied)) {
    return false;
  }
  return version <= gate.newest_replicated ||
         operation.group.IsCommitted(operation.assignment.row->epoch, version);
}

}  // namespace

void ReplicaWritePath::Replicate(const ReplicateCall& call) {
  parts_.disk.throttle().NoteClient();
  parts_.peer_health.writer_rates().NoteWrite(call.request().write(), SystemClock().Now());
  const Result<ReplicateCall> own =
      call.request().chain().empty() ? call : RelayWrite(parts_, call);
  if (!own.has_value()) return call.Fail(own.error());
  const v1::ChunkAddress& chunk = call.request().write().chunk();
  const Attempt attempt{*own, parts_.disk.GateOf(IdOf(chunk)),
                        parts_.groups.NoteArrival(PgId(chunk.group()), IdOf(chunk))};
  attempt.gate->Order([this, attempt] { Turn(attempt); });
}

void ReplicaWritePath::OrderAgain(Attempt attempt) {
  ++attempt.repairs;
  attempt.gate->Order([this, attempt] { Turn(attempt); });
}

void ReplicaWritePath::Turn(const Attempt& attempt) {
  const ReplicateCall& call = attempt.call;
  const ChunkGatePtr& gate = attempt.gate;
  const v1::ChunkAddress& chunk = call.request().write().chunk();
  const Result<EpochOperation> operation =
      parts_.groups.BeginOperation(PgId(chunk.group()), Epoch(chunk.epoch()));
  if (!operation.has_value()) return call.Fail(operation.error());
  const Result<ChunkVersion> here = Prepare(call, *operation, *gate);
  if (!here.has_value()) return call.Fail(here.error());
  const std::vector<uint32_t> crcs = ToVector(call.request().write().crcs());
  const ChunkWrite write = WriteOf(call, crcs);
  if (write.version <= *here || IsLateRelay(call, *operation, *gate, write.version))
    return Confirm(call, *gate);
  if (call.request().must_exist() && !IsRemoved(*gate, write) && parts_.disk.LacksChunk(write.id)) {
    return FetchAndRetry(attempt);
  }
  const ChunkWrite stored = operation->assignment.role == OwnRole::kSyncing
                                ? parts_.disk.provisional().Mark(write, parts_.table.self())
                                : write;
  const Status status = gate->WasTrimmedSince(write.file.generation)
                            ? WriteTrimmed(stored, *gate->trim)
                            : parts_.disk.store().Write(stored);
  parts_.disk.StopIfFailed(status);
  if (!status.ok()) return RepairAndRetry(attempt, status);
  parts_.disk.NoteWritten();
  gate->known_version = gate->newest_replicated = write.version;
  operation->group.NoteStored(write.version);
  // Should this server become the primary, all that it has by then is finished.
  gate->RememberFinished({write.session, write.sequence});
  Confirm(call, *gate);
}

Result<ChunkVersion> ReplicaWritePath::Prepare(const ReplicateCall& call,
                                               const EpochOperation& operation, ChunkGate& gate) {
  const v1::ReplicateRequest& request = call.request();
  const ChunkId id = IdOf(request.write().chunk());
  RETURN_IF_ERROR(CheckTakesChanges(operation, OrderedBy(call)));
  RETURN_IF_ERROR(CheckSentByMember(*operation.assignment.row, parts_.table.self(),
                                    ServerId(call.peer().hello.server())));
  if (request.has_trim() && !gate.KnowsTrim(request.trim().generation())) {
    RETURN_IF_ERROR(RemoveHere(parts_.disk, operation.group, gate, id, FileOf(request.trim()),
                               /*whole=*/false));
  }
  if (!gate.known_version.has_value()) {
    ASSIGN_OR_RETURN(const std::optional<ChunkInfo> info, parts_.disk.store().Info(id));
    gate.known_version = info.has_value() ? info->version : ChunkVersion{};
  }
  const ChunkVersion after{Epoch(request.after_epoch()), request.after_counter()};
  if (after > *gate.known_version && !ReplicationBugIs(ReplicationBug::kGapApplied)) {
    return Fail(ErrorCode::kBusy, "an earlier write to chunk {} is missing", id);
  }
  return *gate.known_version;
}

Status ReplicaWritePath::WriteTrimmed(ChunkWrite write, const FileState& trim) {
  if (!CrcsMatch(write.offset, write.data, write.crcs)) {
    return Status::Error(ErrorCode::kCorruption, "checksum mismatch in the data for chunk {}",
                         write.id);
  }
  const uint64_t end = EndAfterTrim(trim, write);
  write.file = trim;
  if (end <= write.offset) return TakeVersion(write);
  std::vector<uint32_t> crcs;
  return parts_.disk.store().Write(ClipWrite(std::move(write), end, crcs));
}

Status ReplicaWritePath::TakeVersion(const ChunkWrite& write) {
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> here, parts_.disk.store().Info(write.id));
  if (!here.has_value()) return OkStatus();
  BlockInstall install;
  install.info = *here;
  install.info.version = write.version;
  install.info.generation = std::max(here->generation, write.file.generation);
  install.info.last_session = write.session;
  install.info.last_sequence = write.sequence;
  install.info.append = write.append;
  install.group = write.group;
  install.chunk_size = here->chunk_size;
  return parts_.disk.store().InstallBlocks(install);
}

void ReplicaWritePath::Confirm(const ReplicateCall& call, const ChunkGate& gate) {
  const v1::ChunkAddress& chunk = call.request().write().chunk();
  v1::ReplicateResponse response;
  response.set_available_bytes(parts_.disk.space().available_bytes());
  response.set_near_full(parts_.disk.space().near_full());
  response.set_has_mapped_reserve(parts_.disk.space().has_mapped_reserve());
  if (v1::WriterLoad load = parts_.peer_health.writer_rates().OwnLoad(); load.mounts() > 0) {
    *response.mutable_writers() = std::move(load);
  }
  if (gate.WasTrimmedSince(chunk.generation())) *response.mutable_trim() = AddressOf(*gate.trim);
  if (call.request().sync() == v1::ReplicateRequest::SYNC_NONE) return call.Reply(response);
  response.set_synced(true);
  parts_.disk.queue().SubmitFromTask(DiskWork::kSync, [this, call, id = IdOf(chunk), response] {
    const Status synced = parts_.disk.SyncAfterWrite(id, call.request().sync());
    synced.ok() ? call.Reply(response) : call.Fail(synced);
  });
}

// A write that started the chunk afresh would turn its other blocks into zeros (rule C10). The
// primary's copy has this write already, and perhaps later ones.
void ReplicaWritePath::FetchAndRetry(const Attempt& attempt) {
  const ChunkId id = IdOf(attempt.call.request().write().chunk());
  if (attempt.repairs >= kReplicaRepairTries) {
    return attempt.call.Fail(
        Status::Error(ErrorCode::kBusy, "chunk {} is missing on this disk", id));
  }
  parts_.workers.urgent.Submit([this, attempt, id] {
    // A copy fails if a later write changes the chunk meanwhile. The primary then sends this write
    // again, and reports this member only if that goes on.
    const Status fetched = FetchFromPrimary(attempt.call, attempt.gate);
    if (fetched.ok()) return OrderAgain(attempt);
    attempt.call.Fail(Status::Error(ErrorCode::kBusy, "chunk {} is missing: {}", id, fetched));
  });
}

Status ReplicaWritePath::FetchFromPrimary(const ReplicateCall& call, const ChunkGatePtr& gate) {
  const v1::ChunkAddress& chunk = call.request().write().chunk();
  const ChunkId id = IdOf(chunk);
  const ServerId primary = OrderedBy(call);
  const HeldChunk held(gate, Deadline::After(kHoldWait));
  if (!held.ok()) return Status::Error(ErrorCode::kBusy, "chunk {} is being written", id);
  ASSIGN_OR_RETURN(const EpochOperation operation,
                   parts_.groups.BeginOperation(PgId(chunk.group()), Epoch(chunk.epoch())));
  RETURN_IF_ERROR(CheckSentByPrimary(operation.assignment, primary));
  if (IsRemoved(*gate, WriteOf(call, {})) || !parts_.disk.LacksChunk(id)) return OkStatus();
  gate->NoteChanged();
  const auto alive = call.KeepAlive();
  // The primary may not have heard of a trim that has come here (rule C9).
  return repair_.CopyMissing(*operation.assignment.row, id, primary, gate->trim);
}

void ReplicaWritePath::RepairAndRetry(const Attempt& attempt, const Status& status) {
  attempt.gate->known_version.reset();
  if (attempt.repairs >= kReplicaRepairTries ||
      !MetDamagedBlock(status, attempt.call.request().write(), attempt.call.payload())) {
    return attempt.call.Fail(status);
  }
  parts_.workers.urgent.Submit([this, attempt] {
    const ReplicateCall& call = attempt.call;
    const v1::WriteChunkRequest& write = call.request().write();
    const Status mended = repair_.RepairRange(
        PgId(write.chunk().group()), Epoch(write.chunk().epoch()), IdOf(write.chunk()),
        BlocksOf(write.offset(), LengthOf(write, call.payload())));
    if (!mended.ok()) return call.Fail(mended);
    if (attempt.arrival == nullptr) return OrderAgain(attempt);
    // On a syncing member a later write may have been applied meanwhile, and this one would then
    // pass for applied too (rule C6).
    call.Fail(Status::Error(ErrorCode::kBusy, "chunk {} had to be repaired", IdOf(write.chunk())));
  });
}

}  // namespace cairn
