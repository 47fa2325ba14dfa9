// The chunks of one file that have acknowledged writes which may not be on disk.
#pragma once

#include <cstdint>

#include "client/write/write_buffer.h"

namespace cairn::client {

// One fsync runs at a time. A chunk stays listed until a sync that began after its last
// acknowledgement has succeeded, so each fsync answers for itself. No I/O. Thread-compatible.
class SyncTracker {
 public:
  void Add(uint32_t index, Epoch epoch, WritePlace place = {});
  void AddAll(const UnsyncedChunks& chunks);
  void ForgetOwnWrites();
  // The chunks that the next fsync must cover.
  const UnsyncedChunks& pending() const { return pending_; }
  // Includes those of a running fsync, which may yet fail.
  UnsyncedChunks All() const;
  bool NeedsSync() const { return is_syncing() || pending_.HasOwnWrites(); }

  // Returns the chunks to sync. End must follow unless there are none. REQUIRES: !is_syncing().
  UnsyncedChunks Begin();
  void End(const UnsyncedChunks& failed);
  bool is_syncing() const { return !syncing_.empty(); }

  // A background sync works on a copy of pending(), taken at this count of acknowledgements. Its
  // result is ignored if the count has changed or an fsync is running.
  uint64_t acknowledgements() const { return acknowledgements_; }
  void OnCopySynced(uint64_t acknowledgements, const UnsyncedChunks& failed);

  // The frame that ends with this write requests its own sync (decision 0021).
  void SyncWithWrite(uint64_t write) { self_syncing_write_ = write; }
  bool SyncsItself(const Segment& frame) const { return frame.last_write == self_syncing_write_; }

 private:
  UnsyncedChunks pending_;
  UnsyncedChunks syncing_;
  uint64_t acknowledgements_ = 0;
  uint64_t self_syncing_write_ = kNoWrite;
};

}  // namespace cairn::client
