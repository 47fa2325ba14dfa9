// Syncs the files of one job, directory or published tree, and waits for no others (decision 0060).
#pragma once

#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "client/held_jobs.h"
#include "client/incomplete_files.h"
#include "client/power_loss_check.h"
#include "client/write_back.h"

namespace cairn::client {

// The methods are as in MountedFileSystem. Thread-safe.
class SelectiveSync {
 public:
  SelectiveSync(const MountParts& mount, MountedFileSystem& files, UnsyncedFiles& unsynced,
                WriteBack& write_back, IncompleteFiles& incomplete, const ClusterMapCache& map,
                PowerLossCheck& power, HeldJobs& held)
      : mount_(mount),
        files_(files),
        unsynced_(unsynced),
        write_back_(write_back),
        incomplete_(incomplete),
        map_(map),
        power_(power),
        held_(held) {}

  Result<LostFiles> SyncWritten(const WrittenFiles& known, Duration timeout);
  Result<LostFiles> SyncAtOrBelow(const Identity& who, InodeId top, Duration timeout);
  // Waits until the closes of written files are committed, or queued with the changes of names.
  Status ReportCloses(const FileFilter& filter, Deadline deadline);
  Status ReportClosesAtOrBelow(InodeId top, Deadline deadline);
  // Syncs the closed files below the directory. It costs no request if there are none.
  Status SyncClosedBelow(InodeId directory, const DirectorySyncer& syncer, Duration timeout);
  Status SyncAllFor(const Identity& who, InodeId top, Duration timeout);
  Result<LostFiles> CheckReadBack(FileWriter& writer, std::optional<ByteRange> bytes,
                                  uint64_t last_earlier_loss);
  // A worker on another host could not tell that a job has lost writes. So these two sync a file
  // before its close, or its new name, makes it one.
  Status SyncIfJob(FileWriter& writer);
  Status SyncBeforeNaming(InodeId directory, std::string_view name,
                          absl::FunctionRef<Result<Entry>()> look_up);
  // Another mount has moved or changed the file, and may have synced it. Until this mount has
  // confirmed that, a power cut would mark it as incomplete. Does not block.
  void SyncHandedOver(InodeId file);
  std::vector<InodeId> ListUnconfirmed(const WrittenFiles& files) const;

 private:
  WrittenFiles AddFilesOfMovedTrees(WrittenFiles files);
  Status SyncAndMark(const FileFilter& filter, Duration timeout);
  // `moved` is as MovedFileSearch returns it.
  bool MayBeBelow(InodeId file, InodeId top, const std::vector<InodeId>& moved) const;
  bool HasEpochChanged(const FileWriter& writer, ByteRange bytes) const;
  Status SyncWritesOfOtherMounts(InodeId file, bool becomes_job = false);
  bool MayBeJob(FileWriter& writer);
  bool IsKnownBelow(InodeId file, InodeId top) const;

  const MountParts& mount_;
  MountedFileSystem& files_;
  UnsyncedFiles& unsynced_;
  WriteBack& write_back_;
  IncompleteFiles& incomplete_;
  const ClusterMapCache& map_;
  PowerLossCheck& power_;
  HeldJobs& held_;
};

}  // namespace cairn::client
