// What a directory's descriptor keeps between its MountCalls (common/mount_request.h).
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/handover.pb.h"
#include "client/file_system.h"
#include "common/mount_table.h"
#include "fuse_client/call_reply.h"

namespace cairn::fuse {

// The inodes on which other mounts of a caller lie.
struct CoveredInodes {
  std::vector<uint64_t> barriers{};  // As in common/barriers.h.
  std::vector<uint64_t> hidden{};    // Those of them that no mount of the caller shows.
};

// Thread-safe.
class DescriptorCalls {
 public:
  DescriptorCalls();
  ~DescriptorCalls();
  // These two are for a handover.
  explicit DescriptorCalls(const v1::SavedCalls& saved);
  void Save(v1::SavedCalls& saved);
  // These two are for a crash, which the parts of a request or a reply do not survive.
  void SaveIdentity(v1::SavedCalls& saved) const;
  bool IsWithinCall();

  CallReply& reply() { return reply_; }
  // Returns the whole request with its last part, and nullopt with any other.
  Result<std::optional<std::string>> AddPart(const MountCall& call);

  // It holds the locks of the descriptor's transactions.
  uint64_t owner() const { return owner_; }
  std::atomic<bool> may_change{false};
  std::atomic<bool> is_closed{false};
  std::atomic<bool> is_broken{false};  // A crash has dropped such parts.

  // They are found for the first call that has paths, and kept.
  std::optional<CoveredInodes> covered() const;
  void set_covered(CoveredInodes covered);

  // Returns the directory that the calls are about, which is the first that this was given.
  InodeId Bind(InodeId directory);

 private:
  std::string TakeRequest() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const uint64_t owner_;
  CallReply reply_;
  mutable absl::Mutex mu_;
  std::string request_ ABSL_GUARDED_BY(mu_);
  uint32_t method_ ABSL_GUARDED_BY(mu_) = 0;  // These two are those of the last part.
  uint32_t left_ ABSL_GUARDED_BY(mu_) = 0;
  InodeId directory_ ABSL_GUARDED_BY(mu_);
  std::optional<CoveredInodes> covered_ ABSL_GUARDED_BY(mu_);
};

// The values that programs have lately given to kChangesAttribute, or got from
// kDirectoryKeyAttribute. Thread-safe.
class ChangeKeys {
 public:
  Status Add(InodeId directory, std::string_view key);
  // Returns whether the key was set on this directory, and forgets it.
  bool Take(InodeId directory, std::string_view key);
  // Returns the directory of the key, or 0, and forgets it.
  InodeId TakeDirectory(std::string_view key);
  void Save(google::protobuf::RepeatedPtrField<v1::SavedKey>& saved);

 private:
  absl::Mutex mu_;
  std::deque<std::pair<InodeId, std::string>> keys_ ABSL_GUARDED_BY(mu_);
};

// Returns the paths, from the root of the file system with this device, on which other mounts lie.
// The kernel would not let a path through them reach what is below, so no transaction may.
std::vector<std::string> CoveredPaths(const std::vector<MountEntry>& mounts,
                                      std::string_view device);
// Returns whether such a path is visible all the same, as it is under a bind mount of itself.
bool IsShownByAnyMount(const std::vector<MountEntry>& mounts, std::string_view device,
                       const std::string& path);

}  // namespace cairn::fuse
