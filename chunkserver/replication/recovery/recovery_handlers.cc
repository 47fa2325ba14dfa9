#include "chunkserver/replication/recovery/recovery_handlers.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/core/copy_cost.h"
#include "chunkserver/replication/core/trimmed_write.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/peers/block_hashes.h"

namespace cairn {
namespace {

constexpr size_t kListLimit = 10000;
// The primary holds the chunk meanwhile, and must hear of a failure before its call ends.
constexpr Duration kSourceWait = std::chrono::seconds(1);

Result<std::vector<ChunkInfo>> ListFromStore(ChunkStore& store,
                                             const v1::ListChunksRequest& request, size_t limit) {
  if (request.named().size() > int{kListLimit}) {
    return Fail(ErrorCode::kTooLarge, "too many chunks: {} (maximum {})", request.named_size(),
                kListLimit);
  }
  if (!request.named().empty() || request.with_content_sum()) {
    std::vector<ChunkInfo> infos;
    for (const v1::ChunkName& name : request.named()) {
      ASSIGN_OR_RETURN(const auto info, store.Info({InodeId(name.inode()), name.index()}));
      if (info.has_value()) infos.push_back(*info);
    }
    return infos;
  }
  std::optional<ChunkId> after;
  if (request.after_inode() != 0) {
    after = ChunkId{InodeId(request.after_inode()), request.after_index()};
  }
  const PgId group(request.group());
  return request.unsealed_only() ? store.ListUnsealed(group, after, limit)
                                 : store.List(group, after, limit);
}

v1::FetchBlocksRequest FetchRequestFor(const v1::InstallBlocksRequest& install) {
  v1::FetchBlocksRequest fetch;
  fetch.set_group(install.group());
  fetch.set_epoch(install.epoch());
  fetch.set_inode(install.summary().inode());
  fetch.set_index(install.summary().index());
  fetch.set_first_block(install.first_block());
  fetch.set_block_count(static_cast<uint32_t>(install.crcs_size()));
  *fetch.mutable_charge() = install.charge();
  return fetch;
}

// Returns the source's answer if it has sent exactly the blocks that the primary has.
std::optional<v1::FetchBlocksResponse> AcceptFetched(const v1::InstallBlocksRequest& install,
                                                     const Result<RawReply>& reply) {
  if (!reply.has_value()) return std::nullopt;
  const std::vector<uint32_t> crcs = ToVector(install.crcs());
  const std::span<const std::byte> data = reply->payload.bytes();
  if (data.size() != crcs.size() * kBlockSize || !CrcsMatch(0, data, crcs)) return std::nullopt;
  Result<v1::FetchBlocksResponse> response = reply->Parse<v1::FetchBlocksResponse>();
  if (!response.has_value()) return std::nullopt;
  return *std::move(response);
}

}  // namespace

Status RecoveryHandlers::CheckMember(PgId group, Epoch epoch, const PeerIdentity& peer) const {
  ASSIGN_OR_RETURN(const Assignment assignment, parts_.table.CheckLeaseAndEpoch(group, epoch));
  return CheckSentByMember(*assignment.row, parts_.table.self(), ServerId(peer.hello.server()));
}

void RecoveryHandlers::ListChunks(const ListChunksCall& call) {
  parts_.workers.disk.Submit(call.deadline(), [this, call] {
    const v1::ListChunksRequest& request = call.request();
    const PgId group(request.group());
    const Status allowed = CheckMember(group, Epoch(request.epoch()), call.peer());
    if (!allowed.ok()) return call.Fail(allowed);
    const size_t limit = std::min<size_t>(std::max<uint32_t>(request.limit(), 1), kListLimit);
    const Result<std::vector<ChunkInfo>> infos = ListFromStore(parts_.disk.store(), request, limit);
    if (!infos.has_value()) return call.Fail(infos.error());
    const std::vector<ChunkId> suspects = parts_.disk.store().Suspects(group);
    v1::ListChunksResponse response;
    for (const ChunkInfo& info : *infos) {
      v1::ChunkSummary& summary = *response.add_chunks();
      summary = SummaryOf(info);
      summary.set_suspect(std::find(suspects.begin(), suspects.end(), info.id) != suspects.end());
    }
    response.set_end(infos->size() < limit);
    response.set_sum(parts_.disk.store().Usage(group).sum);
    if (request.with_content_sum()) {
      const Result<GroupChanges> changes = parts_.disk.store().ListChanges(group, {});
      if (changes.has_value()) response.set_content_sum(changes->content_sum);
    }
    call.Reply(response);
  });
}

void RecoveryHandlers::ListBlocks(const ListBlocksCall& call) {
  const ChunkId id{InodeId(call.request().inode()), call.request().index()};
  const Arrival arrival = parts_.groups.NoteArrival(PgId(call.request().group()), id);
  parts_.workers.disk.Submit(call.deadline(), [this, call, id, arrival] {
    const v1::ListBlocksRequest& request = call.request();
    Status allowed = CheckMember(PgId(request.group()), Epoch(request.epoch()), call.peer());
    if (allowed.ok()) allowed = WaitForEarlier(arrival, call.deadline());
    if (!allowed.ok()) return call.Fail(allowed);
    const Result<std::optional<ChunkBlocks>> blocks = parts_.disk.store().Blocks(id);
    if (!blocks.has_value()) return call.Fail(blocks.error());
    v1::ListBlocksResponse response;
    response.set_absent(!blocks->has_value());
    response.set_serves_hashes(true);
    const bool needs_all =
        guard_.DemandWholeCopy(PgId(request.group()), id, ServerId(call.peer().hello.server()));
    if (blocks->has_value()) {
      const ChunkBlocks& found = **blocks;
      *response.mutable_summary() = SummaryOf(found.info);
      response.mutable_crcs()->Add(found.crcs.begin(), found.crcs.end());
      response.set_present(PackBits(found.present));
      response.set_suspect(PackBits(needs_all ? found.present : found.suspect));
    }
    call.Reply(response);
  });
}

void RecoveryHandlers::FetchBlocks(const FetchBlocksCall& call) {
  parts_.workers.disk.Submit(call.deadline(), [this, call] {
    const v1::FetchBlocksRequest& request = call.request();
    const Status allowed = CheckMember(PgId(request.group()), Epoch(request.epoch()), call.peer());
    if (!allowed.ok()) return call.Fail(allowed);
    if (request.only_hashes()) return call.Finish(AnswerHashRequest(parts_.disk, request));
    Result<ChunkRead> read = FetchFromStore(parts_.disk.store(), request);
    if (!read.has_value()) return call.Fail(read.error());
    v1::FetchBlocksResponse response;
    response.mutable_crcs()->Add(read->crcs.begin(), read->crcs.end());
    response.set_version_epoch(read->version.epoch.value);
    response.set_version_counter(read->version.counter);
    if (request.has_charge()) {
      response.set_rest_us(MicrosecondsOf(parts_.disk.throttle().ChargeSending(
          read->data.size(), TimeOfMicroseconds(request.charge().cost_us()),
          parts_.table.settings().copy_bytes_per_second())));
    }
    call.Reply(response, std::move(read->data));
  });
}

void RecoveryHandlers::InstallBlocks(const InstallBlocksCall& call) {
  const Arrival arrival =
      parts_.groups.NoteArrival(PgId(call.request().group()), InfoOf(call.request().summary()).id);
  if (call.request().source() != 0) return FetchAndInstall(call, arrival);
  parts_.workers.installs.Submit(call.deadline(), [this, call, arrival] {
    InstallAndReply(call, arrival, call.payload(), Duration::zero());
  });
}

Result<EpochOperation> RecoveryHandlers::BeginBackfillStep(PgId group, Epoch epoch,
                                                           const PeerIdentity& peer) {
  Result<EpochOperation> operation = parts_.groups.BeginOperation(group, epoch);
  RETURN_IF_ERROR(operation);
  RETURN_IF_ERROR(CheckTakesChanges(*operation, ServerId(peer.hello.server())));
  if (operation->assignment.role != OwnRole::kSyncing) return Fail(NoBackfillBegun(group));
  return operation;
}

// No thread waits for the source. The call keeps its ticket, so nothing overtakes it (rule C6).
void RecoveryHandlers::FetchAndInstall(const InstallBlocksCall& call, const Arrival& arrival) {
  const v1::InstallBlocksRequest& request = call.request();
  const ServerId source(request.source());
  const Result<EpochOperation> operation =
      BeginBackfillStep(PgId(request.group()), Epoch(request.epoch()), call.peer());
  if (!operation.has_value()) return call.Fail(operation.error());
  if (!operation->assignment.row->IsActive(source)) {
    return call.Fail(Status::Error(ErrorCode::kInvalidArgument, "server {} is not active", source));
  }
  // An old primary would not verify the source's bytes (rule C15), so it has to send its own.
  if (guard_.HasOldPrimary(*operation->assignment.row)) {
    v1::InstallBlocksResponse refusal;
    refusal.set_source_failed(true);
    return call.Reply(refusal);
  }
  const auto fetched = [this, call, arrival, alive = call.KeepAlive()](Result<RawReply> reply) {
    parts_.workers.installs.Submit(
        call.deadline(), [this, call, arrival, reply = std::move(reply)] {
          if (const auto answer = AcceptFetched(call.request(), reply)) {
            return InstallAndReply(call, arrival, reply->payload,
                                   TimeOfMicroseconds(answer->rest_us()));
          }
          v1::InstallBlocksResponse response;
          response.set_source_failed(true);
          call.Reply(response);
        });
  };
  parts_.peers.CallBulkAsync(source, v1::CHUNK_FETCH_BLOCKS, FetchRequestFor(request), {},
                             Deadline::WithoutProgress(kSourceWait), fetched);
}

void RecoveryHandlers::InstallAndReply(const InstallBlocksCall& call, const Arrival& arrival,
                                       const Payload& data, Duration source_rest) {
  Status installed = WaitForEarlier(arrival, call.deadline());
  if (installed.ok()) installed = Install(call, data);
  parts_.disk.StopIfFailed(installed);
  if (!installed.ok()) return call.Fail(installed);
  v1::InstallBlocksResponse response;
  if (call.request().has_charge()) {
    const Duration own_rest = ChargeReceiving(data.size(), call.request().charge());
    response.set_rest_us(MicrosecondsOf(std::max(own_rest, source_rest)));
  }
  call.Reply(response);
}

Duration RecoveryHandlers::ChargeReceiving(uint64_t bytes, const v1::CopyCharge& charge) {
  return parts_.disk.throttle().ChargeReceiving(bytes, TimeOfMicroseconds(charge.cost_us()),
                                                parts_.table.settings().copy_bytes_per_second());
}

void RecoveryHandlers::InstallChunks(const InstallChunksCall& call) {
  std::vector<Arrival> arrivals;
  for (const v1::WholeChunk& chunk : call.request().chunks()) {
    arrivals.push_back(
        parts_.groups.NoteArrival(PgId(call.request().group()), InfoOf(chunk.summary()).id));
  }
  parts_.workers.installs.Submit(call.deadline(), [this, call, arrivals = std::move(arrivals)] {
    for (const Arrival& arrival : arrivals) {
      const Status waited = WaitForEarlier(arrival, call.deadline());
      if (!waited.ok()) return call.Fail(waited);
    }
    v1::InstallChunksResponse response;
    std::span<const std::byte> left = call.payload().bytes();
    for (const v1::WholeChunk& chunk : call.request().chunks()) {
      const size_t size_bytes = static_cast<size_t>(chunk.crcs_size()) * kBlockSize;
      const Result<bool> installed = InstallIfAbsent(call, chunk, left.first(size_bytes));
      parts_.disk.StopIfFailed(installed);
      if (!installed.has_value()) return call.Fail(installed.error());
      response.add_installed(*installed);
      left = left.subspan(size_bytes);
    }
    const Duration rest = ChargeReceiving(
        WorkOfBatch(call.payload().size(), call.request().chunks_size()), call.request().charge());
    response.set_rest_us(MicrosecondsOf(rest));
    call.Reply(response);
  });
}

Result<bool> RecoveryHandlers::InstallIfAbsent(const InstallChunksCall& call,
                                               const v1::WholeChunk& chunk,
                                               std::span<const std::byte> data) {
  BlockInstall install;
  install.info = InfoOf(chunk.summary());
  install.group = PgId(call.request().group());
  const HeldChunk held(parts_.disk.GateOf(install.info.id), Deadline::After(kHoldWait));
  if (!held.ok()) return Fail(ErrorCode::kBusy, "chunk {} is being written", install.info.id);
  ASSIGN_OR_RETURN(const EpochOperation operation,
                   BeginBackfillStep(install.group, Epoch(call.request().epoch()), call.peer()));
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> here, parts_.disk.store().Info(install.info.id));
  if (here.has_value()) return false;
  held.gate().NoteReplaced();
  const std::vector<uint32_t> crcs = ToVector(chunk.crcs());
  install.chunk_size = install.info.chunk_size;
  install.first_block = chunk.first_block();
  install.data = data;
  install.crcs = crcs;
  RETURN_IF_ERROR(parts_.disk.store().InstallBlocks(install));
  return true;
}

