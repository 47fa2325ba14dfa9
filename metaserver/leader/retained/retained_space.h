// Owns the scans of this folder, and decides which of them the cluster needs.
#pragma once

#include <atomic>

#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/retained/layer_pruner.h"
#include "metaserver/leader/snapshots/held_space.h"
#include "metaserver/leader/trash/trash_shares.h"

namespace cairn {

// Thread-safe. Its arguments must outlive it.
class RetainedSpace {
 public:
  RetainedSpace(ScanParts parts, Eras& eras, HeldSpace& held, const ServerRegistry& registry,
                TaskScheduler& tasks);

  TrashShares& trash_shares() { return trash_shares_; }
  void RecountTrashSoon() { trash_scan_.Hurry(); }

 private:
  Status MeasureSnapshots();
  Status MeasureTrash();
  Status RetireGroups();
  Status Tick(const ServerRegistry& registry);

  const ScanParts parts_;
  HeldSpace& held_;
  TrashShares trash_shares_;
  PacedScan prune_scan_;
  PacedScan snapshot_scan_;
  PacedScan trash_scan_;
  PacedScan group_scan_;
  LayerPruner pruner_;
  std::atomic<bool> is_disk_full_{false};
  uint64_t map_version_ = 0;  // These two are confined to Tick().
  bool has_lost_groups_ = false;
};

}  // namespace cairn
