// Callbacks of open directories.
#include <fcntl.h>

#include <memory>
#include <vector>

#include "common/shown_inode.h"
#include "fuse_client/crashed_mount.h"
#include "fuse_client/directory_stream.h"
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/listing_grants.h"
#include "fuse_client/process_table.h"

namespace cairn::fuse {

namespace {

using StreamPtr = std::shared_ptr<DirectoryStream>;

StreamPtr StreamOf(fuse_req_t request, const fuse_file_info* file) {
  StreamPtr stream = ContextOf(request).open_directories.Find(file->fh);
  CAIRN_CHECK(stream != nullptr);
  return stream;
}

void OpenDirectory(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file) {
  constexpr uint32_t kRead = 4;  // R_OK
  Status allowed = CheckCallerAccess(request, inode, kRead);
  if (!allowed.ok()) return ReplyStatus(request, allowed);
  MountContext& mount = ContextOf(request);
  HandleTable<DirectoryStream>& handles = mount.open_directories;
  file->fh = handles.Add(std::make_shared<DirectoryStream>(InodeOf(inode), file->flags));
  RecordDirectory(mount, file->fh, KernelLink::CallingRequest());
  if (fuse_reply_open(request, file) == 0) return;
  EraseDirectoryRecord(mount, file->fh);
  handles.Release(file->fh);  // nobody will release it
}

void ReleaseDirectory(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file) {
  DescriptorCalls& calls = StreamOf(request, file)->calls();
  calls.is_closed = true;
  ScopesOf(request).OnReleased(file->fh);
  if (calls.may_change) FileSystemOf(request).EndTransactions(calls.owner());
  EraseDirectoryRecord(ContextOf(request), file->fh);
  KernelLinkOf(request).calls().KeepForAbandoned(
      InodeOf(inode), ContextOf(request).open_directories.Release(file->fh));
  fuse_reply_err(request, 0);
}

// Databases sync their directory, and must not wait or fail for other users' files below it. SQLite
// ignores the error, so it must not be the only one to get it.
void SyncDirectory(fuse_req_t request, fuse_ino_t inode, int, fuse_file_info*) {
  const fuse_ctx caller = *fuse_req_ctx(request);
  const auto name = [&caller] {
    return ReadProcessInfo(static_cast<uint32_t>(caller.pid)).value_or(ProcessInfo()).name;
  };
  const DirectorySyncer syncer{
      .uid = caller.uid,
      .covers_all_users = [&] { return caller.uid == 0 || name() == "sync" || name().empty(); },
      .program = [&] { return std::hash<std::string>()(name()) ^ caller.uid; }};
  AwaitReleases(request);
  ReplyStatus(request, FileSystemOf(request).FsyncDirectoryFor(InodeOf(inode), syncer));
}

// Appends one entry to the reply buffer; answers its size, over the room left when it does not fit.
size_t AppendPlain(fuse_req_t request, char* to, size_t room, const DirectoryItem& item) {
  const struct stat shown = EntryParameters(item.attributes).attr;
  return fuse_add_direntry(request, to, room, item.name.c_str(), &shown,
                           static_cast<off_t>(item.cookie));
}

size_t AppendPlus(fuse_req_t request, char* to, size_t room, const DirectoryItem& item,
                  ListingGrants& grants) {
  const size_t needed = fuse_add_direntry_plus(request, nullptr, 0, item.name.c_str(), nullptr, 0);
  if (needed > room) return needed;
  const fuse_entry_param parameters = grants.Grant(item);
  return fuse_add_direntry_plus(request, to, room, item.name.c_str(), &parameters,
                                static_cast<off_t>(item.cookie));
}

// The entries of a directory belong to its inode series.
Result<dev_t> InodeSeriesOf(fuse_req_t request, InodeId directory) {
  if (directory.value < shown_inode::kIdsPerSlot) return 0;  // It is in no snapshot.
  ASSIGN_OR_RETURN(const Entry entry, FileSystemOf(request).GetAttributes(directory));
  return entry.attributes.st_dev;
}

void FillReply(fuse_req_t request, fuse_ino_t inode, size_t size, off_t offset,
               fuse_file_info* file, bool attributes) {
  const Result<dev_t> found = InodeSeriesOf(request, InodeOf(inode));
  if (!found) return ReplyStatus(request, found.error());
  const dev_t series = *found;
  DeletionsOf(request).OnListed(KernelLink::CallingThread(), InodeOf(inode));
  std::vector<char> buffer(size);
  size_t used = 0;
  const StreamPtr stream = StreamOf(request, file);
  Identity caller = CallerOf(request);
  caller.keeps_access_time = (stream->open_flags() & O_NOATIME) != 0;
  ListingGrants grants(request, InodeOf(inode));
  DirectoryItem in_series;
  const auto append = [&](char* to, size_t room, const DirectoryItem& listed) {
    if (series != 0) (in_series = listed).attributes.st_dev = series;
    const DirectoryItem& item = series != 0 ? in_series : listed;
    return attributes ? AppendPlus(request, to, room, item, grants)
                      : AppendPlain(request, to, room, item);
  };
  Status status = stream->ReadFrom(
      FileSystemOf(request), caller, static_cast<uint64_t>(offset), attributes,
      [&](const DirectoryItem& item) {
        size_t needed = append(buffer.data() + used, size - used, item);
        if (needed > size - used) return false;
        used += needed;
        ScopesOf(request).OnListed(CallingActor(), InodeId(item.attributes.st_ino));
        return true;
      });
  if (!status.ok() && used == 0) return ReplyStatus(request, status);
  if (stream->HasUnrecordedPlaces()) RecordDirectory(ContextOf(request), file->fh);
  fuse_reply_buf(request, buffer.data(), used);
}

void ReadDirectory(fuse_req_t request, fuse_ino_t inode, size_t size, off_t offset,
                   fuse_file_info* file) {
  FillReply(request, inode, size, offset, file, false);
}

void ReadDirectoryPlus(fuse_req_t request, fuse_ino_t inode, size_t size, off_t offset,
                       fuse_file_info* file) {
  FillReply(request, inode, size, offset, file, true);
}

}  // namespace

std::shared_ptr<DescriptorCalls> CallsOf(fuse_req_t request, const fuse_file_info* directory) {
  const StreamPtr stream = StreamOf(request, directory);
  return {stream, &stream->calls()};
}

void AddDirectoryOperations(fuse_lowlevel_ops& operations) {
  operations.opendir = OpenDirectory;
  operations.releasedir = ReleaseDirectory;
  operations.fsyncdir = SyncDirectory;
  operations.readdir = ReadDirectory;
  operations.readdirplus = ReadDirectoryPlus;
}

}  // namespace cairn::fuse