Status RecoveryHandlers::Install(const InstallBlocksCall& call, const Payload& data) {
  const v1::InstallBlocksRequest& request = call.request();
  BlockInstall install;
  install.info = InfoOf(request.summary());
  install.group = PgId(request.group());
  const HeldChunk held(parts_.disk.GateOf(install.info.id), Deadline::After(kHoldWait));
  if (!held.ok()) {
    return Status::Error(ErrorCode::kBusy, "chunk {} is being written", install.info.id);
  }
  ASSIGN_OR_RETURN(const EpochOperation operation,
                   parts_.groups.BeginOperation(install.group, Epoch(request.epoch())));
  const Assignment& assignment = operation.assignment;
  RETURN_IF_ERROR(CheckTakesChanges(operation, ServerId(call.peer().hello.server())));
  if (assignment.role == OwnRole::kPrimary) return NoBackfillBegun(install.group);
  if (request.link_from() != 0) {
    held.gate().NoteChanged();
    const ChunkId source{InodeId(request.link_from()), install.info.id.index};
    install.info.present_blocks = request.summary().present_blocks();
    return parts_.disk.store().Link(source, install.info);
  }
  if (request.only_mend()) RETURN_IF_ERROR(CheckUnchanged(install.info));
  if (assignment.role != OwnRole::kSyncing && !request.only_mend()) {
    RETURN_IF_ERROR(CheckNotOvertaken(call, *assignment.row, held.gate()));
  }
  held.gate().NoteReplaced();
  if (request.remove()) return parts_.disk.store().DropAside(install.info.id);
  install.chunk_size = request.chunk_size();
  install.ordered = assignment.role != OwnRole::kSyncing;
  // The primary refuses that removal until it has peered, which a copy would only delay.
  if (install.ordered && held.gate().WasFileRemoved(install.info.generation) &&
      parts_.disk.LacksChunk(install.info.id)) {
    return OkStatus();
  }
  if (install.ordered && IsHalfCopy(install.info)) {
    const auto alive = call.KeepAlive();
    return FetchIfMissing(*assignment.row, install.info.id);
  }
  if (request.only_mend() || !install.ordered) RETURN_IF_ERROR(KeepIfOverruled(request));
  install.first_block = request.first_block();
  install.data = data.bytes();
  const std::vector<uint32_t> crcs = ToVector(request.crcs());
  install.crcs = crcs;
  const std::vector<bool> absent = UnpackBits(request.absent_blocks(), kMaxChunkSize / kBlockSize);
  for (uint32_t block = 0; block < absent.size(); ++block) {
    if (absent[block]) install.absent_blocks.push_back(block);
  }
  if (!request.only_mend())
    RETURN_IF_ERROR(guard_.PrepareInstall(*assignment.row, install, held.gate()));
  RETURN_IF_ERROR(parts_.disk.store().InstallBlocks(install));
  // No catch-up follows that would make a repair durable.
  const bool is_repair = request.only_mend() && install.ordered;
  return is_repair ? parts_.disk.store().Sync({&install.info.id, 1}) : OkStatus();
}

