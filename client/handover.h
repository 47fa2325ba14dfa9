// Passes a mount's session, open files and locks to the program that replaces its process
// (decision 0072). Nothing unwritten is passed on: all writes and changes are on disk first.
#pragma once

#include <vector>

#include "cairn/v1/handover.pb.h"
#include "client/file_reopener.h"
#include "client/held_jobs.h"
#include "client/interrupted_jobs.h"
#include "client/metadata/transactions.h"
#include "client/power_loss_check.h"
#include "client/unleased/unleased_opens.h"

namespace cairn::client {

// The methods are described in file_system.h.
class Handover {
 public:
  struct Parts {
    const MountParts& mount;
    WriteBack& write_back;
    HeldJobs& held_jobs;
    FileReopener& reopener;
    UnleasedOpens& unleased_opens;
    LockManager& locks;
    Transactions& transactions;
    PowerLossCheck& power;
    InterruptedJobs& interrupted_jobs;
  };

  explicit Handover(const Parts& parts) : parts_(parts), mount_(parts.mount) {}

  Status Settle(Deadline deadline);
  Status Save(const std::vector<OpenFilePtr>& files, v1::ClientHandover& saved);
  // REQUIRES: the mount has not been started.
  Result<std::vector<OpenFilePtr>> Restore(const v1::ClientHandover& saved);

 private:
  Status SyncUnlinkedFiles(Deadline deadline);
  // Returns the handle that has the descriptor's locks.
  Result<OpenFilePtr> SaveDescriptor(const OpenFilePtr& file, v1::SavedDescriptor& saved);
  Status SaveFiles(v1::ClientHandover& saved);
  Result<OpenFilePtr> RestoreDescriptor(const v1::SavedDescriptor& saved,
                                        const v1::SavedFile* file);

  const Parts parts_;
  const MountParts& mount_;
};

}  // namespace cairn::client
