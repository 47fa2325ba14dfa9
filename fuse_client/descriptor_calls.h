// What a directory's descriptor keeps between its MountCalls (common/mount_request.h).
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/file_system.h"
#include "common/mount_table.h"
#include "fuse_client/call_reply.h"

namespace cairn::fuse {

// Thread-safe.
class DescriptorCalls {
 public:
  DescriptorCalls();
  ~DescriptorCalls();

  CallReply& reply() { return reply_; }
  // Returns the whole request with its last part, and nullopt with any other.
  Result<std::optional<std::string>> AddPart(const MountCall& call);

  // It holds the locks of the descriptor's transactions.
  uint64_t owner() const { return owner_; }
  std::atomic<bool> may_change{false};
  std::atomic<bool> is_closed{false};

  // They are found for the first call that has paths, and kept.
  std::optional<std::vector<uint64_t>> barriers() const;
  void set_barriers(std::vector<uint64_t> barriers);

 private:
  std::string TakeRequest() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const uint64_t owner_;
  CallReply reply_;
  mutable absl::Mutex mu_;
  std::string request_ ABSL_GUARDED_BY(mu_);
  uint32_t method_ ABSL_GUARDED_BY(mu_) = 0;  // These two are those of the last part.
  uint32_t left_ ABSL_GUARDED_BY(mu_) = 0;
  std::optional<std::vector<uint64_t>> barriers_ ABSL_GUARDED_BY(mu_);
};

// The values that programs have lately given to kChangesAttribute. Thread-safe.
class ChangeKeys {
 public:
  Status Add(InodeId directory, std::string_view key);
  // Returns whether the key was set on this directory, and forgets it.
  bool Take(InodeId directory, std::string_view key);

 private:
  absl::Mutex mu_;
  std::deque<std::pair<InodeId, std::string>> keys_ ABSL_GUARDED_BY(mu_);
};

// Returns the paths, from the root of the file system with this device, on which other mounts lie.
// The kernel would not let a path through them reach what is below, so no transaction may.
std::vector<std::string> CoveredPaths(const std::vector<MountEntry>& mounts,
                                      std::string_view device);

}  // namespace cairn::fuse
