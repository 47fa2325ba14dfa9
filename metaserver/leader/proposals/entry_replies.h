// Builds the replies that show an inode. A lease is always asked for before the view is taken, so
// whatever changes later recalls it.
#pragma once

#include <functional>

#include "cairn/v1/metadata.pb.h"
#include "metaserver/leader/access/principal.h"
#include "metaserver/leader/proposals/proposer.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/leader/sessions/removed_inodes.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// Thread-safe.
class EntryReplies {
 public:
  using Done = std::function<void(Result<v1::EntryResponse>)>;

  EntryReplies(ReplicatedState& state, LeaseTable& leases, Proposer& proposer,
               const RemovedInodes& removed)
      : state_(state), leases_(leases), proposer_(proposer), removed_(removed) {}

  // Returns the inode, with a lease if the session can have one.
  Result<v1::EntryResponse> LeasedEntry(SessionId session, InodeId inode);
  // Does the same for another inode that a reply speaks of. It is empty if that is gone.
  v1::Witness WitnessOf(SessionId session, InodeId inode);
  // Recalls and proposes. `done` gets the inode of the outcome and the directories of the command.
  void ChangeEntry(SessionId session, v1::Command command, Done done);

  // Adds the size and the time that another session has written and not committed yet.
  void AsWritten(SessionId session, v1::EntryResponse entry, const Done& done);
  // Brings `entry` up to date, and lays what its writer reports over it.
  void ShowWritten(InodeId inode, const v1::RecallAnswer& written, v1::EntryResponse& entry) const;

  // Also knows a directory, pipe or device that was removed lately.
  Result<v1::Attributes> AttributesOf(const ReadView& view, const Principal& principal,
                                      InodeId inode) const;

  // Ends the leases on an inode that has no name and that nobody holds open, and returns whether it
  // is such a one. Call it when views show a removal, or when a lease was given on nothing.
  bool ForgetIfGone(InodeId inode);

 private:
  ReplicatedState& state_;
  LeaseTable& leases_;
  Proposer& proposer_;
  const RemovedInodes& removed_;
};

// This is the error for a request whose number has the outcome of a different one.
Status AnotherRequest(const v1::RequestId& id);
// Returns that error unless the entry is of `inode`.
Result<v1::EntryResponse> CheckEntryIsOf(InodeId inode, const v1::RequestId& id,
                                         Result<v1::EntryResponse> entry);

}  // namespace cairn
