// What a leader does as time goes by: lets sessions that fell silent end, about once a second,
// passes on the locks of those that were shut out, and has token keys made.
#pragma once

#include <cstdint>
#include <functional>

#include "common/periodic_thread.h"
#include "metaserver/leader/access/token_issuer.h"
#include "metaserver/leader/disks/metadata_guard.h"
#include "metaserver/leader/expiry/lock_release.h"
#include "metaserver/leader/expiry/session_keeper.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/leader/sessions/notices.h"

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
    // Returns up to which fence all have passed (cluster/fence_watch.h).
    std::function<uint64_t()> passed_fences;
  };

  explicit SessionTicker(Parts parts);
  ~SessionTicker();  // Stop()s

  void Start();
  void Stop();
  // The state or the leadership has changed, so there may be work. Does not block.
  void NoteChange();
  // Run by the thread, or by a test instead of it.
  void Tick();

 private:
  Duration Pause() const;

  const Parts parts_;
  Deadline next_session_look_ = Deadline::After(Duration::zero());  // confined to the thread
  PeriodicThread thread_;
};

}  // namespace cairn
