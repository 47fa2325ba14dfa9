// Asks a mount to bring all its writes to disk, and words its answer.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "common/clock.h"
#include "common/mount_request.h"
#include "common/status.h"

namespace cairn {

struct MountOwner {
  uid_t uid = 0;
  gid_t gid = 0;
};
// Returns the user who has made the FUSE mount with this device number, such as "0:57".
std::optional<MountOwner> OwnerOfMount(const std::string& device);
// For a child process of root. Returns false and sets errno if it fails.
bool BecomeOwner(const std::optional<MountOwner>& owner);

struct MountSyncRequest {
  std::string path;
  bool before_unmount = false;
  // Without `allow_other` the kernel lets only this user ask. Only root can act as another user.
  std::optional<MountOwner> as_owner;
  // Waits beyond the deadline while writes keep draining over a slow link.
  bool waits_for_backlog = true;
};

// Waits a little longer than the mount itself does, and never hangs. An error means that no mount
// has answered: kNotSupported says that `path` is on another file system or on a mount of 0.2.
Result<SyncAnswer> RequestSync(const MountSyncRequest& request, Deadline deadline);
inline constexpr Duration kSyncAnswerTime = kLongestWriteBack + std::chrono::seconds(5);
// Returns whether a mount of release 0.3 or later is there and serves calls. It syncs nothing.
bool TakesSyncRequests(const MountSyncRequest& request, Deadline deadline);

// Returns kUnavailable if the mount still has writes, and kIoError if it has lost some or has
// halted.
Status StatusOfSync(const SyncAnswer& answer);

// Syncs only the file, or the files below the directory. Does nothing if the path leads nowhere or
// to another file system. Like the class below, it waits for a mount that hangs.
Status SyncAtOrBelow(const std::string& path);

// What this process and its descendants write to one mount from now on (decision 0060). A mount of
// release 0.3 syncs all its files instead.
class WriteScope {
 public:
  struct Options {
    bool includes_all = false;
    uint64_t job = 0;  // As in ScopeRequest.
    std::string history{};
    bool stores_history = false;
  };

  // `descriptor` is any on that mount, and must stay open.
  static Result<WriteScope> Begin(int descriptor, std::string mount_point, const Options& options);
  Result<SyncAnswer> Sync();
  bool is_recorded() const { return descriptor_ >= 0; }
  // What the next attempt of the job has to pass to Begin().
  const std::string& history() const { return history_; }

 private:
  int descriptor_ = -1;  // Stays so if the mount has no scopes.
  std::string mount_point_;
  std::string history_;
};

}  // namespace cairn
