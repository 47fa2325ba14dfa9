#include "chunkserver/replication/layers/part_repair.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>

#include "chunkserver/replication/core/chunk_difference.h"
#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"
#include "common/crc32c.h"
#include "common/logging.h"

namespace cairn {
namespace {

constexpr size_t kMaxRequestedRepairs = 4;
constexpr uint32_t kRowsPerDecode = kMaxTransferBytes / kBlockSize;

bool IsNeededPart(const v1::ChunkUse& use) {
  return use.listed() && !use.unlinked();
}

// Returns which blocks the part has. A parity part ends with the manifest.
std::vector<bool> BlocksOfPart(const ChunkManifest& manifest, const CodeGeometry& code,
                               uint32_t part, size_t manifest_bytes) {
  std::vector<bool> present(code.CountRows(manifest.chunk_size));
  for (uint32_t row = 0; row < present.size(); ++row) {
    present[row] = manifest.InPart(code, part, row) != ChunkManifest::Block::kAbsent;
  }
  present.resize(present.size() + (manifest_bytes / kBlockSize), true);
  while (!present.empty() && !present.back()) present.pop_back();
  return present;
}

}  // namespace

Result<GroupSet> PartRepair::FindSet(const GroupRow& row) const {
  if (const std::optional<GroupSet> set = parts_.table.SetOf(row)) return *set;
  return Fail(ErrorCode::kUnavailable, "pool {} is not yet known to this server", row.pool);
}

Status PartRepair::Install(const GroupRow& row, const ChunkGatePtr& gate, BlockInstall install) {
  const ChunkId id = install.info.id;
  const HeldChunk held(gate, Deadline::After(kHoldWait));
  if (!held.ok()) return Status::Error(ErrorCode::kUnavailable, "part {} is being written", id);
  ASSIGN_OR_RETURN(const EpochOperation operation, parts_.groups.BeginOperation(row.id, row.epoch));
  // The other groups may not have heard of the removal yet (rule C9).
  if (gate->WasRemovedFor(install.info.generation)) return OkStatus();
  ChunkStore& store = parts_.disk.store();
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> before, store.Info(id));
  // An interrupted move can have left half a copy. Peering would drop a part with that version.
  const bool has_version = before && !IsHalfCopy(*before);
  install.info.version = has_version ? before->version : ChunkVersion{row.epoch, 0};
  const Status installed = store.InstallBlocks(install);
  parts_.disk.StopIfFailed(installed);
  RETURN_IF_ERROR(installed);
  gate->NoteChanged();
  parts_.disk.damage().Remove(id);
  operation.group.CompareAgain(id);
  return OkStatus();
}

Result<uint64_t> PartRepair::DecodeAndInstall(const GroupRow& row, ChunkId part, Scope scope) {
  ASSIGN_OR_RETURN(const GroupSet set, FindSet(row));
  const CodeGeometry& code = set.code;
  const uint32_t number = code.PartOfStored(part.index);
  const ChunkGatePtr gate = parts_.disk.GateOf(part);
  CodedChunk chunk(calls_, {part.inode, code.ChunkOfStored(part.index)},
                   ChunkGroups::Around(set, row.id, part.index), CodedChunk::Purpose::kRepair);
  chunk.Avoid(number);
  ASSIGN_OR_RETURN(const ChunkManifestPtr manifest, chunk.FetchManifest());
  if (manifest == nullptr) return Fail(ErrorCode::kIoError, "no disk has a part of chunk {}", part);

  const Payload tail = number < code.data_parts ? Payload() : manifest->Serialize();
  const std::vector<bool> present = BlocksOfPart(*manifest, code, number, tail.size());
  ASSIGN_OR_RETURN(const std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(part));
  if (scope == Scope::kUnlessComplete && own && !IsHalfCopy(own->info) && own->present == present &&
      std::ranges::count(own->suspect, true) == 0) {
    return 0;
  }

  Payload bytes = Payload::Allocate(std::max<size_t>(present.size(), 1) * kBlockSize);
  const std::span<std::byte> data = bytes.writable().first(present.size() * kBlockSize);
  const std::span<std::byte> rows = data.first(data.size() - tail.size());
  for (uint32_t first = 0; size_t{first} * kBlockSize < rows.size(); first += kRowsPerDecode) {
    const std::span<std::byte> rest = rows.subspan(size_t{first} * kBlockSize);
    RETURN_IF_ERROR(chunk.Decode(*manifest, number, first,
                                 rest.first(std::min<size_t>(rest.size(), kMaxTransferBytes))));
  }
  std::ranges::copy(tail.bytes(), data.last(tail.size()).begin());

  BlockInstall install;
  std::vector<uint32_t> crcs;
  for (uint32_t block = 0; block < present.size(); ++block) {
    crcs.push_back(Crc32c(data.subspan(size_t{block} * kBlockSize, kBlockSize)));
    if (!present[block]) install.absent_blocks.push_back(block);
  }
  for (auto block = static_cast<uint32_t>(present.size()); own && block < own->present.size();) {
    install.absent_blocks.push_back(block++);
  }
  install.info.id = part;
  install.info.generation = manifest->generation;
  install.info.chunk_size = install.chunk_size = manifest->chunk_size;
  install.info.is_sparse = true;
  install.group = row.id;
  install.data = data;
  install.crcs = crcs;
  RETURN_IF_ERROR(Install(row, gate, std::move(install)));
  return static_cast<uint64_t>(std::ranges::count(present, true)) * kBlockSize;
}

