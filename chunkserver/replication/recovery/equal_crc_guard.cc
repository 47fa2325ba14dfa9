#include "chunkserver/replication/recovery/equal_crc_guard.h"

#include <algorithm>
#include <cstring>
#include <vector>

#include "chunkserver/store/content_mark.h"

namespace cairn {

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
  parts_.disk.GateOf(id)->is_safe_from_old_primary = is_backfill;
  return is_backfill;
}

Status EqualCrcGuard::PrepareInstall(const GroupRow& group, const BlockInstall& install,
                                     ChunkGate& gate) {
  const bool must_fetch = HasOldPrimary(group) && !gate.is_safe_from_old_primary;
  if (!must_fetch && (IsHalfCopy(install.info) || install.data.empty())) return OkStatus();
  ASSIGN_OR_RETURN(const auto own, parts_.disk.store().Blocks(install.info.id));
  if (must_fetch) {
    if (own) RETURN_IF_ERROR(FetchSkippedBlocks(group, *own, install.info.generation, gate));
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

// The primary holds the chunk meanwhile.
Status EqualCrcGuard::FetchSkippedBlocks(const GroupRow& group, const ChunkBlocks& own,
                                         uint64_t stamp, ChunkGate& gate) {
  BlockInstall install;
  install.info = own.info;
  install.info.generation = std::min(own.info.generation, stamp);
  AdvanceContentMark(install.info);
  install.group = group.id;
  install.chunk_size = own.info.chunk_size;
  install.ordered = true;
  for (const BlockRange span : SpansOf(own.present, kMaxTransferBytes / kBlockSize)) {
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
