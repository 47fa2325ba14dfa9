#include "tests/simulation/chunks/file_truth.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "tests/common/equal_crcs.h"
#include "tests/simulation/chunks/chunk_bug.h"

namespace cairn::simulation::chunks {
namespace {
constexpr uint32_t kSectorsPerBlock = kBlockSize / kSectorBytes;
constexpr int kPatternShift = 32;  // A tag has its CrcPattern from this bit on.
}  // namespace

void FillSectors(std::span<std::byte> bytes, uint64_t tag) {
  for (size_t at = 0; at + sizeof tag <= bytes.size(); at += sizeof tag) {
    std::memcpy(bytes.data() + at, &tag, sizeof tag);
  }
  const auto pattern = static_cast<CrcPattern>((tag >> kPatternShift) % 3);
  for (size_t at = 0; at < bytes.size(); at += kSectorBytes) {
    ApplyCrcPattern(pattern, bytes.subspan(at, kSectorBytes));
  }
}

std::optional<uint64_t> TagOfSector(std::string_view bytes) {
  uint64_t tag = 0;
  std::memcpy(&tag, bytes.data(), sizeof tag);
  std::array<std::byte, kSectorBytes> expected{};
  FillSectors(expected, tag);
  if (std::memcmp(expected.data(), bytes.data(), bytes.size()) != 0) return std::nullopt;
  return tag;
}

// In two seeds of three, seven writes of eight keep the CRC of the block.
uint64_t FileTruth::NewTag() {
  const ChunkPlan& plan = world_.plan;
  const bool is_ordinary = ++last_tag_ % 8 == 0 || (plan.damage && plan.damage->needs_new_crcs());
  return last_tag_ | (is_ordinary ? 0 : plan.seed % 3) << kPatternShift;
}

InodeId FileTruth::MakeFile() {
  const InodeId inode(++last_inode_);
  files_[inode].inode = files_[inode].top = inode;
  return inode;
}

std::vector<InodeId> FileTruth::Live() const {
  std::vector<InodeId> live;
  for (const auto& [inode, file] : files_) {
    if (!file.removed) live.push_back(inode);
  }
  return live;
}

PgId FileTruth::GroupOf(ChunkId id) const {
  const auto groups = static_cast<uint64_t>(world_.plan.groups);
  return PgId(static_cast<uint32_t>((id.inode.value + id.index) % groups) + 1);
}

v1::ChunkAddress FileTruth::AddressOf(ChunkId id) const {
  const SimulatedFile& file = files_.at(id.inode);
  v1::ChunkAddress address;
  address.set_inode(id.inode.value);
  address.set_index(id.index);
  address.set_group(GroupOf(id).value);
  address.set_chunk_size(kChunkBytes);
  address.set_generation(file.generation);
  if (!ChunkBugIs(ChunkBug::kCutsForgotten)) {
    address.mutable_cuts()->Add(file.cuts.begin(), file.cuts.end());
  }
  return address;
}

v1::ChunkUse FileTruth::UseOf(ChunkId id) const {
  const SimulatedFile& file = files_.at(FileOfLayer(id.inode));
  if (id.inode != file.top) return UseOfFrozen(id);
  v1::ChunkUse use;
  if (file.reaped) return use;
  use.set_file_exists(true);
  use.set_listed(file.runs.contains(id.index));
  use.set_unlinked(file.removed);
  use.set_generation(file.generation);
  use.set_may_lie_below(use.listed() && !file.layers.empty());
  return use;
}

void FileTruth::BeginWrite(ChunkId id, uint32_t offset, uint32_t length, uint64_t tag,
                           SessionId session) {
  for (uint32_t at = offset; at < offset + length; at += kSectorBytes) {
    At(id, at / kSectorBytes).Begin(tag, session);
  }
}

void FileTruth::EndWrite(ChunkId id, const AcknowledgedWrite& write, Time asked) {
  ++writes_;
  // What is answered late may be gone by now. Its client hears of that from the next fsync.
  if (!WasLostSince(id, asked)) Settle(id, write);
}

void FileTruth::Settle(ChunkId id, const AcknowledgedWrite& write, bool durable) {
  for (uint32_t at = write.offset; at < write.offset + write.length; at += kSectorBytes) {
    At(id, at / kSectorBytes).Settle(write.tag, write.from, write.to, durable);
  }
}

void FileTruth::Read(ChunkId id, uint32_t offset, uint32_t length, std::string_view bytes,
                     Time from) {
  ++reads_;
  if (WasLostSince(id, from)) return;
  for (uint32_t at = 0; at < length; at += kSectorBytes) {
    const auto tag =
        bytes.empty() ? std::optional<uint64_t>(0) : TagOfSector(bytes.substr(at, kSectorBytes));
    const uint32_t sector = (offset + at) / kSectorBytes;
    std::optional<std::string> wrong = "bytes nobody wrote";
    if (tag.has_value()) wrong = At(id, sector).See(*tag, from, world_.now());
    if (!tag.has_value() && !At(id, sector).See(kAnyTag, from, world_.now())) continue;
    if (!wrong.has_value()) continue;
    if (!tag.has_value() && MayHoldGarbage(id, sector)) continue;
    world_.violations.Add("C8", fmt::format("chunk {} sector {}: {}", id, sector, *wrong));
  }
}

bool FileTruth::MayHoldGarbage(ChunkId id, uint32_t sector) const {
  return flipped_.contains({id, sector / kSectorsPerBlock}) && was_lost(GroupOf(id));
}

bool FileTruth::WasLostSince(ChunkId id, Time when) const {
  const auto found = lost_.find(GroupOf(id));
  return found != lost_.end() && found->second >= when;
}

void FileTruth::Synced(ChunkId id, Time from, const std::vector<AcknowledgedWrite>& written) {
  world_.trace.Line([&] {
    return fmt::format("chunk {} is on disk as it was at {:.6f}", id,
                       static_cast<double>(from.count()) / 1e9);
  });
  for (const AcknowledgedWrite& write : written) Settle(id, write);
  for (auto& [sector, truth] : sectors_[id]) truth.Sync(from);
}

void FileTruth::Truncate(InodeId inode, uint64_t length) {
  SimulatedFile& file = files_.at(inode);
  ++file.generation;
  std::erase_if(file.cuts, [&](const v1::Cut& cut) { return cut.length() >= length; });
  file.cuts.emplace_back();
  file.cuts.back().set_generation(file.generation);
  file.cuts.back().set_length(length);
  if (!file.layers.empty()) file.layers[0].length = std::min(file.layers[0].length, length);
  world_.trace.Line([&] {
    return fmt::format("file {} is cut to {} at generation {}", inode, length, file.generation);
  });
  std::erase_if(file.runs, [&](uint32_t index) { return uint64_t{index} * kChunkBytes >= length; });
  for (auto& [id, sectors] : sectors_) {
    if (id.inode != inode) continue;
    const uint64_t start = uint64_t{id.index} * kChunkBytes;
    for (auto& [sector, truth] : sectors) {
      if (start + uint64_t{sector} * kSectorBytes < length) continue;
      const uint64_t tag = kZeroTag | NewTag();
      truth.Begin(tag, SessionId());
      truth.Settle(tag, world_.now(), world_.now(), true);
    }
  }
}

void FileTruth::Remove(InodeId inode, SessionId last_holder) {
  if (world_.plan.has_layers()) return;  // LayerKeeper knows only files that stay.
  files_.at(inode).last_holder = last_holder;
  files_.at(inode).removed = true;
  MakeFile();
}

std::vector<InodeId> FileTruth::HeldBy(SessionId session) const {
  std::vector<InodeId> held;
  for (const auto& [inode, file] : files_) {
    const size_t own = file.holders.count(session);
    if (!file.removed && own > 0 && own == file.holders.size()) held.push_back(inode);
  }
  return held;
}

void FileTruth::EndSession(SessionId session) {
  for (auto& [id, sectors] : sectors_) {
    for (auto& [sector, truth] : sectors) truth.EndSession(session, world_.now());
  }
  for (auto& [inode, file] : files_) file.holders.erase(session);
}

void FileTruth::Lose(PgId group) {
  lost_[group] = world_.now();
  for (auto& [id, sectors] : sectors_) {
    if (GroupOf(id) != group) continue;
    for (auto& [sector, truth] : sectors) truth.Lose();
  }
}

}  // namespace cairn::simulation::chunks
