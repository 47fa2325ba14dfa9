// Syncs the files of one job, directory or published tree, and waits for no others (decision 0060).
#pragma once

#include <vector>

#include "client/incomplete_files.h"
#include "client/write_back.h"

namespace cairn::client {

// The methods are as in MountedFileSystem. Thread-safe.
class SelectiveSync {
 public:
  SelectiveSync(const MountParts& mount, MountedFileSystem& files, UnsyncedFiles& unsynced,
                WriteBack& write_back, IncompleteFiles& incomplete)
      : mount_(mount),
        files_(files),
        unsynced_(unsynced),
        write_back_(write_back),
        incomplete_(incomplete) {}

  Result<LostFiles> SyncWritten(const WrittenFiles& files, Duration timeout);
  Result<LostFiles> SyncAtOrBelow(const Identity& who, InodeId top, Duration timeout);
  // Syncs the closed files below the directory. It costs no request if there are none.
  Status SyncClosedBelow(InodeId directory, Duration timeout);
  static Status SyncIfUnnamed(FileWriter& writer);
  std::vector<InodeId> ListUnconfirmed(const WrittenFiles& files) const;

 private:
  Status SyncAndMark(const FileFilter& filter, Duration timeout);
  bool IsKnownBelow(InodeId file, InodeId top) const;

  const MountParts& mount_;
  MountedFileSystem& files_;
  UnsyncedFiles& unsynced_;
  WriteBack& write_back_;
  IncompleteFiles& incomplete_;
};

}  // namespace cairn::client
