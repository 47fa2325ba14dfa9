// Directories, pipes and devices that were removed. Whoever still has one open, or works in it, is
// answered from here, as a local disk answers: it is there, empty and without a name.
#pragma once

#include <deque>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

// Thread-safe. Knows the last few, on every metaserver since its start: nobody tells when one is
// let go.
class RemovedInodes {
 public:
  void Add(v1::Attributes attributes, const WallTime& removed) {
    attributes.set_links(0);
    attributes.mutable_change_time()->set_seconds(removed.seconds);
    attributes.mutable_change_time()->set_nanoseconds(removed.nanoseconds);
    const InodeId inode(attributes.inode());
    absl::MutexLock lock(&mu_);
    if (!inodes_.try_emplace(inode, std::move(attributes)).second) return;
    order_.push_back(inode);
    if (order_.size() <= kMost) return;
    inodes_.erase(order_.front());
    order_.pop_front();
  }
  std::optional<v1::Attributes> Find(InodeId inode) const {
    absl::MutexLock lock(&mu_);
    const auto found = inodes_.find(inode);
    return found == inodes_.end() ? std::nullopt : std::optional(found->second);
  }

 private:
  static constexpr size_t kMost = 4096;
  mutable absl::Mutex mu_;
  absl::flat_hash_map<InodeId, v1::Attributes> inodes_ ABSL_GUARDED_BY(mu_);
  std::deque<InodeId> order_ ABSL_GUARDED_BY(mu_);  // oldest first
};

}  // namespace cairn
