#include "chunkserver/replication/core/block_sources.h"

#include <algorithm>
#include <array>
#include <functional>
#include <optional>

#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/core/wire.h"
#include "common/crc32c.h"

namespace cairn {
namespace {

bool HasSoundBlock(const v1::ListBlocksResponse& blocks, uint32_t block) {
  const auto count = static_cast<size_t>(blocks.crcs_size());
  if (blocks.absent() || block >= count) return false;
  return UnpackBits(blocks.present(), count)[block] && !UnpackBits(blocks.suspect(), count)[block];
}

constexpr size_t kDiskSectorBytes = 512;
constexpr size_t kMaxGapInDamage = 16;
constexpr size_t kChecksumBytes = sizeof(uint32_t);

bool HasSameCrc(const ChunkBlocks& own, uint32_t block, const BlockSource& source) {
  return source.blocks.crcs(static_cast<int>(block)) == own.crcs[block];
}

// The source has the expected CRC, and has missed no write.
bool IsCurrent(const GroupRow& row, const ChunkBlocks& own, uint32_t block,
               const BlockSource& source) {
  const ChunkInfo theirs = InfoOf(source.blocks.summary());
  return HasSameCrc(own, block, source) &&
         (HaveSameHistory(own.info, theirs) ||
          (row.IsActive(source.server) && theirs.version >= own.info.version));
}

bool IsUniform(std::span<const std::byte> bytes) {
  return std::ranges::adjacent_find(bytes, std::not_equal_to()) == bytes.end();
}

size_t CountDiffering(std::span<const std::byte> one, std::span<const std::byte> other) {
  size_t count = 0;
  for (size_t at = 0; at < one.size(); ++at) count += one[at] != other[at] ? 1 : 0;
  return count;
}

// Data that ends with its CRC32C has one of three CRCs, unless it uses a seed. A write would have
// changed that checksum, so the candidate is current if the remains still have it.
bool HasUnconfirmedChecksum(std::span<const std::byte> candidate,
                            std::span<const std::byte> remains) {
  static constexpr std::array<std::byte, kBlockSize> kBlank{};
  constexpr uint32_t kResidue = 0x48674bc7;
  for (size_t size = kDiskSectorBytes; size <= kBlockSize; size *= 2) {
    const uint32_t zero_crc = Crc32c(std::span(kBlank).first(size));
    for (size_t at = 0; at < kBlockSize; at += size) {
      const auto part = candidate.subspan(at, size);
      const auto left = remains.subspan(at, size);
      if (CountDiffering(part.last(kChecksumBytes), left.last(kChecksumBytes)) <= 1) continue;
      // Zeros carry no checksum, but data with their CRC may have been written to a blank block.
      const bool is_wiped = IsUniform(left.last(kDiskSectorBytes));
      if (IsUniform(part) && (is_wiped || !IsUniform(candidate))) continue;
      const uint32_t crc = Crc32c(part);
      if (crc == kResidue || crc == UINT32_MAX || crc == zero_crc) return true;
    }
  }
  return false;
}

// A write under a seeded checksum changes that field and something else. Damage wipes sectors,
// garbles one region, or flips single bytes.
bool LooksRewritten(std::span<const std::byte> candidate, std::span<const std::byte> remains) {
  std::optional<size_t> last;
  bool is_scattered = false;
  bool has_changed_field = false;
  for (size_t sector = 0; sector < kBlockSize; sector += kDiskSectorBytes) {
    if (IsUniform(remains.subspan(sector, kDiskSectorBytes))) continue;
    for (size_t at = sector; at < sector + kDiskSectorBytes; ++at) {
      if (candidate[at] == remains[at]) continue;
      is_scattered = is_scattered || at - last.value_or(at) > kMaxGapInDamage;
      last = at;
      const size_t size = std::min(kChecksumBytes, kBlockSize - at);
      const size_t changed = CountDiffering(candidate.subspan(at, size), remains.subspan(at, size));
      has_changed_field = has_changed_field || changed >= kChecksumBytes - 1;
    }
  }
  return is_scattered && has_changed_field;
}

}  // namespace

bool MayReplaceDamaged(const GroupRow& row, const ChunkBlocks& own, uint32_t block,
                       const BlockSource& source) {
  if (!HasSoundBlock(source.blocks, block)) return false;
  if (IsCurrent(row, own, block, source)) return true;
  const ChunkInfo theirs = InfoOf(source.blocks.summary());
  // The primary may be ahead. What it has ordered since comes here too, and over these bytes.
  const bool ordered = source.server == row.primary() && theirs.version > own.info.version &&
                       theirs.generation >= own.info.generation;
  // Cuts do not change versions, so a copy with another stamp may hold bytes from behind one.
  const bool same = row.IsActive(source.server) && theirs.version == own.info.version &&
                    theirs.generation == own.info.generation;
  return ordered || same;
}

// A member that was left behind long ago also matches its own CRC. Only a version that is not
// behind shows that nothing acknowledged is undone. A version
// counts only at an active member, because a backfill may have broken off over older blocks.
bool MayReplaceSuspect(const GroupRow& row, const ChunkBlocks& own, uint32_t block,
                       const BlockSource& source) {
  if (!HasSoundBlock(source.blocks, block)) return false;
  return IsCurrent(row, own, block, source) ||
         (row.IsActive(source.server) && Covers(InfoOf(source.blocks.summary()), own.info));
}

bool HasExpectedCrc(const ChunkBlocks& own, uint32_t block, const BlockSource& source) {
  return HasSoundBlock(source.blocks, block) && HasSameCrc(own, block, source);
}

Resemblance CompareWithRemains(std::span<const std::byte> candidate,
                               std::span<const std::byte> remains) {
  if (CountDiffering(candidate, remains) <= kChecksumBytes) return Resemblance::kSame;
  return HasUnconfirmedChecksum(candidate, remains) || LooksRewritten(candidate, remains)
             ? Resemblance::kSuspicious
             : Resemblance::kUnknown;
}

}  // namespace cairn