// The primary may be the one that has lost something (decision 0026). Each piece of a copy lowers
// the row here to the primary's, so only the first piece of a backfill finds this copy ahead.
Status RecoveryHandlers::KeepIfOverruled(const v1::InstallBlocksRequest& request) {
  const ChunkInfo coming = InfoOf(request.summary());
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> here, parts_.disk.store().Info(coming.id));
  if (!here.has_value() || (!request.only_mend() && coming.version >= here->version)) {
    return OkStatus();
  }
  return parts_.disk.store().CopyAside(coming.id);
}

// Should a copy break off, an active member may lead next, and the blocks that it has not got yet
// would pass for holes (rule C10). So it fetches the chunk whole and ignores the pieces.
Status RecoveryHandlers::FetchIfMissing(const GroupRow& group, ChunkId id) {
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> here, parts_.disk.store().Info(id));
  if (here.has_value() && !IsHalfCopy(*here)) return OkStatus();
  if (here.has_value()) RETURN_IF_ERROR(parts_.disk.store().Drop(id));
  return repair_.RecoverMissing(group, id, *group.primary());
}

// A removal or a trim that came here first must not be undone (rule C9).
Status RecoveryHandlers::CheckUnchanged(const ChunkInfo& expected) {
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> here, parts_.disk.store().Info(expected.id));
  if (here.has_value() && here->version == expected.version &&
      here->generation == expected.generation) {
    return OkStatus();
  }
  return Status::Error(ErrorCode::kBusy, "chunk {} has changed on this disk", expected.id);
}

