#include "chunkserver/replication/recovery/chunk_copier.h"

#include <algorithm>
#include <utility>

#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/core/copy_cost.h"
#include "chunkserver/replication/core/wire.h"
#include "common/thread.h"

namespace cairn {
namespace {

// A source that fails after so long has not answered. Writers of the chunk have waited meanwhile.
constexpr Duration kSourceSilence = std::chrono::milliseconds(500);

Payload JoinPayloads(const std::vector<Payload>& parts, size_t size_bytes) {
  if (size_bytes == 0) return {};
  Payload joined = Payload::Allocate(size_bytes);
  std::byte* next = joined.writable().data();
  for (const Payload& part : parts) next = std::ranges::copy(part.bytes(), next).out;
  return joined;
}

}  // namespace

Status ChunkCopier::Copy(std::span<const ChunkInfo> differing) {
  BackfillProgress count;
  for (const ChunkInfo& info : differing) count.total_bytes += PresentBytes(info);
  backfill_.AddProgress(count);
  // Before the epoch is activated, clients only wait for this copy, so no throttle holds.
  if (!member_.row()->activated) {
    for (const ChunkInfo& info : differing) {
      ASSIGN_OR_RETURN(const uint64_t sent_bytes, comparer_.CompareChunk(info.id));
      backfill_.AddProgress({.done_bytes = PresentBytes(info), .copied_bytes = sent_bytes});
    }
    return OkStatus();
  }
  const uint32_t version = parts_.table.cluster_version();
  jobs_ = PlanCopyJobs(differing, member_.listing(), version);
  const std::vector<ServerId> sources =
      ChooseCopySources(*member_.row(), parts_.table.ailing(), version);
  std::vector<Thread> lanes;
  for (size_t lane = 1; lane < std::min(sources.size(), jobs_.size()); ++lane) {
    lanes.emplace_back("chunk-lane", [this, source = sources[lane]] { RunLane(source); });
  }
  RunLane(sources.front());
  for (Thread& lane : lanes) lane.Join();
  return pacer_.failure();
}

void ChunkCopier::RunLane(ServerId source) {
  Lane lane{source};
  for (size_t next = next_job_++; next < jobs_.size() && pacer_.failure().ok();
       next = next_job_++) {
    const CopyJob& job = jobs_[next];
    const Status copied =
        job.is_batch ? CopyBatch(job.chunks, lane) : CopyChunk(job.chunks.front(), lane);
    if (!copied.ok()) pacer_.Abort(copied);
  }
}

Status ChunkCopier::CopyChunk(const ChunkInfo& info, Lane& lane) {
  ASSIGN_OR_RETURN(const SentAhead ahead, SendAhead(info.id, lane));
  ASSIGN_OR_RETURN(const uint64_t late_bytes, comparer_.CompareChunk(info.id, ahead.whole));
  const uint64_t left_bytes = PresentBytes(info) - std::min(ahead.bytes, PresentBytes(info));
  backfill_.AddProgress({.done_bytes = left_bytes, .copied_bytes = late_bytes});
  return pacer_.Charge(late_bytes);
}

Result<ChunkCopier::SentAhead> ChunkCopier::SendAhead(ChunkId id, Lane& lane) {
  ASSIGN_OR_RETURN(std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(id));
  if (!own.has_value()) return SentAhead();
  ASSIGN_OR_RETURN(const auto theirs, member_.FetchBlockList(id));
  // Both versions are saved first, which needs the chunk held.
  if (HaveDiverged(own->info, InfoOf(theirs.summary()))) return SentAhead();
  RETURN_IF_ERROR(comparer_.sender().KeepIfOverruled(own->info, theirs));
  ASSIGN_OR_RETURN(const auto difference, comparer_.sender().FindDifference(*own, theirs));
  const ChunkInfo half = HalfCopiedRow(own->info, theirs);
  // A replica may be stale under equal CRCs, so what it sends is verified by hashes (rule C15).
  const ServerId source = theirs.serves_hashes() ? lane.source : parts_.table.self();
  Transfer transfer{.own = *std::move(own), .half = half, .lane = lane, .source = source};
  transfer.compares_hashes = theirs.serves_hashes();
  for (const BlockRange piece : PiecesOf(difference.copy, kBlocksPerBackfillPiece)) {
    RETURN_IF_ERROR(pacer_.Send([&] { return SendPiece(transfer, piece); }));
    if (transfer.is_broken_off) return SentAhead{transfer.sent_bytes, std::nullopt};
  }
  if (source != parts_.table.self() || transfer.has_changed) {
    return SentAhead{transfer.sent_bytes, std::nullopt};
  }
  return SentAhead{transfer.sent_bytes, transfer.own.info};
}

// Writers wait for the whole final comparison, so it must have only their own changes left to send.
Result<bool> ChunkCopier::FollowChanges(Transfer& transfer) {
  const ChunkInfo known = transfer.own.info;
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> now, parts_.disk.store().Info(known.id));
  if (!now || now->generation != known.generation) return false;
  if (now->version == known.version) return true;
  if (!transfer.compares_hashes) return false;
  ASSIGN_OR_RETURN(std::optional<ChunkBlocks> blocks, parts_.disk.store().Blocks(known.id));
  if (!blocks || blocks->present.size() < transfer.own.present.size()) return false;
  transfer.own = *std::move(blocks);
  transfer.has_changed = true;
  return true;
}

