#include "chunkserver/replication/recovery/equal_crc_guard.h"

#include <algorithm>
#include <cstring>
#include <memory>
#include <vector>

#include "chunkserver/replication/integrity/divergence_path.h"
#include "chunkserver/store/content_mark.h"

namespace cairn {
namespace {

// An old primary gives up its call after two seconds.
constexpr Duration kSlowFetch = std::chrono::milliseconds(1500);

}  // namespace

void EqualCrcGuard::NoteCatchUp(const v1::BeginCatchUpRequest& request) {
  if (request.compares_hashes()) return;
  absl::MutexLock lock(&mu_);
  Epoch& epoch = old_primaries_[PgId(request.group())];
  epoch = std::max(epoch, Epoch(request.epoch()));
}

bool EqualCrcGuard::HasOldPrimary(const GroupRow& group) const {
  absl::MutexLock lock(&mu_);
  const auto found = old_primaries_.find(group.id);
  return found != old_primaries_.end() && found->second == group.epoch;
}

bool EqualCrcGuard::DemandWholeCopy(PgId group, ChunkId id, ServerId caller) {
  const Assignment now = parts_.table.Current(group);
  if (now.row == nullptr || now.row->primary() != caller || !HasOldPrimary(*now.row)) return false;
  const bool is_backfill = now.role == OwnRole::kSyncing && now.row->activated;
  const ChunkGatePtr gate = parts_.disk.GateOf(id);
  const bool demands = is_backfill && gate->slow_fetch_epoch == now.row->epoch.value;
  gate->is_safe_from_old_primary = demands;
  return demands;
}

Status EqualCrcGuard::PrepareInstall(const GroupRow& group, const BlockInstall& install,
                                     ChunkGate& gate) {
  const bool must_fetch = HasOldPrimary(group) && !gate.is_safe_from_old_primary;
  if (!must_fetch && (IsHalfCopy(install.info) || install.data.empty())) return OkStatus();
  ASSIGN_OR_RETURN(const auto own, parts_.disk.store().Blocks(install.info.id));
  if (must_fetch) {
    RETURN_IF_ERROR(CompareWithOldPrimary(group, own, install.info, gate));
    gate.is_safe_from_old_primary = true;
  }
  if (!own || gate.kept_aside_in == group.epoch) return OkStatus();
  ASSIGN_OR_RETURN(const auto changes, FindHiddenChanges(*own, install));
  return changes.empty() ? OkStatus() : KeepOnce(group, own->info, gate);
}

Result<std::vector<BlockRange>> EqualCrcGuard::FindHiddenChanges(const ChunkBlocks& own,
                                                                 const BlockInstall& install) {
  std::vector<bool> changed(std::min(own.crcs.size(), install.first_block + install.crcs.size()));
  for (uint32_t block = install.first_block; block < changed.size(); ++block) {
    changed[block] = own.present[block] && !own.suspect[block] &&
                     own.crcs[block] == install.crcs[block - install.first_block];
  }
  for (const BlockRange run : PiecesOf(changed, kMaxTransferBytes / kBlockSize)) {
    ASSIGN_OR_RETURN(const ChunkRead here,
                     parts_.disk.store().FetchUnverified(own.info.id, run.first, run.count()));
    for (uint32_t block = run.first; block < run.end; ++block) {
      const auto before = here.data.bytes().subspan(size_t{block - run.first} * kBlockSize);
      const auto after = install.data.subspan(size_t{block - install.first_block} * kBlockSize);
      changed[block] = std::memcmp(before.data(), after.data(), kBlockSize) != 0;
    }
  }
  return PiecesOf(changed, kWholeChunk.count());
}

// The primary holds the chunk until its call ends. A write after that invalidates the cursor.
Status EqualCrcGuard::CompareWithOldPrimary(const GroupRow& group,
                                            const std::optional<ChunkBlocks>& own,
                                            const ChunkInfo& coming, ChunkGate& gate) {
  const Deadline slow = Deadline::After(kSlowFetch);
  ASSIGN_OR_RETURN(const auto list, repair_.FetchBlockList(group, coming.id, *group.primary()));
  if (list.absent()) return OkStatus();
  ASSIGN_OR_RETURN(const ChunkCopy primary, CopyOfListing(*group.primary(), list));
  // This copy has missed nothing, and the primary's may be the outdated one.
  if (own && HaveSameHistory(own->info, primary.blocks.info)) return OkStatus();
  auto& cursor = gate.fetch_cursor;
  if (!cursor || cursor->epoch != group.epoch ||
      !HaveSameHistory(cursor->source, primary.blocks.info)) {
    if (own) RETURN_IF_ERROR(DivergencePath(parts_).SaveIfDiverged(repair_, group, *own, primary));
    cursor = std::make_unique<ChunkGate::FetchCursor>();
    cursor->epoch = group.epoch;
    cursor->source = primary.blocks.info;
  }
  if (own) RETURN_IF_ERROR(FetchSkippedBlocks(group, *own, primary, coming.generation, gate));
  cursor->next_block = kWholeChunk.end;  // The primary sends all other blocks.
  if (slow.Passed()) gate.slow_fetch_epoch = group.epoch.value;
  return OkStatus();
}

Status EqualCrcGuard::FetchSkippedBlocks(const GroupRow& group, const ChunkBlocks& own,
                                         const ChunkCopy& primary, uint64_t stamp,
                                         ChunkGate& gate) {
  std::vector<bool> skipped_blocks(own.present.size());
  for (uint32_t block = gate.fetch_cursor->next_block; block < own.present.size(); ++block) {
    skipped_blocks[block] =
        own.present[block] && primary.Has(block) && primary.blocks.crcs[block] == own.crcs[block];
  }
  BlockInstall install;
  install.info = own.info;
  install.info.generation = std::min(own.info.generation, stamp);
  AdvanceContentMark(install.info);
  install.group = group.id;
  install.chunk_size = own.info.chunk_size;
  install.ordered = true;
  for (const BlockRange span : SpansOf(skipped_blocks, kMaxTransferBytes / kBlockSize)) {
    ASSIGN_OR_RETURN(const ChunkRead theirs, repair_.FetchFromPrimary(group, own.info.id, span));
    const auto select = [&](BlockRange run) {
      const size_t skipped = run.first - span.first;
      install.first_block = run.first;
      install.data =
          theirs.data.bytes().subspan(skipped * kBlockSize, size_t{run.count()} * kBlockSize);
      install.crcs = std::span(theirs.crcs).subspan(skipped, run.count());
    };
    select(span);
    ASSIGN_OR_RETURN(const auto changes, FindHiddenChanges(own, install));
    for (const BlockRange run : changes) {
      RETURN_IF_ERROR(KeepOnce(group, own.info, gate));
      select(run);
      RETURN_IF_ERROR(parts_.disk.store().InstallBlocks(install));
    }
    gate.fetch_cursor->next_block = span.end;
  }
  return OkStatus();
}

// Usually the member has missed a write. But an older release may have left the primary stale, and
// then this is the good copy.
Status EqualCrcGuard::KeepOnce(const GroupRow& group, const ChunkInfo& own, ChunkGate& gate) {
  if (IsHalfCopy(own) || gate.kept_aside_in == group.epoch) return OkStatus();
  RETURN_IF_ERROR(parts_.disk.store().CopyAside(own.id));
  gate.kept_aside_in = group.epoch;
  return OkStatus();
}

}  // namespace cairn
