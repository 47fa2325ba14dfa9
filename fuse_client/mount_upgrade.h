// Answers `cairn mount --upgrade`: brings the mount to rest, and replaces its program
// (decision 0072). After any failure the mount goes on as before.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "cairn/v1/handover.pb.h"
#include "common/thread.h"
#include "fuse_client/fuse_bridge.h"

namespace cairn::fuse {

// Thread-safe.
class MountUpgrade {
 public:
  // `place` is the directory on which `session` was mounted.
  MountUpgrade(MountContext& mount, fuse_session* session, v1::MountLaunch launch,
               std::string place)
      : mount_(mount), session_(session), launch_(std::move(launch)), place_(std::move(place)) {}
  // Waits for an upgrade that is under way. REQUIRES: Cancel() was called.
  ~MountUpgrade();
  MountUpgrade(const MountUpgrade&) = delete;
  MountUpgrade& operator=(const MountUpgrade&) = delete;

  // Upgrades in the background. This process answers the request only if that fails.
  void Begin(fuse_req_t request);
  // Answers the request of the predecessor, and later closes its sockets.
  void FinishTakeover(const v1::MountHandover& handover);
  // The session is no longer served. An upgrade that is under way fails, and is not answered.
  void Cancel();

 private:
  // These return only after a failure.
  Status Run(uint64_t request);
  Status PauseAndReplace(uint64_t request, Deadline deadline);
  Status SaveAndReplace(uint64_t request, BootTime paused);

  Status PrepareWhileServing(Deadline deadline);
  Status SettleWhilePaused(Deadline deadline);
  // Repeats the check until it succeeds. During a pause it gives up if a notification is waiting,
  // because that needs requests to be served.
  Status Await(const std::function<Status()>& check, Deadline deadline, bool is_paused);
  bool IsMountEnding() const;

  MountContext& mount_;
  fuse_session* const session_;
  const v1::MountLaunch launch_;
  const std::string place_;
  std::atomic<bool> is_running_{false};
  ReplyGate replies_;
  absl::Notification stopped_;
  Thread socket_closer_;
  absl::Mutex mu_;  // Held while `thread_` is replaced.
  Thread thread_;
};

// Answers a getxattr of kUpgradeAttribute (common/mount_request.h).
void AnswerUpgradeRequest(fuse_req_t request, size_t size);

}  // namespace cairn::fuse
