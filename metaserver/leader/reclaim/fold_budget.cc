#include "metaserver/leader/reclaim/fold_budget.h"

#include <algorithm>

#include "metaserver/machine/rows/layer_rows.h"

namespace cairn {

bool FoldBudget::TryCharge(ChunkId upper, const v1::PlacementGroup& group, uint64_t size_bytes) {
  const auto earlier = charges_.find(upper);
  if (size_bytes <= (earlier == charges_.end() ? 0 : earlier->second.size_bytes)) return true;
  Release(upper.inode, upper.index, uint64_t{upper.index} + 1);
  Charge charge{{}, size_bytes};
  for (const v1::Member& member : group.members()) {
    const uint64_t charged = bytes_by_disk_[charge.disks.emplace_back(member.server())];
    if (charged > 0 && charged + size_bytes > kMaxFoldBytes) return false;
  }
  for (const ServerId disk : charge.disks) bytes_by_disk_[disk] += size_bytes;
  charges_[upper] = std::move(charge);
  return true;
}

void FoldBudget::Release(InodeId upper, uint64_t first, uint64_t end) {
  auto charge = charges_.lower_bound({upper, static_cast<uint32_t>(first)});
  while (charge != charges_.end() && charge->first.inode == upper && charge->first.index < end) {
    for (const ServerId disk : charge->second.disks) {
      bytes_by_disk_[disk] -= charge->second.size_bytes;
    }
    charge = charges_.erase(charge);
  }
}

void FoldBudget::ReleaseRemoved(const ReadView& view) {
  for (auto charge = charges_.begin(); charge != charges_.end();) {
    const InodeId upper = charge->first.inode;
    const std::optional<v1::LayerRecord> layer = FindLayer(view, upper).value_or(std::nullopt);
    const bool has_chunks = layer && layer->state() != v1::LayerRecord::EMPTY;
    Release(upper, 0, has_chunks ? layer->released_chunks() : UINT64_MAX);
    charge = charges_.upper_bound({upper, UINT32_MAX});
  }
}

}  // namespace cairn