// A part with unverified blocks would keep its group from being copied. Only one that no row lists
// is dropped for that (rule E7).
Status PartRepair::GiveUp(const GroupRow& row, ChunkId part, const Status& cause) {
  ASSIGN_OR_RETURN(const auto needed, parts_.reports.SelectChunks({&part, 1}, IsNeededPart));
  if (!needed.empty()) {
    parts_.disk.damage().AddChunk(part, row.id);
    LOG_ERROR("part cannot be decoded part={} pg={} reason=\"{}\"", part, row.id, cause);
    return cause;
  }
  parts_.disk.damage().Remove(part);
  const HeldChunk held(parts_.disk.GateOf(part), Deadline::After(kHoldWait));
  ChunkStore& store = parts_.disk.store();
  if (!held.ok() || std::ranges::count(store.Suspects(row.id), part) == 0) return OkStatus();
  held.gate().NoteReplaced();
  return store.DropAside(part);
}

Result<uint64_t> PartRepair::Restore(const GroupRow& row, ChunkId part, Scope scope) {
  Result<uint64_t> stored = DecodeAndInstall(row, part, scope);
  if (stored || stored.error().code() != ErrorCode::kIoError) return stored;
  RETURN_IF_ERROR(GiveUp(row, part, stored.error()));
  return 0;
}

Status PartRepair::Repair(const GroupRow& row, ChunkId part) {
  ASSIGN_OR_RETURN(const uint64_t stored, Restore(row, part, Scope::kAlways));
  if (stored > 0) LOG_WARN("part repaired by decoding part={} pg={}", part, row.id);
  const Status synced = parts_.disk.store().Sync({&part, 1});
  parts_.disk.StopIfFailed(synced);
  return synced;
}

// The reader may have been late, and the chunk removed since.
void PartRepair::RepairSoon(PgId group, ChunkId part) {
  {
    absl::MutexLock lock(&mu_);
    if (requested_.size() >= kMaxRequestedRepairs || !requested_.insert(part).second) return;
  }
  parts_.workers.background.Submit([this, group, part] {
    const Assignment assignment = parts_.table.Current(group);
    if (assignment.role == OwnRole::kPrimary && assignment.row->activated &&
        assignment.row->holds_parts) {
      const auto needed = parts_.reports.SelectChunks({&part, 1}, IsNeededPart);
      const Status repaired =
          needed && !needed->empty() ? Repair(*assignment.row, part) : internal::StatusOf(needed);
      if (!repaired.ok()) LOG_DEBUG("part not repaired part={} reason=\"{}\"", part, repaired);
    }
    absl::MutexLock lock(&mu_);
    requested_.erase(part);
  });
}

// The other groups may have moved to other disks since this one last called them.
Result<PartRepair::PartSizes> PartRepair::ListFromOthers(const GroupRow& row) {
  ASSIGN_OR_RETURN(const GroupSet set, FindSet(row));
  calls_.AwaitRows({set, 0});
  if (Result<PartSizes> parts = ListFromKnownDisks(row, set)) return parts;
  calls_.RenewRows(set);
  return ListFromKnownDisks(row, set);
}

