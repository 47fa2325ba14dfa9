// Decides what a session gets when it asks for a directory, and reads those rows (decision 0019).
#pragma once

#include <utility>
#include <vector>

#include "cairn/v1/metadata.pb.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/replicated_state.h"
#include "metaserver/sessions/lease_table.h"
#include "metaserver/sessions/session_table.h"

namespace cairn {

// Thread-safe. No call waits for another session: what others use is refused or left out.
class DelegationGrants {
 public:
  DelegationGrants(ReplicatedState& state, SessionTable& sessions, LeaseTable& leases)
      : state_(state), sessions_(sessions), leases_(leases) {}

  // Returns whether the cluster's version, its room and the session's export allow a delegation.
  bool MayDelegate(SessionId session) const;

  enum class Verdict { kReserved, kRefused, kTooManyNames };
  // Keeps other sessions away from the directory. Its row must be committed before Grant().
  Verdict Reserve(SessionId session, const v1::DelegationRequest& request);
  // Does the same for some small directories below and beside one that is reserved, and returns
  // them. A mount that removes a tree needs those next.
  std::vector<InodeId> ReserveNeighbours(SessionId session, InodeId directory);
  // Adds the directories, and the files in them that no other session uses, to `response`.
  Status Grant(SessionId session, const v1::DelegationRequest& request,
               const std::vector<InodeId>& neighbours, v1::CommitChangesResponse& response);

 private:
  Status GrantDirectory(SessionId session, const v1::DelegationRequest& request,
                        v1::CommitChangesResponse& response);
  Status GrantFiles(SessionId session, const v1::DelegationRequest& request,
                    v1::CommitChangesResponse& response);

  ReplicatedState& state_;
  SessionTable& sessions_;
  LeaseTable& leases_;
};

// Returns what a new leader must take as delegated: the directories that rows name, and every
// file in them.
Result<std::vector<std::pair<SessionId, InodeId>>> LoadDelegated(const ReadView& view);

}  // namespace cairn
