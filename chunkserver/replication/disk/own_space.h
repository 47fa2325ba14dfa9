// How much room this disk has for writes that are yet to be admitted (rule C7).
#pragma once

#include <atomic>
#include <cstdint>
#include <map>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/store/chunk_store.h"
#include "common/clock.h"

namespace cairn {

// The room leaves out the store's reserve for writes that are ordered already. It also leaves out
// what this and other primaries may admit before the file system is asked again. Thread-safe.
class OwnSpace {
 public:
  static constexpr uint64_t kAdmittedUnseen = 64u << 20;

  explicit OwnSpace(ChunkStore& store) : store_(store) {}

  // Zero means full.
  uint64_t available_bytes();
  // A fold gives room back, so it may take half of the reserve too.
  uint64_t fold_bytes() { return Ask().fold_bytes; }
  // Mapped pages may use the reserve as long as a fold still fits.
  bool has_mapped_reserve();
  // A fold takes this space out of kAdmittedUnseen, and not from the writers, until the chunk
  // `upper` is removed. Repay() returns whether there was such a loan.
  void Lend(ChunkId upper, uint64_t size_bytes);
  bool Repay(ChunkId upper);
  // Mounts that hear of it write through. They need not while the leader knows of room elsewhere.
  bool near_full();
  void SetHasRoomElsewhere(bool has_room) { has_room_elsewhere_ = has_room; }
  // The trash has chunks, or they are being removed, so a full disk will have room again.
  void SetFreesRoom(bool frees_room) { frees_room_ = frees_room; }
  bool frees_room() const { return frees_room_; }
  // These two repeat the last answer. The first says that inodes bound the room, and not bytes.
  bool short_of_inodes();
  bool copies_on_write();

 private:
  struct Room {
    uint64_t available_bytes = UINT64_MAX;
    uint64_t fold_bytes = UINT64_MAX;
    bool near_full = false;
    bool short_of_inodes = false;
    bool copies_on_write = false;
  };
  struct Loan {
    uint64_t size_bytes = 0;
    BootTime expiry;
  };

  Room Ask();
  uint64_t SumLoans(BootTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  ChunkStore& store_;
  SystemClock clock_;
  std::atomic<bool> has_room_elsewhere_{false};
  std::atomic<bool> frees_room_{false};
  absl::Mutex mu_;
  BootTime asked_ ABSL_GUARDED_BY(mu_);
  Room room_ ABSL_GUARDED_BY(mu_);
  std::map<ChunkId, Loan> loans_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
