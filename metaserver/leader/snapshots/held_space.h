// The latest measurement of the disk space that only snapshots hold. It is soft state of the
// leader.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/ids.h"

namespace cairn {

// Thread-safe. The getters return nullopt until the space is measured.
class HeldSpace {
 public:
  using Bytes = std::map<InodeId, uint64_t>;  // All copies, by the directory of the snapshots.

  void Set(std::optional<Bytes> bytes) {
    absl::MutexLock lock(&mu_);
    bytes_ = std::move(bytes);
  }

  std::optional<uint64_t> Of(InodeId directory) const {
    absl::MutexLock lock(&mu_);
    if (!bytes_) return std::nullopt;
    const auto found = bytes_->find(directory);
    return found == bytes_->end() ? 0 : found->second;
  }

  std::optional<uint64_t> Total() const {
    absl::MutexLock lock(&mu_);
    if (!bytes_) return std::nullopt;
    uint64_t total = 0;
    for (const auto& [directory, bytes] : *bytes_) total += bytes;
    return total;
  }

  std::vector<InodeId> Largest(size_t most) const {
    absl::ReleasableMutexLock lock(&mu_);
    const Bytes bytes = bytes_.value_or(Bytes());
    lock.Release();
    std::vector<InodeId> largest;
    for (const auto& [directory, size] : bytes) largest.push_back(directory);
    std::ranges::stable_sort(largest, std::greater(), [&](InodeId id) { return bytes.at(id); });
    largest.resize(std::min(most, largest.size()));
    return largest;
  }

 private:
  mutable absl::Mutex mu_;
  std::optional<Bytes> bytes_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