Result<PartRepair::PartSizes> PartRepair::ListFromKnownDisks(const GroupRow& row,
                                                             const GroupSet& set) {
  PartSizes parts;
  uint32_t answered = 0;
  Status failure;
  for (uint32_t position = 0; position < set.code.parts(); ++position) {
    const PgId other = set.At(position);
    if (other == row.id) continue;
    v1::ReadLayerRequest request;
    request.set_action(v1::ReadLayerRequest::LIST);
    request.mutable_chunk()->set_group(other.value);
    for (bool has_more = true; has_more;) {
      const Result<LayerReply> page = calls_.Read(request, kLongLayerPatience);
      if (!page) {
        failure = page.error();
        break;
      }
      for (const v1::StoredChunk& theirs : page->response.chunks()) {
        const ChunkGroups groups = ChunkGroups::Around(set, other, theirs.index());
        const uint32_t own =
            (set.PositionOf(row.id) + set.code.parts() - groups.rotation) % set.code.parts();
        const uint32_t index = set.code.StoredIndex(set.code.ChunkOfStored(theirs.index()), own);
        parts.try_emplace({InodeId(theirs.inode()), index}, theirs.bytes());
        request.mutable_chunk()->set_inode(theirs.inode());
        request.mutable_chunk()->set_index(theirs.index());
      }
      has_more = static_cast<size_t>(page->response.chunks_size()) >= kPartsPerListing;
      answered += has_more ? 0 : 1;
    }
  }
  const uint32_t spare = ReplicationBugIs(ReplicationBug::kRebuildNeedsSpare) ? 1 : 0;
  if (answered >= set.code.data_parts + spare) return parts;
  return Fail(ErrorCode::kUnavailable, "fewer than {} other groups of the set have answered: {}",
              set.code.data_parts, failure);
}

bool PartRepair::HasSpare(const GroupRow& row) const {
  const Result<GroupSet> set = FindSet(row);
  uint32_t whole = 0;
  for (uint32_t position = 0; set && position < set->code.parts(); ++position) {
    const PgId other = set->At(position);
    if (!calls_.IsSilent(other) && !parts_.table.Current(other).row->IsRebuilding()) ++whole;
  }
  return set && whole > set->code.data_parts;
}

Status PartRepair::RebuildListed(const GroupRow& row, const PartSizes& parts) {
  const SystemClock clock;
  for (const auto& [part, size_bytes] : parts) {
    RETURN_IF_ERROR(parts_.table.CheckLeaseAndEpoch(row.id, row.epoch));
    const BootTime began = clock.Now();
    const Result<uint64_t> stored = Restore(row, part, Scope::kUnlessComplete);
    if (!stored && stored.error().code() != ErrorCode::kIoError) return stored.error();
    {
      absl::MutexLock lock(&mu_);
      progress_[row.id].done_bytes += size_bytes;
    }
    if (!HasSpare(row)) continue;
    CopyThrottle& throttle = parts_.disk.throttle();
    const uint64_t bytes = stored.value_or(0);
    const Duration took = clock.Now() - began;
    const Duration rest = throttle.ChargeSending(bytes, throttle.CostOf(bytes),
                                                 parts_.table.settings().copy_bytes_per_second());
    if (!parts_.workers.background.Pause(std::max(rest - took, Duration::zero()))) {
      return {ErrorCode::kCancelled, "the server is stopping"};
    }
  }
  return OkStatus();
}

// No move can finish a chunk of this set meanwhile, because it has to sync this group (rule E3).
Status PartRepair::Rebuild(const GroupRow& row) {
  ASSIGN_OR_RETURN(const PartSizes parts, ListFromOthers(row));
  Progress progress;
  for (const auto& [part, size_bytes] : parts) progress.total_bytes += size_bytes;
  {
    absl::MutexLock lock(&mu_);
    progress_[row.id] = progress;
  }
  const absl::Cleanup forget = [&] {
    absl::MutexLock lock(&mu_);
    progress_.erase(row.id);
  };
  RETURN_IF_ERROR(RebuildListed(row, parts));
  const Status synced = parts.empty() ? OkStatus() : parts_.disk.store().SyncAll();
  parts_.disk.StopIfFailed(synced);
  RETURN_IF_ERROR(synced);
  LOG_INFO("parts rebuilt pg={} parts={} bytes={}", row.id, parts.size(), progress.total_bytes);
  return OkStatus();
}

Result<uint64_t> PartRepair::RestoreMissing(const GroupRow& row) {
  ASSIGN_OR_RETURN(const PartSizes parts, ListFromOthers(row));
  std::vector<ChunkId> missing;
  for (const auto& [part, size_bytes] : parts) {
    if (parts_.disk.LacksChunk(part)) missing.push_back(part);
  }
  ASSIGN_OR_RETURN(const std::set<ChunkId> needed,
                   parts_.reports.SelectChunks(missing, IsNeededPart));
  uint64_t restored = 0;
  for (const ChunkId part : needed) {
    const Status repaired = Repair(row, part);
    if (repaired.code() != ErrorCode::kIoError) RETURN_IF_ERROR(repaired);
    restored += repaired.ok() ? 1 : 0;
  }
  return restored;
}

std::map<PgId, PartRepair::Progress> PartRepair::ListProgress() const {
  absl::MutexLock lock(&mu_);
  return progress_;
}

}  // namespace cairn
