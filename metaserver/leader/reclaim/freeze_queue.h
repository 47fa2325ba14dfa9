// Decides which files give up their top layers, so that the layers below can be folded. That costs
// a recall and an era, and a file that is written meanwhile needs it again, so it is rationed.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "cairn/v1/records.pb.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

// A file is frozen when it has not changed for so long. The time doubles if that was in vain.
inline constexpr Duration kQuietBeforeFreeze = std::chrono::seconds(10);
// A file that is never so quiet is frozen after a minute, and then once an hour.
inline constexpr Duration kFirstBusyFreeze = std::chrono::minutes(1);
inline constexpr Duration kBusyFreezeEvery = std::chrono::hours(1);
inline constexpr size_t kMostFilesFrozenAtOnce = 4096;

// Thread-compatible. It knows each file by the layer that waits for it.
class FreezeQueue {
 public:
  struct Candidate {
    InodeId layer;
    InodeId file;
    Duration quiet{};  // The file has not changed for so long.
    bool has_writer = false;
  };

  bool IsDue(const Candidate& candidate, BootTime now);
  // Returns those that go into one command. One silent mount fails a command, so files with writers
  // stay apart, and those that have failed go in ever smaller groups.
  std::vector<Candidate> Choose(std::vector<Candidate> due);
  void NoteOutcome(const std::vector<Candidate>& chosen, bool is_frozen, BootTime now);
  // The layer needs no more freezes.
  void Forget(InodeId layer) { waits_.erase(layer); }
  // Drops what is known of layers that have not been asked about for a long time.
  void Prune(BootTime now);

 private:
  struct Wait {
    BootTime asked;
    BootTime busy_freeze_at;
    BootTime not_before;
    int freezes = 0;
    int failures = 0;
  };
  std::map<InodeId, Wait> waits_;
  BootTime pruned_;
};

}  // namespace cairn
