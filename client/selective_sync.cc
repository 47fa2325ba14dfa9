#include "client/selective_sync.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <span>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "client/moved_files.h"
#include "client/sync_without_open.h"
#include "common/backoff.h"
#include "common/mount_request.h"

namespace cairn::client {

Status SelectiveSync::SyncAndMark(const FileFilter& filter, Duration timeout) {
  const Deadline deadline = write_back_.AwaitBacklog(timeout, filter);
  if (!ReportCloses(filter, Earlier(deadline, std::chrono::seconds(1))).ok()) {
    // Without a metaserver, the data can still be synced.
    RETURN_IF_ERROR(write_back_.SyncAll(deadline, filter));
    RETURN_IF_ERROR(ReportCloses(filter, deadline));
  }
  RETURN_IF_ERROR(write_back_.SyncAll(deadline, filter));
  return incomplete_.StoreMarks(Deadline::After(timeout), filter);
}

Status SelectiveSync::ReportCloses(const FileFilter& filter, Deadline deadline) {
  const auto timed_out = [] {
    return Status(ErrorCode::kDeadlineExceeded,
                  "timed out reporting closed files to the metaserver");
  };
  for (const FileStatePtr& file : mount_.files.Active()) {
    const auto is_closing = [&] {
      return file->writer().IsEndingIntent() && !file->writer().IsUnlinked() &&
             filter(file->id()) && mount_.files.Find(file->id()) == file;
    };
    for (Backoff backoff; is_closing();) {
      if (!backoff.Sleep(deadline)) return timed_out();
    }
  }
  const std::vector<InodeId> ending = mount_.session.opens().ListEndingIntents();
  std::set<InodeId> awaited;
  std::ranges::copy_if(ending, std::inserter(awaited, awaited.end()), filter);
  for (Backoff backoff; !awaited.empty();) {
    mount_.session.FlushCloses(deadline);
    std::vector<InodeId> left = mount_.session.opens().ListEndingIntents();
    std::erase_if(left, [&](InodeId file) { return !awaited.contains(file); });
    awaited = {left.begin(), left.end()};
    if (!awaited.empty() && !backoff.Sleep(deadline)) return timed_out();
  }
  return OkStatus();
}

Status SelectiveSync::ReportClosesAtOrBelow(InodeId top, Deadline deadline) {
  return ReportCloses([&](InodeId file) { return file == top || IsKnownBelow(file, top); },
                      deadline);
}

bool SelectiveSync::IsKnownBelow(InodeId file, InodeId top) const {
  return std::ranges::count(mount_.session.names().Ancestry(file), top) > 0;
}

// A file whose place is unknown counts for every directory.
bool SelectiveSync::MayBeBelow(InodeId file, InodeId top, const std::vector<InodeId>& moved) const {
  return mount_.session.names().Ancestry(file).back() != kRootInode || IsKnownBelow(file, top) ||
         std::ranges::binary_search(moved, file);
}

Status SelectiveSync::SyncAllFor(const Identity& who, InodeId top, Duration timeout) {
  std::vector<InodeId> others = write_back_.ListUnsynced(/*except_user=*/who.uid);
  std::erase_if(others, [&](InodeId file) { return MayBeBelow(file, top, {}); });
  const auto moved = MovedFileSearch(files_, mount_.session.names(), who).Run(top, others, {});
  std::erase_if(others, [&](InodeId file) { return MayBeBelow(file, top, moved); });
  std::ranges::sort(others);
  write_back_.SyncSoon(others);
  return SyncAndMark([&](InodeId file) { return !std::ranges::binary_search(others, file); },
                     timeout);
}

// A moved tree may hold files that this mount last saw elsewhere, such as under another link.
WrittenFiles SelectiveSync::AddFilesOfMovedTrees(WrittenFiles files) {
  constexpr size_t kMaxTreesSearched = 256;
  if (!files.has_trees) return files;
  const LossLog& losses = mount_.session.losses();
  std::vector<InodeId> others = write_back_.ListUnsynced();
  std::erase_if(others, [&](InodeId file) { return losses.IsAmong(files, file); });
  const Identity root{0, 0, {}};
  const size_t count = others.empty() ? 0 : std::min(files.moved.size(), kMaxTreesSearched);
  for (const InodeId tree : std::span(files.moved).last(count)) {
    const struct stat top = files_.GetAttributes(tree).value_or(Entry()).attributes;
    if (!S_ISDIR(top.st_mode) || top.st_nlink == 0) continue;
    std::ranges::copy(MovedFileSearch(files_, mount_.session.names(), root).Run(tree, others, {}),
                      std::back_inserter(files.inodes));
  }
  std::ranges::sort(files.inodes);
  return files;
}

Result<LostFiles> SelectiveSync::SyncWritten(const WrittenFiles& known, Duration timeout) {
  const WrittenFiles files = AddFilesOfMovedTrees(known);
  const LossLog& losses = mount_.session.losses();
  RETURN_IF_ERROR(SyncAndMark([&](InodeId file) { return losses.IsAmong(files, file); }, timeout));
  for (const InodeId file : files.moved_recent) RETURN_IF_ERROR(SyncWritesOfOtherMounts(file));
  RETURN_IF_ERROR(power_.AwaitAllMounts());
  LostFiles lost = losses.ListOf(files);
  for (const InodeId file : files.moved) {
    const Entry entry = files_.GetAttributes(file).value_or(Entry());
    if (lost.count > 0 || entry.attributes.st_nlink == 0) continue;
    ASSIGN_OR_RETURN(const LostFiles marked,
                     incomplete_.FindAtOrBelow({::geteuid(), ::getegid(), {}}, file));
    if (marked.count == 0) continue;
    lost = {1,
            Status::Error(ErrorCode::kIoError, "the job moved or linked an incomplete file. {}",
                          kIncompleteAdvice),
            {files_.DescribePath(file)}};
  }
  return lost;
}

Result<LostFiles> SelectiveSync::SyncAtOrBelow(const Identity& who, InodeId top, Duration timeout) {
  LossLog& losses = mount_.session.losses();
  KnownNames& names = mount_.session.names();
  WrittenFiles moved{{}, losses.newest()};
  const std::vector<InodeId> unsynced = write_back_.ListUnsynced();
  moved.inodes = MovedFileSearch(files_, names, who).Run(top, unsynced, losses.ListFiles());
  RETURN_IF_ERROR(
      SyncAndMark([&](InodeId file) { return MayBeBelow(file, top, moved.inodes); }, timeout));
  RETURN_IF_ERROR(SyncWritesOfOtherMounts(top));
  RETURN_IF_ERROR(power_.AwaitAllMounts());
  ASSIGN_OR_RETURN(LostFiles incomplete, incomplete_.FindAtOrBelow(who, top));
  LostFiles unmarked = losses.TakeUnmarkedBelow(who.uid, top);
  if (incomplete.count > 0) return incomplete;
  return unmarked.count > 0 ? unmarked : losses.ListOf(moved);
}

// A file with several links may lie anywhere. Syncing it is usually faster than searching the tree,
// but it may be another user's and unreachable.
Status SelectiveSync::SyncClosedBelow(InodeId directory, const DirectorySyncer& syncer,
                                      Duration timeout) {
  constexpr Duration kSearchAfter = std::chrono::seconds(1);
  std::vector<UnsyncedFiles::File> files = unsynced_.Below(directory);
  const auto is_foreign = [&](const UnsyncedFiles::File& file) { return !file.IsOf(syncer.uid); };
  if (std::ranges::any_of(files, is_foreign) && !syncer.covers_all_users())
    std::erase_if(files, is_foreign);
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

// A read succeeds only under the current epoch, and a loss of power begins a new one.
bool SelectiveSync::HasEpochChanged(const FileWriter& writer, ByteRange bytes) const {
  if (bytes.begin >= bytes.end) return false;
  const UnsyncedChunks chunks = writer.Unsynced();
  const uint64_t last = (bytes.end - 1) / writer.chunk_size();
  for (const auto& [place, runs] : chunks.places()) {
    const v1::Layout layout = place.ApplyTo(writer.layout());
    for (uint64_t index = bytes.begin / writer.chunk_size(); index <= last; ++index) {
      const auto next = runs.upper_bound(index);
      if (next == runs.begin()) continue;
      const UnsyncedChunks::Run& run = std::prev(next)->second;
      if (index >= run.end || run.oldest == kNoOwnWrite) continue;
      const Result<Route> route = map_.Get(layout, static_cast<uint32_t>(index));
      if (!route || route->epoch != run.oldest) return true;
    }
  }
  return false;
}

Result<LostFiles> SelectiveSync::CheckReadBack(FileWriter& writer, std::optional<ByteRange> bytes,
                                               uint64_t last_earlier_loss) {
  if (bytes ? HasEpochChanged(writer, *bytes) : writer.Unsynced().HasOwnWrites())
    RETURN_IF_ERROR(writer.Sync());
  if (writer.IsUnlinked()) {
    const Status lost = writer.LastLoss();
    return lost.ok() ? LostFiles() : LostFiles{1, lost, {"<a removed file>"}};
  }
  const LossLog& losses = mount_.session.losses();
  if (!losses.MayHaveLost(writer.id())) return LostFiles();
  // The file may have been rewritten or accepted since.
  if (losses.IsMarked(writer.id()) && !writer.CommittedAttributes().is_incomplete())
    return LostFiles();
  return losses.ListOf({{writer.id()}, last_earlier_loss});
}

// A file that is gone is skipped.
Status SelectiveSync::SyncWritesOfOtherMounts(InodeId file, bool becomes_job) {
  const auto unless_refused = [](const Status& error) {
    const bool is_refusal = error.code() < ErrorCode::kIoError && error.code() != ErrorCode::kBusy;
    return is_refusal ? OkStatus() : error;
  };
  const Result<Entry> entry = files_.GetAttributes(file);
  if (!entry) return unless_refused(entry.error());
  const struct stat& found = entry->attributes;
  if (!MayHaveUnsyncedChunks(found)) return OkStatus();
  auto opened = files_.Open({::geteuid(), ::getegid(), {}}, file, O_RDONLY);
  if (!opened) opened = files_.Open({found.st_uid, found.st_gid, {}}, file, O_RDONLY);
  if (!opened && opened.error().code() >= ErrorCode::kIoError) return opened.error();
  if (!opened) return unless_refused(SyncWithoutOpen(mount_, file));
  const absl::Cleanup release = [&] { files_.Release(opened->file); };
  if (opened->file->session == kUnleased) return files_.Fsync(opened->file);
  // An fsync would use up an error that a writer on this mount has yet to see.
  FileWriter& writer = FileHandle::Of(opened->file).writer();
  UnsyncedChunks all;  // Any may have been written since this mount last synced it.
  all.AddUnknown(writer.CommittedChunks());
  writer.InheritUnsynced(all);
  return becomes_job && held_.HoldIfSlow(found, writer) ? OkStatus() : writer.Sync();
}

// Another link of the file may be a job, and another mount may have moved it into a queue, or
// renamed it there. That has recalled the lease.
bool SelectiveSync::MayBeJob(FileWriter& writer) {
  const KnownNames& names = mount_.session.names();
  if (names.IsJob(writer.id()) || writer.CommittedAttributes().links() > 1) return true;
  InodeId directory = writer.Directory();
  if (!writer.HasLease() && mount_.cache.IsRenewed()) {
    std::optional<v1::EntryResponse> file = mount_.cache.Find(writer.id());
    if (!file || file->directory() == 0) {
      const Deadline deadline = Deadline::After(std::chrono::seconds(2));
      auto fetched = mount_.metadata.FetchOpenFile(writer.id(), writer.session(), deadline);
      if (!fetched) return true;
      file = *std::move(fetched);
    }
    if (file->attributes().links() > 1) return true;
    directory = DirectoryOf(*file);
  }
  // Seeing the attributes of a queue makes it known.
  if (directory != kNoDirectory && directory != names.OnlyPlaceOf(writer.id()).first &&
      mount_.cache.IsRenewed())
    std::ignore = files_.GetAttributes(directory);
  return names.IsQueue(directory);
}

// A small file is committed with its inode.
Status SelectiveSync::SyncIfJob(FileWriter& writer) {
  if (!writer.NeedsSync()) return OkStatus();
  if (writer.Size() <= kMaxInlineBytes && writer.CommittedChunks().empty()) return OkStatus();
  if (!MayBeJob(writer)) return OkStatus();
  RETURN_IF_ERROR(writer.Flush());
  if (writer.Unsynced().HasOwnWrites()) RETURN_IF_ERROR(writer.Sync());
  return incomplete_.StoreMarks(Deadline::After(mount_.options.timeout),
                                [&](InodeId file) { return file == writer.id(); });
}

Status SelectiveSync::SyncBeforeNaming(InodeId directory, std::string_view name,
                                       absl::FunctionRef<Result<Entry>()> look_up) {
  if (!mount_.session.names().MakesJob(directory, name)) return OkStatus();
  const struct stat source = look_up().value_or(Entry()).attributes;
  const InodeId file(source.st_ino);
  const bool has_chunks =
      S_ISREG(source.st_mode) && std::cmp_greater(source.st_size, kMaxInlineBytes);
  if (!has_chunks) return OkStatus();
  if (!write_back_.IsSettled(file)) {
    const WrittenFiles files{{file}, mount_.session.losses().newest()};
    if (!held_.HoldIfSlow(source)) {
      ASSIGN_OR_RETURN(const LostFiles lost, SyncWritten(files, mount_.options.timeout));
      RETURN_IF_ERROR(lost.error);
    }
  }
  return SyncWritesOfOtherMounts(file, /*becomes_job=*/true);
}

// A file that both mounts keep writing is left to its usual schedule.
void SelectiveSync::SyncHandedOver(InodeId file) {
  if (unsynced_.HasBeenClosedFor(file, std::chrono::seconds(1)) &&
      mount_.files.Find(file) == nullptr)
    write_back_.SyncSoon({file});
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