Result<SentPiece> ChunkCopier::SendPiece(Transfer& transfer, BlockRange piece) {
  const auto break_off = [&transfer] {
    transfer.is_broken_off = true;
    return SentPiece();
  };
  const HeldChunk held(parts_.disk.GateOf(transfer.half.id), Deadline::After(kCompareHoldWait));
  if (!held.ok()) return break_off();
  RETURN_IF_ERROR(parts_.table.CheckLeaseAndEpoch(member_.row()->id, member_.row()->epoch));
  ASSIGN_OR_RETURN(const bool continues, FollowChanges(transfer));
  if (!continues) return break_off();
  // A piece that has got a hole is left to the final comparison.
  const auto present = transfer.own.present.begin();
  if (std::count(present + piece.first, present + piece.end, false) > 0) return SentPiece();
  const uint64_t bytes = uint64_t{piece.count()} * kBlockSize;
  v1::InstallBlocksRequest request = comparer_.sender().MakeRequest(transfer.half, piece);
  *request.mutable_charge() = ChargeFor(bytes);
  const ServerId self = parts_.table.self();
  Result<v1::InstallBlocksResponse> response;
  bool was_source_silent = false;
  if (transfer.source != self) {
    v1::InstallBlocksRequest order = request;
    order.set_source(transfer.source.value);
    const auto crcs = transfer.own.crcs.begin();
    order.mutable_crcs()->Add(crcs + piece.first, crcs + piece.end);
    const Deadline silent = Deadline::After(kSourceSilence);
    response = member_.Install(std::move(order));
    RETURN_IF_ERROR(response);
    // One that refuses at once may only lack the newest map, so the next chunk tries it again.
    if (response->source_failed()) transfer.source = self;
    was_source_silent = response->source_failed() && silent.Passed();
    if (was_source_silent) transfer.lane.source = self;
  }
  if (transfer.source == self) response = comparer_.sender().SendPiece(std::move(request), piece);
  if (!response.has_value() && response.error().code() == ErrorCode::kCorruption)
    return break_off();
  RETURN_IF_ERROR(response);
  transfer.sent_bytes += bytes;
  backfill_.AddProgress({.done_bytes = bytes, .copied_bytes = bytes});
  return SentPiece{.bytes = bytes,
                   .is_from_here = transfer.source == self,
                   .rest = TimeOfMicroseconds(response->rest_us()),
                   .tells_delay = !was_source_silent};
}

// No chunk is held while the batch travels. One that has changed meanwhile is copied once more.
Status ChunkCopier::CopyBatch(std::span<const ChunkInfo> chunks, Lane& lane) {
  Batch batch;
  RETURN_IF_ERROR(pacer_.Send([&] { return SendBatch(chunks, batch); }));
  for (const ChunkInfo& info : chunks) {
    bool is_equal = false;
    if (const auto theirs = batch.installed.find(info.id); theirs != batch.installed.end()) {
      ASSIGN_OR_RETURN(is_equal, comparer_.MarkIfEqual(theirs->second));
    }
    if (is_equal) {
      backfill_.AddProgress({.done_bytes = PresentBytes(info)});
    } else {
      RETURN_IF_ERROR(CopyChunk(info, lane));
    }
  }
  return OkStatus();
}

Status ChunkCopier::AddToBatch(ChunkId id, Batch& batch) {
  const HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kCompareHoldWait));
  if (!held.ok()) return OkStatus();
  ASSIGN_OR_RETURN(const std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(id));
  if (!own.has_value()) return OkStatus();
  const std::vector<BlockRange> runs = PiecesOf(own->present, kWholeChunk.count());
  const BlockRange run = runs.empty() ? BlockRange() : runs.front();
  const uint64_t batch_blocks = (batch.size_bytes / kBlockSize) + run.count();
  if (runs.size() > 1 || batch_blocks > kBlocksPerBackfillPiece) return OkStatus();
  Result<ChunkRead> read;
  if (run.count() > 0) read = parts_.disk.store().FetchBlocks(id, run.first, run.count());
  parts_.disk.StopIfFailed(read);
  if (!read.has_value() && read.error().code() == ErrorCode::kCorruption) return OkStatus();
  RETURN_IF_ERROR(read);
  v1::WholeChunk& chunk = *batch.request.add_chunks();
  *chunk.mutable_summary() = SummaryOf(own->info);
  chunk.set_first_block(run.first);
  chunk.mutable_crcs()->Add(read->crcs.begin(), read->crcs.end());
  batch.size_bytes += read->data.size();
  batch.data.push_back(std::move(read->data));
  return OkStatus();
}

Result<SentPiece> ChunkCopier::SendBatch(std::span<const ChunkInfo> chunks, Batch& batch) {
  for (const ChunkInfo& info : chunks) RETURN_IF_ERROR(AddToBatch(info.id, batch));
  if (batch.data.empty()) return SentPiece();
  const bool has_fixed_rate = parts_.table.settings().copy_bytes_per_second() != 0;
  const uint64_t work = has_fixed_rate ? batch.size_bytes
                                       : WorkOfBatch(batch.size_bytes, batch.request.chunks_size());
  *batch.request.mutable_charge() = ChargeFor(work);
  ASSIGN_OR_RETURN(
      const v1::InstallChunksResponse response,
      member_.InstallChunks(batch.request, JoinPayloads(batch.data, batch.size_bytes)));
  for (int i = 0; i < std::min(response.installed_size(), batch.request.chunks_size()); ++i) {
    const v1::ChunkSummary& summary = batch.request.chunks(i).summary();
    if (response.installed(i)) batch.installed[InfoOf(summary).id] = summary;
  }
  backfill_.AddProgress({.copied_bytes = batch.size_bytes});
  return SentPiece{.bytes = work, .rest = TimeOfMicroseconds(response.rest_us())};
}

v1::CopyCharge ChunkCopier::ChargeFor(uint64_t bytes) const {
  v1::CopyCharge charge;
  charge.set_cost_us(MicrosecondsOf(parts_.disk.throttle().CostOf(bytes)));
  return charge;
}

}  // namespace cairn
