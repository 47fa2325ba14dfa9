// Decides what a session gets when it asks for a directory, and reads those rows (decisions 0019
// and 0044).
#pragma once

#include <utility>
#include <vector>

#include "cairn/v1/metadata.pb.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/leader/access/authorizer.h"
#include "metaserver/leader/proposals/quota_watch.h"
#include "metaserver/leader/proposals/write_gate.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/leader/sessions/session_table.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// Thread-safe. No call waits for another session: what others use is refused or left out.
class DelegationGrants {
 public:
  // Who asks.
  struct Asker {
    const Principal& principal;
    SessionId session;
  };

  DelegationGrants(ReplicatedState& state, SessionTable& sessions, LeaseTable& leases,
                   const Authorizer& authorizer, QuotaWatch& quotas, const WriteGate& gate)
      : state_(state),
        sessions_(sessions),
        leases_(leases),
        authorizer_(authorizer),
        quotas_(quotas),
        gate_(gate) {}

  // Returns whether the cluster's version, its room and the rules that the mount knows allow a
  // delegation.
  bool MayDelegate(const Asker& asker) const;

  enum class Verdict {
    kReserved,
    kReservedWithoutNames,  // The directory is large, and the mount is to fetch their hashes.
    kRefused,
    kTooManyNames,
  };
  // Keeps other sessions away from the directory. Its row must be committed before Grant().
  Verdict Reserve(const Asker& asker, const v1::DelegationRequest& request);
  // Does the same for some small directories below and beside one that is reserved, and returns
  // them. A mount that removes a tree needs those next.
  std::vector<InodeId> ReserveNeighbours(const Asker& asker, InodeId directory);
  // Returns whether a grant of the directory needs no entry in the log, because it has its row.
  bool IsRecorded(SessionId session, InodeId directory) const;
  // Adds the directories, and the files in them that no other session uses, to `response`.
  Status Grant(const Asker& asker, const v1::DelegationRequest& request, Verdict verdict,
               const std::vector<InodeId>& neighbours, v1::CommitChangesResponse& response);

 private:
  class FileGrant;

  bool MayHaveDirectory(const ReadView& view, const Principal& principal, InodeId directory) const;
  Status GrantDirectory(const Asker& asker, const v1::DelegationRequest& request, Verdict verdict,
                        v1::CommitChangesResponse& response);

  ReplicatedState& state_;
  SessionTable& sessions_;
  LeaseTable& leases_;
  const Authorizer& authorizer_;
  QuotaWatch& quotas_;
  const WriteGate& gate_;
};

// What a new leader must take as delegated.
struct EarlierDelegations {
  // These are the directories that rows name, and the files in them.
  std::vector<std::pair<SessionId, InodeId>> inodes;
  // These sessions have too many files to list, so any inode may be theirs.
  std::vector<SessionId> with_unlisted_files;
};
inline constexpr size_t kMostRestoredNames = 1u << 18;  // It counts for each session.
Result<EarlierDelegations> LoadDelegated(const ReadView& view,
                                         size_t most_names = kMostRestoredNames);

}  // namespace cairn
