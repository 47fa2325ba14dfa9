#include "fuse_client/mount_end.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>

#include "common/await.h"
#include "common/exit_code.h"
#include "common/logging.h"
#include "common/mount_request.h"
#include "fuse_client/end_signals.h"

namespace cairn::fuse {

namespace {

constexpr Duration kFailedSyncCounts = std::chrono::seconds(5);
constexpr Duration kLastTry = std::chrono::seconds(2);
constexpr Duration kWatchdogSlack = std::chrono::seconds(3);

}  // namespace

MountEnd::MountEnd(MountedFileSystem& files, Duration timeout)
    : files_(files), limit_(std::min(timeout, kLongestWriteBack)) {}

MountEnd::~MountEnd() {
  destroyed_.Notify();
  watchdog_.Join();
}

void MountEnd::OnSyncFailed() {
  absl::MutexLock lock(&mu_);
  sync_failed_ = SystemClock().Now();
}

Deadline MountEnd::Begin() {
  has_begun_ = true;
  absl::MutexLock lock(&mu_);
  if (deadline_) return *deadline_;
  const bool has_waited = sync_failed_ && SystemClock().Now() - *sync_failed_ < kFailedSyncCounts;
  const Deadline deadline = files_.AwaitBacklog(has_waited ? std::min(limit_, kLastTry) : limit_);
  deadline_ = deadline;
  watchdog_ = Thread("fuse-end", [this, deadline] { Watch(deadline); });
  return deadline;
}

Status MountEnd::Finish() {
  const Status synced = files_.SyncAll(Begin());
  absl::MutexLock lock(&mu_);
  files_.End();
  const LostFiles lost = files_.TakeLosses(geteuid(), kRootInode);
  Status outcome;
  if (lost.count > 0) {
    outcome = Status::Error(ErrorCode::kIoError, "writes or changes to {} files were lost: {}",
                            lost.count, (synced.ok() ? lost.error : synced).message());
  } else if (!synced.ok()) {
    outcome =
        Status::Error(ErrorCode::kIoError, "some writes may not be on disk: {}", synced.message());
  }
  if (!outcome.ok()) LOG_ERROR("unmounted with unwritten data cause=\"{}\"", outcome);
  outcome_ = outcome;
  return outcome;
}

// Calls that wait for servers keep their threads for the mount's timeout, which may be hours.
void MountEnd::Watch(Deadline deadline) {
  if (AwaitUntil(destroyed_, Deadline::After(deadline.Left() + kWatchdogSlack))) return;
  absl::MutexLock lock(&mu_);
  if (!outcome_) {
    LOG_ERROR("shutting down the mount while calls are still waiting for servers");
    files_.End();
  }
  EndProcess(static_cast<int>(outcome_ && outcome_->ok() ? ExitCode::kOk : ExitCode::kFailed));
}

}  // namespace cairn::fuse