// The primary may have given up waiting for this piece, and have let clients change the chunk
// since.
Status RecoveryHandlers::CheckNotOvertaken(const InstallBlocksCall& call, const GroupRow& group,
                                           const ChunkGate& gate) {
  const ChunkInfo coming = InfoOf(call.request().summary());
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> here, parts_.disk.store().Info(coming.id));
  const bool was_written =
      here.has_value() && here->version.epoch == group.epoch && here->version > coming.version;
  const uint64_t end = uint64_t{call.request().first_block()} * kBlockSize + call.payload().size();
  const bool was_trimmed = group.activated && gate.trim.has_value() &&
                           end > EndAfterTrim(*gate.trim, coming.id, coming.generation);
  if (!was_written && !was_trimmed) return OkStatus();
  return Status::Error(ErrorCode::kBusy, "chunk {} has changed on this disk", coming.id);
}

void RecoveryHandlers::BeginCatchUp(const BeginCatchUpCall& call) {
  // The calls of an abandoned backfill must have ended before the next one begins.
  const bool begins = !call.request().only_hear() && !call.request().finish();
  const Arrival arrival =
      begins ? parts_.groups.NoteArrival(PgId(call.request().group()), std::nullopt) : nullptr;
  // An install whose source has yet to answer is not in its pool, and would find no thread there.
  ThreadPool& pool = begins ? parts_.workers.disk : parts_.workers.installs;
  pool.Submit(call.deadline(), [this, call, arrival] {
    if (const Status waited = WaitForEarlier(arrival, call.deadline()); !waited.ok()) {
      return call.Fail(waited);
    }
    const Result<v1::BeginCatchUpResponse> response = BeginOrFinish(call);
    response.has_value() ? call.Reply(*response) : call.Fail(response.error());
  });
}

