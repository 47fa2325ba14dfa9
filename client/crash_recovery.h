// Rebuilds a mount from the records of its crashed process (decision 0073).
//
// If nothing was uncommitted or in flight, the session continues with its locks and open files.
// Otherwise it is fenced, its losses are reported, and FileReopener brings back what it may.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "cairn/v1/crash_state.pb.h"
#include "client/crash_recorder.h"
#include "client/file_reopener.h"
#include "client/metadata/event_listener.h"
#include "client/metadata/transactions.h"
#include "client/unleased/unleased_opens.h"

namespace cairn::client {

// It is used once. The arguments must outlive it.
class CrashRecovery {
 public:
  struct Parts {
    const MountParts& mount;
    UnsyncedFiles& unsynced;
    FileReopener& reopener;
    UnleasedOpens& unleased_opens;
    LockManager& locks;
    Transactions& transactions;
    EventListener& events;
    CrashRecorder& recorder;
  };

  CrashRecovery(const Parts& parts, const v1::CrashState& state, const v1::InterruptedWork& work)
      : parts_(parts), mount_(parts.mount), state_(state), work_(work) {}

  // Returns the open files in the order of their records. It waits for the kernel's caches to
  // expire, and like any call for a leader. The listener still holds its recalls afterwards.
  // REQUIRES: the mount has not been started.
  Result<std::vector<OpenFilePtr>> Run();

 private:
  bool IsLost(uint64_t change) const { return change > state_.queue().committed(); }
  void RestoreSession();
  void RestoreUnsyncedFiles();
  void RestoreDirectories();
  void RecordLostWrites();
  void RecordLostChanges();
  // Returns why the session must end, or else an empty text.
  std::string_view FindObstacle() const;

  Status ResumeSession();
  Status FetchOpenFiles(Deadline deadline);
  void EndIntentsOfClosedFiles();

  Result<std::vector<OpenFilePtr>> RestoreDescriptors();
  bool IsResumed(const v1::RecordedDescriptor& record) const;
  Result<OpenFilePtr> Attach(const v1::RecordedDescriptor& record);
  OpenFilePtr Detach(const v1::RecordedDescriptor& record);
  void RestoreLocks(const std::vector<OpenFilePtr>& files);
  bool MayReturn(const v1::RecordedDescriptor& record) const;
  std::set<InodeId> ListIntactFiles() const;

  const Parts parts_;
  const MountParts& mount_;
  const v1::CrashState& state_;
  const v1::InterruptedWork& work_;
  const SessionId session_{state_.session().session().id()};

  bool is_resumed_ = false;
  absl::flat_hash_set<InodeId> lost_files_;
  absl::flat_hash_set<InodeId> lost_changes_;
  absl::flat_hash_set<InodeId> lost_locks_;
  std::set<uint32_t> users_with_losses_;
  std::set<uint32_t> users_with_lost_locks_;
  std::vector<InodeId> held_;                                // Until the descriptors hold them.
  absl::flat_hash_map<InodeId, v1::EntryResponse> entries_;  // Of the open files that still exist.
  absl::flat_hash_map<InodeId, FileStatePtr> detached_;
};

}  // namespace cairn::client
