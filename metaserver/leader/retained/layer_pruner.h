// Frees the blocks of shared layers that every user has overwritten or truncated (rule S10).
// A layer with one user is folded instead. On full disks it is pruned too, because the fold waits
// for the file's writers, and they may be waiting for space.
#pragma once

#include "metaserver/leader/retained/layer_viewers.h"
#include "metaserver/leader/retained/paced_scan.h"
#include "metaserver/leader/sessions/eras.h"

namespace cairn {

// Thread-compatible.
class LayerPruner {
 public:
  LayerPruner(ScanParts parts, Eras& eras, PacedScan& scan)
      : parts_(std::move(parts)), eras_(eras), scan_(scan) {}

  // kBusy: something may be left for the next pass.
  Status RunPass(bool is_disk_full);

 private:
  struct Candidate {
    InodeId shared;
    LayerFold prune;
  };

  Status FindCandidates(const ReadView& view, const PacedScan::Page<v1::LayerRecord>& page,
                        bool is_disk_full, std::vector<Candidate>& candidates);
  Status EndOlderTokens();
  Status Prune(const Candidate& candidate);

  const ScanParts parts_;
  Eras& eras_;
  PacedScan& scan_;
  BootTime next_era_;
};

}  // namespace cairn
