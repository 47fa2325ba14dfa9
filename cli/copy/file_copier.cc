#include "cli/copy/file_copier.h"

#include <fcntl.h>
#include <sys/xattr.h>

#include <cerrno>
#include <cstdio>
#include <utility>

#include "cli/copy/file_data.h"
#include "cli/copy/file_transfer.h"
#include "cli/copy/mirror_marks.h"
#include "cli/files/change_text.h"
#include "common/mount_request.h"

namespace cairn::copying {
namespace {

bool IsSpecial(const Stat& status) {
  return !S_ISREG(status.st_mode) && !S_ISLNK(status.st_mode);
}

uint64_t DataBytesOf(const Stat& status) {
  return S_ISREG(status.st_mode) ? SizeOf(status) : 0;
}

// `make` creates an entry with the name that it gets. An existing entry is replaced atomically.
template <typename Make>
Status MakeEntry(const Entry& entry, const Make& make) {
  if (!entry.target) return make(entry.name);
  const int directory = entry.directory->target.get();
  const std::string temporary = NewTemporaryName();
  RETURN_IF_ERROR(make(temporary));
  const Status renamed = Check(
      ::renameat(directory, temporary.c_str(), directory, entry.name.c_str()), "cannot rename");
  (void)::unlinkat(directory, temporary.c_str(), 0);
  return renamed;
}

}  // namespace

void FileCopier::Copy(const Entry& entry) {
  if (IsSpecial(entry.source) && !walk_.order.tuning.preserved.specials) return;
  const auto report = [this, entry](const Status& status) {
    if (!status.ok()) walk_.AddProblem(entry.path(), &entry.source, status);
  };
  if (entry.source.st_nlink <= 1) return CopyFirstName(entry, report);
  const auto link = [=, this](const HardLinks::First& first) { report(LinkTo(first, entry)); };
  if (!links_.Visit(entry.source, link)) return;
  CopyFirstName(entry, [=, this](const Status& status) {
    report(status);
    const auto copy = StatAt(entry.directory->target.get(), entry.name).value_or(std::nullopt);
    // After a failure, an old version must not replace the other names.
    const bool is_usable =
        copy && (status.ok() || !entry.target || IdOf(*copy) != IdOf(*entry.target));
    links_.Finish(entry.source,
                  {entry.path(), is_usable ? std::optional(IdOf(*copy)) : std::nullopt,
                   entry.source.st_ctim});
  });
}

void FileCopier::CopyFirstName(Entry entry, const Done& done) {
  const bool is_own = !entry.target || links_.Claim(entry.source, *entry.target);
  const bool is_usable = is_own && !HasLostWrites(entry);
  const Result<bool> is_same = is_usable ? HasSameContents(entry) : false;
  if (!is_same) return done(is_same.error());
  if (*is_same) return done(UpdateAttributes(entry));
  if (!walk_.order.writes) {
    ReportDifference(entry);
    ++walk_.report.copied_files;
    walk_.report.copied_bytes += DataBytesOf(entry.source);
    return done(OkStatus());
  }
  if (!is_usable) entry.is_distrusted = true;
  if (const Status removed = RemoveDirectoryInTheWay(entry); !removed.ok()) return done(removed);
  S_ISREG(entry.source.st_mode) ? TransferFile(walk_, entry, done) : done(MakeSpecial(entry));
}

void FileCopier::ReportDifference(const Entry& entry) {
  using enum CopyReport::Difference;
  walk_.report.AddDifference(entry.path(), entry.target ? kContents : kMissing);
}

Status FileCopier::LinkTo(const HardLinks::First& first, const Entry& entry) {
  walk_.report.visited_bytes += DataBytesOf(entry.source);
  if (entry.target && IdOf(*entry.target) == first.target) return OkStatus();
  if (!walk_.order.writes) {
    ReportDifference(entry);
    return OkStatus();
  }
  const Result<Node> file = OpenBelow(walk_.target_root.get(), first.path);
  if (!file || IdOf(file->status) != first.target) {
    return Status::Error(ErrorCode::kIoError, "it is a hard link to {}, which was not copied",
                         QuotedPath(first.path));
  }
  Entry cleared = entry;
  RETURN_IF_ERROR(RemoveDirectoryInTheWay(cleared));
  RETURN_IF_ERROR(MakeEntry(cleared, [&](const std::string& name) {
    const int linked = ::linkat(AT_FDCWD, file->ProcPath().c_str(), entry.directory->target.get(),
                                name.c_str(), AT_SYMLINK_FOLLOW);
    if (linked == 0 || errno != EXDEV) return Check(linked, "cannot create the hard link");
    return Status::Error(ErrorCode::kCrossDevice,
                         "it is a hard link to {}, and a directory quota or a mount point lies "
                         "between the two in the target",
                         QuotedPath(first.path));
  }));
  if (!walk_.order.source_is_live) return OkStatus();
  ASSIGN_OR_RETURN(Node source, OpenAt(entry.directory->source.get(), entry.name, O_PATH));
  source.status.st_ctim = first.source_change_time;
  return CheckUnchanged(source, *file);
}

// A change with a restored modification time still moves the change time past the copy's, unless
// this run has just moved that too by removing another link.
bool FileCopier::NeedsFullCheck(const Entry& entry) const {
  if (entry.is_distrusted) return true;
  if (!walk_.order.source_is_live) return false;
  return Nanoseconds(entry.source.st_ctim) >= Nanoseconds(entry.target->st_ctim) ||
         (walk_.checkpoints != nullptr && walk_.checkpoints->HasChangedInThisRun(*entry.target));
}

// Cairn marks such a file, and every sync fails until it is emptied or replaced.
bool FileCopier::HasLostWrites(const Entry& entry) const {
  if (!entry.target || !S_ISREG(entry.target->st_mode)) return false;
  if (walk_.checkpoints == nullptr || !walk_.checkpoints->is_resumed()) return false;
  const std::string path = entry.directory->target.ProcPath() + "/" + entry.name;
  return ::lgetxattr(path.c_str(), kIncompleteAttribute, nullptr, 0) >= 0;
}

// Returns whether the older version has the size and time of the new one.
bool FileCopier::HidesChange(const Entry& entry) const {
  if (entry.change == nullptr || !entry.change->has_new_contents) return false;
  const Result<Node> older =
      OpenBelow(walk_.order.changes.older_snapshot->get(), entry.change->older_path);
  return !older || (older->status.st_size == entry.source.st_size &&
                    HasSameTime(older->status, *entry.target));
}

Result<bool> FileCopier::HasSameContents(const Entry& entry) {
  const Stat& source = entry.source;
  if (!entry.target || (entry.target->st_mode & S_IFMT) != (source.st_mode & S_IFMT)) return false;
  if (IsSpecial(source)) return source.st_rdev == entry.target->st_rdev;
  const int from = entry.directory->source.get();
  const int to = entry.directory->target.get();
  if (S_ISLNK(source.st_mode)) {
    ASSIGN_OR_RETURN(const std::string wanted, ReadLink(from, entry.name));
    return ReadLink(to, entry.name) == Result<std::string>(wanted);
  }
  if (source.st_size != entry.target->st_size) return false;
  if (!entry.is_distrusted && (!HasSameTime(source, *entry.target) || HidesChange(entry)))
    return false;
  const bool may_be_unsynced = walk_.checkpoints != nullptr && SizeOf(source) < kLargeFileBytes &&
                               walk_.checkpoints->MayBeUnsynced(*entry.target);
  if (!NeedsFullCheck(entry) && !may_be_unsynced) {
    walk_.report.visited_bytes += SizeOf(source);
    return true;
  }
  ASSIGN_OR_RETURN(const Node original, OpenAt(from, entry.name, O_RDONLY | O_NONBLOCK));
  if (walk_.order.writes && walk_.order.source_is_live) CleanMappedPages(original);
  const Result<Node> copy = OpenAt(to, entry.name, O_RDONLY | O_NONBLOCK);
  if (!copy && walk_.order.writes) return false;
  RETURN_IF_ERROR(copy);
  return HasSameBytes(original, *copy, [&](Range range, uint64_t read_bytes) {
    walk_.report.visited_bytes += range.size();
    walk_.report.compared_bytes += read_bytes;
    return walk_.Pace(read_bytes);
  });
}

Status FileCopier::UpdateAttributes(const Entry& entry) {
  const Preserved& preserved = walk_.order.tuning.preserved;
  const bool has_same_status = HasSameStatus(entry.source, *entry.target, preserved);
  const bool may_be_unsynced =
      walk_.checkpoints != nullptr && walk_.checkpoints->MayBeUnsynced(*entry.target);
  const bool checks_all = NeedsFullCheck(entry) || may_be_unsynced || entry.change != nullptr;
  // Only a mirror knows that the copy was made with all extended attributes.
  if (has_same_status && !checks_all && walk_.order.writes && !walk_.order.source_is_live)
    return OkStatus();
  ASSIGN_OR_RETURN(Node source, OpenAt(entry.directory->source.get(), entry.name, O_PATH));
  source.status = entry.source;  // The contents were compared at that version.
  ASSIGN_OR_RETURN(const Node target, OpenAt(entry.directory->target.get(), entry.name, O_PATH));
  const auto copy_attributes = [&]() -> Status {
    RETURN_IF_ERROR(CopyAttributes(source, target, preserved));
    return walk_.order.source_is_live ? CheckUnchanged(source, target) : OkStatus();
  };
  // The copy's new change time spares the next run the comparison of the bytes.
  const bool refreshes =
      checks_all && walk_.order.source_is_live && MayChangeAttributes(target.status);
  if (walk_.order.writes && (refreshes || !has_same_status)) return copy_attributes();
  ASSIGN_OR_RETURN(const bool has_same_xattrs, HasSameXattrs(source, target, preserved));
  if (has_same_status && has_same_xattrs) return OkStatus();
  if (walk_.order.writes) return copy_attributes();
  walk_.report.AddDifference(entry.path(), CopyReport::Difference::kAttributes);
  return OkStatus();
}

Status FileCopier::RemoveDirectoryInTheWay(Entry& entry) {
  if (!entry.target || !S_ISDIR(entry.target->st_mode)) return OkStatus();
  const Node& directory = entry.directory->target;
  if (walk_.order.deletes) {
    if (walk_.order.source_is_live) RETURN_IF_ERROR(CheckHoldsNoTarget(directory, entry.name));
    RETURN_IF_ERROR(RemoveTree(directory, entry.name));
    ++walk_.report.removed_files;
  } else if (::unlinkat(directory.get(), entry.name.c_str(), AT_REMOVEDIR) != 0) {
    return {ErrorCode::kIsDirectory, "the target has a directory there (--delete replaces it)"};
  }
  entry.target.reset();
  return OkStatus();
}

Status FileCopier::MakeSpecial(const Entry& entry) {
  const int from = entry.directory->source.get();
  const int to = entry.directory->target.get();
  ASSIGN_OR_RETURN(const Node source, OpenAt(from, entry.name, O_PATH));
  RETURN_IF_ERROR(MakeEntry(entry, [&](const std::string& name) -> Status {
    if (IsSpecial(entry.source)) {
      return Check(::mknodat(to, name.c_str(), (entry.source.st_mode & S_IFMT) | S_IRUSR,
                             entry.source.st_rdev),
                   "cannot create the special file (--without specials skips it)");
    }
    ASSIGN_OR_RETURN(const std::string text, ReadLink(from, entry.name));
    return Check(::symlinkat(text.c_str(), to, name.c_str()), "cannot create the symbolic link");
  }));
  ++walk_.report.copied_files;
  ASSIGN_OR_RETURN(const Node target, OpenAt(to, entry.name, O_PATH));
  if ((target.status.st_mode & S_IFMT) != (source.status.st_mode & S_IFMT))
    return {ErrorCode::kIoError, "it was replaced while it was being copied"};
  return CopyAttributes(source, target, walk_.order.tuning.preserved);
}

}  // namespace cairn::copying
