#include "chunkserver/replication/write_path.h"

#include <algorithm>
#include <utility>

#include "chunkserver/replication/block_repair.h"
#include "chunkserver/replication/copied_write.h"
#include "chunkserver/replication/seeded_bug.h"
#include "chunkserver/replication/wire.h"

namespace cairn {
namespace {

constexpr int kRepairTries = 2;

BlockRange RangeOf(const WriteCall& call) {
  return BlocksOf(call.request().offset(), LengthOf(call.request(), call.payload()));
}

v1::ReplicateRequest::Sync SyncFor(const v1::WriteChunkRequest& request) {
  if (request.sync()) return v1::ReplicateRequest::SYNC_CHUNK;
  return request.may_create() ? v1::ReplicateRequest::SYNC_INDEX : v1::ReplicateRequest::SYNC_NONE;
}

PendingWritePtr MakePending(const WriteCall& call, ChunkVersion version) {
  auto write = std::make_shared<PendingWrite>();
  write->request = call.request();
  write->request.mutable_chunk()->clear_token();  // members believe their primary
  write->id = IdOf(write->request.chunk());
  write->group = PgId(write->request.chunk().group());
  write->version = version;
  write->range = RangeOf(call);
  write->session = SessionId(write->request.chunk().session());
  write->sequence = write->request.sequence();
  write->data = call.payload();
  write->sync = SyncFor(call.request());
  absl::MutexLock lock(&write->mu);
  write->calls.push_back(call);
  write->syncing_here = write->sync != v1::ReplicateRequest::SYNC_NONE;
  return write;
}

void AnswerIfDue(PendingWrite& write) {
  absl::ReleasableMutexLock lock(&write.mu);
  if (!write.answer.has_value() || write.syncing_here) return;
  v1::WriteChunkResponse answer = *write.answer;
  answer.set_index_synced(write.synced_here && write.synced_elsewhere);
  answer.set_synced(answer.index_synced() && write.sync == v1::ReplicateRequest::SYNC_CHUNK);
  const std::vector<WriteCall> calls = std::exchange(write.calls, {});
  lock.Release();
  for (const WriteCall& call : calls) call.Reply(answer);
}

// Nobody was told of the write, so it was never ordered.
void Withdraw(PendingWrite& write) {
  absl::MutexLock lock(&write.mu);
  write.finished = true;
  for (PendingWrite::Target& target : write.targets) {
    if (target.counted != nullptr) target.counted->SendEnded(true);
  }
}

}  // namespace

void WritePath::Write(const WriteCall& call) {
  context_.pace.NoteClient();
  if (call.request().has_copy()) {
    return FetchCopied(context_, call, [this](const WriteCall& fetched) { Write(fetched); });
  }
  const v1::ChunkAddress& chunk = call.request().chunk();
  const PgId group(chunk.group());
  const Result<Standing> standing = context_.table.Stand(group, Epoch(chunk.epoch()));
  if (!standing.has_value()) return call.Fail(standing.error());
  const Status admitted = admission_.Admit(*standing, call.request(), RangeOf(call));
  if (!admitted.ok()) return call.Fail(admitted);
  context_.primaries.WhenReady(group, call.deadline(), [this, call](const Status& ready) {
    if (!ready.ok()) return call.Fail(ready);
    const ChunkGatePtr gate = context_.gates.Get(IdOf(call.request().chunk()));
    gate->Order([this, call, gate] { Turn(call, gate, 0); });
  });
}

void WritePath::Turn(const WriteCall& call, const ChunkGatePtr& gate, int tries) {
  const v1::ChunkAddress& chunk = call.request().chunk();
  const PgId group(chunk.group());
  const Epoch epoch(chunk.epoch());
  const EpochBarrier::Pass pass(context_.barrier, group, epoch);
  const Result<Standing> standing = context_.table.Stand(group, epoch);
  if (!standing.has_value()) return call.Fail(standing.error());
  // Not even a retry is answered, because its row may have survived without its bytes.
  if (context_.AwaitsOtherMember(*standing->group, IdOf(chunk))) {
    return call.Fail(Status::Error(ErrorCode::kUnavailable, "chunk {} waits for another member",
                                   IdOf(chunk)));
  }
  if (AnswerRetry(call, *gate)) return;
  if (call.deadline().Passed()) {
    return call.Fail(Status::Error(ErrorCode::kDeadlineExceeded, "the caller has given up"));
  }
  // The store knows only of trims that found something to cut; members take what a cut leaves.
  if (gate->WasTrimmedSince(chunk.generation())) {
    return call.Fail(
        Status::Error(ErrorCode::kStaleGeneration, "chunk {} was trimmed", IdOf(chunk)));
  }
  const Status admitted = admission_.Admit(*standing, call.request(), RangeOf(call));
  if (!admitted.ok()) return call.Fail(admitted);
  if (call.request().must_exist() && context_.LacksChunk(IdOf(chunk))) {
    return FetchMissing(call, gate, tries);
  }
  const std::optional<ChunkVersion> version = context_.primaries.NextVersion(group, epoch);
  if (!version.has_value()) {
    return call.Fail(Status::Error(ErrorCode::kStaleEpoch, "group {} has moved on", group));
  }
  const PendingWritePtr write = MakePending(call, *version);
  {
    absl::MutexLock lock(&write->mu);
    for (WriteTarget& target : context_.primaries.Targets(*standing->group, write->id)) {
      write->targets.push_back({target.server, {}, 0, std::move(target.counted)});
    }
  }
  // Before the bytes change, so that no read takes them for settled (rule C8).
  gate->AddWrite(write);
  if (const Status written = WriteHere(*write); !written.ok()) {
    Withdraw(*write);
    gate->EndWrite(*write, false);
    return LocalFailed(call, gate, tries, written);
  }
  // A mount that had missed a truncation may have made the chunk look lost.
  if (write->request.may_create()) context_.damage.RemoveBlocks(write->id, 0, 0);
  gate->present_blocks = context_.store.PresentBlocks(write->id).value_or(0);
  {
    absl::MutexLock lock(&mu_);
    pending_[group][write] = gate;
  }
  SendFirst(write, gate);
  if (write->sync != v1::ReplicateRequest::SYNC_NONE) {
    context_.disk.Submit([this, write] { SyncHere(write); });
  }
  Evaluate(write, gate);
}

// A write that started the chunk afresh would turn its other blocks into zeros (rule C10).
void WritePath::FetchMissing(const WriteCall& call, const ChunkGatePtr& gate, int tries) {
  context_.urgent.Submit([this, call, gate, tries] {
    const v1::ChunkAddress& chunk = call.request().chunk();
    const Status fetched = tries < kRepairTries
                               ? repair_.RepairMissing(PgId(chunk.group()), Epoch(chunk.epoch()),
                                                       IdOf(chunk), chunk.generation())
                               : Status(ErrorCode::kUnavailable, "the chunk keeps vanishing");
    // The mount may have missed a truncation, and this code makes it ask before it gives up.
    if (fetched.code() == ErrorCode::kIoError) {
      return call.Fail(Status(ErrorCode::kChunkMissing, fetched.message()));
    }
    if (!fetched.ok()) return call.Fail(fetched);
    gate->Order([this, call, gate, tries] { Turn(call, gate, tries + 1); });
  });
}

// If this fails, the reply says that the write is not synced, and the client's Sync gets the error.
void WritePath::SyncHere(const PendingWritePtr& write) {
  const Status status = context_.SyncAfterWrite(write->id, write->sync);
  {
    absl::MutexLock lock(&write->mu);
    write->syncing_here = false;
    write->synced_here = status.ok();
  }
  AnswerIfDue(*write);
}

bool WritePath::AnswerRetry(const WriteCall& call, ChunkGate& gate) {
  const ChunkId id = IdOf(call.request().chunk());
  const WriteKey key{SessionId(call.request().chunk().session()), call.request().sequence()};
  if (key.session.value == 0 || ReplicationBugIs(ReplicationBug::kRetryRunAgain)) return false;
  if (const PendingWritePtr write = gate.FindWrite(key); write != nullptr) {
    absl::MutexLock lock(&write->mu);
    if (!write->finished) {
      write->calls.push_back(call);
      return true;
    }
  }
  if (!gate.asked_store) {
    const Result<std::optional<ChunkInfo>> info = context_.store.Info(id);
    if (info.has_value() && info->has_value()) {
      gate.RememberFinished({(*info)->last_session, (*info)->last_sequence});
    }
    gate.asked_store = true;
  }
  // A ready group's copies were compared: what this one has finished, all active members have.
  if (!gate.WasFinished(key)) return false;
  v1::WriteChunkResponse answer = context_.WriteAnswer(PgId(call.request().chunk().group()));
  answer.set_present_blocks(context_.store.PresentBlocks(id).value_or(0));
  call.Reply(answer);
  return true;
}

Status WritePath::WriteHere(const PendingWrite& write) {
  const std::vector<uint32_t> crcs = ToVector(write.request.crcs());
  ChunkWrite here = StoreWriteOf(write.request, write.data, crcs);
  here.version = write.version;
  const Status status = context_.store.Write(here);
  context_.HeardStore(status);
  return status;
}

void WritePath::LocalFailed(const WriteCall& call, const ChunkGatePtr& gate, int tries,
                            const Status& status) {
  if (status.code() == ErrorCode::kDiskFailed) {
    return call.Fail(Status::Error(ErrorCode::kUnavailable, "{}", status.message()));
  }
  const v1::WriteChunkRequest& request = call.request();
  const bool own_block_is_bad =
      status.code() == ErrorCode::kCorruption &&
      CrcsMatch(request.offset(), call.payload().bytes(), ToVector(request.crcs()));
  if (!own_block_is_bad || tries >= kRepairTries) return call.Fail(status);
  // The write covers a part of a block whose other part is damaged here: mend it from a copy first.
  context_.urgent.Submit([this, call, gate, tries] {
    const v1::ChunkAddress& chunk = call.request().chunk();
    const Status repaired =
        repair_.RepairRange(PgId(chunk.group()), Epoch(chunk.epoch()), IdOf(chunk),
                            RangeOf(call));
    if (!repaired.ok()) return call.Fail(repaired);
    gate->Order([this, call, gate, tries] { Turn(call, gate, tries + 1); });
  });
}

void WritePath::Evaluate(const PendingWritePtr& write, const ChunkGatePtr& gate) {
  const Required required = context_.primaries.RequiredForWrite(write->group, write->id);
  if (required.standing.role != OwnRole::kPrimary) {
    return End(write, gate,
               Status::Error(ErrorCode::kStaleEpoch, "group {} has moved on", write->group));
  }
  std::vector<ServerId> joined;
  bool complete = true;
  bool others_synced = required.standing.group->epoch == write->version.epoch;
  {
    absl::MutexLock lock(&write->mu);
    if (write->finished) return;
    for (const ServerId server : required.servers) {
      const auto target =
          std::find_if(write->targets.begin(), write->targets.end(),
                       [&](const PendingWrite::Target& t) { return t.server == server; });
      if (target == write->targets.end()) {
        write->targets.push_back({server, PendingWrite::Sent::kFailed, 0, nullptr});
        joined.push_back(server);
        complete = false;
      } else if (target->state == PendingWrite::Sent::kFailed &&
                 ReplicationBugIs(ReplicationBug::kFailedMemberIgnored)) {
        continue;
      } else if (target->state != PendingWrite::Sent::kDone) {
        complete = false;
      } else if (!target->synced) {
        others_synced = false;
      }
    }
  }
  for (const ServerId server : joined) ResendLater(write, gate, server, 0);
  // Once the epoch is activated the table changes, and this is asked again.
  if (complete && required.activated()) End(write, gate, OkStatus(), others_synced);
}

void WritePath::End(const PendingWritePtr& write, const ChunkGatePtr& gate, const Status& status,
                    bool others_synced) {
  std::vector<WriteCall> failed;
  {
    absl::MutexLock lock(&write->mu);
    if (write->finished) return;
    write->finished = true;
    if (!status.ok()) failed.swap(write->calls);
  }
  {
    absl::MutexLock lock(&mu_);
    const auto found = pending_.find(write->group);
    if (found != pending_.end()) {
      found->second.erase(write);
      if (found->second.empty()) pending_.erase(found);
    }
  }
  gate->EndWrite(*write, status.ok());
  for (const WriteCall& call : failed) call.Fail(status);
  if (!status.ok()) return;
  v1::WriteChunkResponse answer = context_.WriteAnswer(write->group);
  answer.set_present_blocks(gate->present_blocks);
  {
    absl::MutexLock lock(&write->mu);
    write->answer = std::move(answer);
    write->synced_elsewhere = others_synced;
  }
  AnswerIfDue(*write);
}

void WritePath::GroupChanged(PgId group) {
  std::vector<std::pair<PendingWritePtr, ChunkGatePtr>> writes;
  {
    absl::MutexLock lock(&mu_);
    const auto found = pending_.find(group);
    if (found == pending_.end()) return;
    writes.assign(found->second.begin(), found->second.end());
  }
  std::sort(writes.begin(), writes.end(),
            [](const auto& a, const auto& b) { return a.first->version < b.first->version; });
  for (const auto& [write, gate] : writes) {
    Evaluate(write, gate);
    std::vector<ServerId> failed;
    {
      absl::MutexLock lock(&write->mu);
      for (const PendingWrite::Target& target : write->targets) {
        if (target.state == PendingWrite::Sent::kFailed) failed.push_back(target.server);
      }
    }
    for (const ServerId server : failed) ResendLater(write, gate, server, 0);
  }
}

}  // namespace cairn
