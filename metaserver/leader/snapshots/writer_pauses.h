// Brings a tree or some files to rest: their writers and delegates commit all, and none begins
// anew (rule S2). No session ends for it.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "metaserver/leader/snapshots/snapshot_parts.h"

namespace cairn {

// The first try keeps writers waiting for so long at most, and each further one twice as long.
inline constexpr Duration kFirstPause = std::chrono::milliseconds(1500);
// A snapshot or a clone fails after this time, unless it waits only for backlogs that are draining.
inline constexpr Duration kPausePatience = std::chrono::seconds(20);

// No session can buffer or queue a change in the scope while a copy of this exists.
struct QuietScope {
  // Makes the command valid only under this pause.
  void Vouch(v1::Command& command) const;

  Term term;
  std::vector<InodeId> recalled;  // These files have a writer by their rows.
  std::shared_ptr<WriteGate::Pause> pause;
  std::shared_ptr<void> undelegable;
};

// Thread-safe. `done` runs once, as a task of the loop. kTextBusy: a mount is silent or has taken
// too long, and the message names it. A `patience` below kPausePatience waits for no backlog.
void PauseWriters(const SnapshotParts& parts, PauseScope scope, Duration patience,
                  std::function<void(Result<QuietScope>)> done);

}  // namespace cairn
