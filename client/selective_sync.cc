#include "client/selective_sync.h"

#include <algorithm>

#include "client/moved_files.h"

namespace cairn::client {

Status SelectiveSync::SyncAndMark(const FileFilter& filter, Duration timeout) {
  RETURN_IF_ERROR(write_back_.SyncAll(write_back_.AwaitBacklog(timeout, filter), filter));
  return incomplete_.StoreMarks(Deadline::After(timeout), filter);
}

bool SelectiveSync::IsKnownBelow(InodeId file, InodeId top) const {
  return std::ranges::count(mount_.session.names().Ancestry(file), top) > 0;
}

Result<LostFiles> SelectiveSync::SyncWritten(const WrittenFiles& files, Duration timeout) {
  const LossLog& losses = mount_.session.losses();
  RETURN_IF_ERROR(SyncAndMark([&](InodeId file) { return losses.IsAmong(files, file); }, timeout));
  return losses.ListOf(files);
}

Result<LostFiles> SelectiveSync::SyncAtOrBelow(const Identity& who, InodeId top, Duration timeout) {
  LossLog& losses = mount_.session.losses();
  KnownNames& names = mount_.session.names();
  WrittenFiles moved{{}, losses.newest()};
  const std::vector<InodeId> unsynced = write_back_.ListUnsynced();
  moved.inodes = MovedFileSearch(files_, names, who).Run(top, unsynced, losses.ListFiles());
  // A file whose place is unknown counts for every directory.
  const FileFilter filter = [&](InodeId file) {
    return names.Ancestry(file).back() != kRootInode || IsKnownBelow(file, top) ||
           std::ranges::binary_search(moved.inodes, file);
  };
  RETURN_IF_ERROR(SyncAndMark(filter, timeout));
  ASSIGN_OR_RETURN(LostFiles incomplete, incomplete_.FindAtOrBelow(who, top));
  LostFiles unmarked = losses.TakeUnmarkedBelow(who.uid, top);
  if (incomplete.count > 0) return incomplete;
  return unmarked.count > 0 ? unmarked : losses.ListOf(moved);
}

// A file with several links may lie anywhere. Syncing it is usually faster than searching the tree,
// but it may be another user's and unreachable.
Status SelectiveSync::SyncClosedBelow(InodeId directory, Duration timeout) {
  constexpr Duration kSearchAfter = std::chrono::seconds(1);
  std::vector<UnsyncedFiles::File> files = unsynced_.Below(directory);
  std::vector<InodeId> uncertain;
  for (const UnsyncedFiles::File& file : files) {
    if (!IsKnownBelow(file.writer->id(), directory)) uncertain.push_back(file.writer->id());
  }
  if (uncertain.empty()) return write_back_.SyncClosed(files, timeout);
  if (write_back_.SyncFiles(files, Deadline::After(std::min(timeout, kSearchAfter))).ok())
    return OkStatus();
  const Identity root{0, 0, {}};
  const std::vector<InodeId> found =
      MovedFileSearch(files_, mount_.session.names(), root).Run(directory, uncertain, {});
  std::erase_if(files, [&](const UnsyncedFiles::File& file) {
    return !IsKnownBelow(file.writer->id(), directory) &&
           !std::ranges::binary_search(found, file.writer->id());
  });
  return write_back_.SyncClosed(files, timeout);
}

Status SelectiveSync::SyncIfUnnamed(FileWriter& writer) {
  if (!writer.IsUnlinked() && writer.CommittedAttributes().links() > 0) return OkStatus();
  WriteErrors::Cursor errors = writer.ErrorCursorForNewHandle();
  if (writer.Unsynced().HasOwnWrites()) RETURN_IF_ERROR(writer.Sync());
  return writer.TakeError(errors);
}

std::vector<InodeId> SelectiveSync::ListUnconfirmed(const WrittenFiles& files) const {
  const LossLog& losses = mount_.session.losses();
  std::vector<InodeId> inodes = write_back_.ListUnsynced();
  const std::vector<InodeId> lost = losses.ListFiles();
  inodes.insert(inodes.end(), lost.begin(), lost.end());
  std::erase_if(inodes, [&](InodeId file) { return !losses.IsAmong(files, file); });
  return inodes;
}

}  // namespace cairn::client
