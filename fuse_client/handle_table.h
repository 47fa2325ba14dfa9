// Maps the kernel's handles of open files or directories to their objects. A handle is a number, so
// that it stays valid in the next program (decision 0072). The kernel releases no handle once the
// mount has ended, so those that are left go with the table.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"

namespace cairn::fuse {

// Thread-safe.
template <typename Object>
class HandleTable {
 public:
  using Pointer = std::shared_ptr<Object>;

  // It gives out every second number from `first` on, so that two tables can share the numbers.
  explicit HandleTable(uint64_t first) { state_->next = first; }

  uint64_t Add(Pointer object) {
    const absl::MutexLock lock(&state_->mu);
    const uint64_t handle = std::exchange(state_->next, state_->next + 2);
    state_->entries[handle] = {std::move(object)};
    return handle;
  }
  void Restore(uint64_t handle, Pointer object) {
    const absl::MutexLock lock(&state_->mu);
    state_->next = std::max(state_->next, handle + 2);
    state_->entries[handle] = {std::move(object)};
  }

  // Returns null for an unknown handle.
  Pointer Find(uint64_t handle) const {
    const absl::MutexLock lock(&state_->mu);
    const auto entry = state_->entries.find(handle);
    return entry == state_->entries.end() ? nullptr : entry->second.object;
  }

  // The call of a killed caller may not have looked at its handle yet. So Find() still returns the
  // object while the result of this method exists.
  std::shared_ptr<void> Release(uint64_t handle) {
    const absl::MutexLock lock(&state_->mu);
    state_->entries.at(handle).is_released = true;
    return {state_.get(), [state = state_, handle](void*) {
              absl::ReleasableMutexLock erasing(&state->mu);
              const auto removed = state->entries.extract(handle);
              erasing.Release();  // The object is destroyed without the lock.
            }};
  }

  std::vector<std::pair<uint64_t, Pointer>> ListOpen() const {
    std::vector<std::pair<uint64_t, Pointer>> open;
    const absl::MutexLock lock(&state_->mu);
    for (const auto& [handle, entry] : state_->entries) {
      if (!entry.is_released) open.emplace_back(handle, entry.object);
    }
    return open;
  }

 private:
  struct Entry {
    Pointer object;
    bool is_released = false;
  };
  struct State {
    absl::Mutex mu;
    uint64_t next = 0;
    absl::flat_hash_map<uint64_t, Entry> entries;
  };

  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace cairn::fuse
