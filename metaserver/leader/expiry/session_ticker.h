// What a leader does as time goes by: lets sessions that fell silent end, about once a second,
// passes on the locks of those that were shut out, and has token keys made.
#pragma once

#include <cstdint>
#include <functional>

#include "metaserver/leader/access/token_issuer.h"
#include "metaserver/leader/disks/metadata_guard.h"
#include "metaserver/leader/expiry/lock_release.h"
#include "metaserver/leader/expiry/session_keeper.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/leader/sessions/notices.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// It ticks ten times a second while something waits for a timeout, and about once a second
// otherwise. Thread-safe.
class SessionTicker {
 public:
  struct Parts {
    SessionKeeper* keeper;
    Notices* notices;
    const LeaseTable* leases;
    TokenIssuer* tokens;
    LockRelease* locks;
    const MetadataGuard* guard;
    // Returns up to which fence all have passed (../disks/fence_watch.h).
    std::function<uint64_t()> passed_fences;
  };

  SessionTicker(Parts parts, TaskScheduler& tasks);

  // Returns the time until the next call.
  Result<Duration> Tick();

 private:
  Duration Pause() const;

  const Parts parts_;
  const Clock& clock_;
  BootTime next_session_look_;  // Confined to the task.
  ScheduledTask& task_;
};

}  // namespace cairn
