// Decides when asking for a directory is worth its cost.
#pragma once

#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn::client {

// A mount asks when it makes its second change in a short time. After a refusal or an early recall
// it sends some changes the ordinary way before it asks again, twice as many each time. So the
// cost of asking in vain stays a small part of the cost of those changes. Thread-compatible.
class DelegationPolicy {
 public:
  // A directory with more names is granted without them, and the mount fetches their hashes.
  static constexpr uint32_t kMaxNames = 32768;
  // A directory with more is never granted.
  static constexpr uint32_t kMaxHashes = 1u << 22;

  // Returns how many names the directory may have for a scan to pay, or 0 if the mount is not to
  // ask now. Each call stands for one change that the delegation did not cover.
  uint32_t NamesToAskFor(InodeId directory, BootTime now);
  // Returns the same for a scan that brings only hashes. REQUIRES: the mount is to ask now.
  uint32_t HashesToAskFor(InodeId directory) const;

  void OnChange(BootTime now) { last_change_ = now; }
  void OnRefused(InodeId directory, BootTime now, bool has_too_many_names = false);
  // The changes so far have paid for this scan, so another one has to be earned anew.
  void OnHashesFetched(InodeId directory) { pauses_.erase(directory); }
  // Another mount wanted `directory`, which may be 0, after this one had made `changes` by itself.
  void OnRecalled(InodeId directory, uint64_t changes, BootTime now);

 private:
  struct Pause {
    uint32_t length = 0;  // It is counted in changes.
    uint32_t left = 0;
    BootTime began;
  };

  void BeginPause(InodeId directory, uint32_t longest, BootTime now);
  uint32_t ChangesMadeDirectly(InodeId directory) const;
  // Returns false if a pause lasts, and counts one change against it.
  bool IsPauseOver(InodeId directory, BootTime now);

  absl::flat_hash_map<InodeId, Pause> pauses_;  // The key 0 stands for all directories.
  BootTime last_change_;
};

}  // namespace cairn::client
