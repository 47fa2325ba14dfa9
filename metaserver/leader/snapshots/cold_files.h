// Makes a file cold, so that its bytes may be shared (rules S3 and S4).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/leader/snapshots/writer_pauses.h"

namespace cairn {

// While this lasts, nobody begins to write the file, and nobody gets a lease on the other inodes.
struct ColdHold {
  LeaseTable::Change change;  // Hand it to Proposer::Propose.
  uint64_t synced_era = 0;    // IsCold() holds with it.
};

// Thread-safe. No call waits: each continues in its callback, which runs once, on any thread.
class ColdFiles {
 public:
  using Go = std::function<void(Result<ColdHold>)>;

  // It subscribes to the state, which must stop before this is destroyed.
  explicit ColdFiles(const SnapshotParts& parts);

  // Recalls `others` from every session but `spared`, and the file from its writers. Unless the
  // file is cold or has no chunks, it is frozen and that is synced. kTextBusy: a writer is silent.
  void Hold(InodeId file, std::vector<InodeId> others, Go go, SessionId spared = SessionId());
  // Proposes the command while nobody writes the files. It tries once, for kFirstPause.
  void ProposeQuietly(std::vector<InodeId> files, v1::Command command,
                      std::function<void(const Status&)> done);

  // A new leader takes a session for a writer although the last one had recalled it to freeze its
  // file. It must not hear that it may write, for a disk may still take its old token.
  void RecallWritersOfFrozenFiles();

  bool IsCold(const v1::InodeRecord& file) const;
  // Each era costs every writer a token and every disk a flush. This returns true, and counts one
  // as begun, if none has begun for ten seconds.
  bool TakeSpareEra();

 private:
  void Freeze(InodeId file, const QuietScope& quiet, const ColdHold& hold, const Go& go);

  const SnapshotParts& parts_;
  absl::Mutex mu_;
  uint64_t era_ ABSL_GUARDED_BY(mu_) = 0;
  std::optional<BootTime> era_began_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