// A member that knows the epoch refuses calls of older ones, and the barrier waits for those that
// it has let in. A leaving member is asked for no more than that.
Result<v1::BeginCatchUpResponse> RecoveryHandlers::BeginOrFinish(const BeginCatchUpCall& call) {
  const v1::BeginCatchUpRequest& request = call.request();
  const Epoch epoch(request.epoch());
  ASSIGN_OR_RETURN(const Assignment assignment,
                   parts_.table.CheckLeaseAndEpoch(PgId(request.group()), epoch));
  PlacementGroup& group = parts_.groups.Of(*assignment.row);
  const bool takes_part = !request.only_hear();
  if (takes_part) {
    RETURN_IF_ERROR(CheckSentByPrimary(assignment, ServerId(call.peer().hello.server())));
  }
  if (takes_part && request.finish()) {
    if (!group.AcceptsBackfill(epoch)) return Fail(NoBackfillBegun(group.id()));
    Status synced = parts_.disk.provisional().Confirm(group.id());
    if (synced.ok()) synced = parts_.disk.store().SyncAll();
    parts_.disk.StopIfFailed(synced);
    RETURN_IF_ERROR(synced);
  } else if (!group.barrier().WaitForOlder(epoch)) {
    return Fail(ErrorCode::kBusy,
                "writes from an older epoch of placement group {} are still in progress",
                group.id());
  } else if (takes_part) {
    guard_.NoteCatchUp(request);
    parts_.disk.provisional().Forget(group.id());
    group.AcceptBackfill(epoch);
  }
  v1::BeginCatchUpResponse response;
  response.set_incarnation(parts_.table.incarnation().value);
  if (takes_part) response.set_boot_id(parts_.table.boot_id());
  return response;
}

}  // namespace cairn
