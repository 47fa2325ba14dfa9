// A lock excludes nobody once its path names another file, as after `rsync --delete`.
#pragma once

#include <string>

namespace cairn {

// Returns whether the path is missing, or names another file than the descriptor.
bool HasLeftPath(int file, const std::string& path);

// Returns whether the path names another file that is, or may have been, somebody's lock. A file
// with contents and no lock is taken for one that the holder has saved itself.
bool HasRivalLockFile(int file, const std::string& path);

// If the file is new and a removed one of its name is still open, this waits until a holder of
// that one has had time to notice the removal.
void AwaitHolderOfRemovedFile(int file, const std::string& path);

// See JobHistory. A holder that may not write the file stores none.
std::string LoadLockHistory(int file);
void StoreLockHistory(int file, const std::string& history);

}  // namespace cairn
