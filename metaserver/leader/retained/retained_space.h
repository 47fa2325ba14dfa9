// Owns the scans of this folder, and decides which of them the cluster needs.
#pragma once

#include <atomic>

#include "common/thread_pool.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/retained/layer_pruner.h"
#include "metaserver/leader/snapshots/held_space.h"
#include "metaserver/leader/trash/trash_shares.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Thread-safe. Its arguments must outlive it.
class RetainedSpace {
 public:
  RetainedSpace(ScanParts parts, Eras& eras, HeldSpace& held)
      : parts_(std::move(parts)), held_(held), pruner_(parts_, eras, prune_scan_) {}
  ~RetainedSpace() { Stop(); }

  // Serves `cairn pool rm`.
  void Register(Dispatcher& dispatcher, const ServerRegistry& registry);
  void Start();
  void Stop();
  // To be called each second. Does not block.
  void Tick(const ServerRegistry& registry);

  TrashShares& trash_shares() { return trash_shares_; }
  void RecountTrashSoon() { trash_scan_.Hurry(); }

 private:
  const ScanParts parts_;
  HeldSpace& held_;
  TrashShares trash_shares_;
  PacedScan prune_scan_{parts_.state, parts_.clock};
  PacedScan snapshot_scan_{parts_.state, parts_.clock};
  PacedScan trash_scan_{parts_.state, parts_.clock};
  PacedScan group_scan_{parts_.state, parts_.clock};
  LayerPruner pruner_;
  std::atomic<bool> is_disk_full_{false};
  uint64_t map_version_ = 0;  // These two are confined to Tick().
  bool has_lost_groups_ = false;
  ThreadPool pool_removals_{"pool-removal"};
};

}  // namespace cairn
