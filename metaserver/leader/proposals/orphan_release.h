// In doubt a removal names too many sessions as holders of the file (rule C11). This lets go for
// them as soon as the truth is known.
#pragma once

#include "metaserver/leader/proposals/entry_replies.h"
#include "metaserver/leader/proposals/proposer.h"
#include "metaserver/leader/sessions/session_table.h"

namespace cairn {

// Thread-safe.
class OrphanRelease {
 public:
  OrphanRelease(ReplicatedState& state, SessionTable& sessions, LeaseTable& leases,
                Proposer& proposer, EntryReplies& replies)
      : state_(state),
        sessions_(sessions),
        leases_(leases),
        proposer_(proposer),
        replies_(replies) {}

  // Releases the orphan from those of its holders that do not have it open.
  void ReleaseStrangers(InodeId orphan);
  // Does that for every orphan that names the session.
  void ReleaseOrphansOf(SessionId session);

 private:
  ReplicatedState& state_;
  SessionTable& sessions_;
  LeaseTable& leases_;
  Proposer& proposer_;
  EntryReplies& replies_;
};

}  // namespace cairn
