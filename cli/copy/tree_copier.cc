#include "cli/copy/tree_copier.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "cli/copy/mirror_marks.h"

namespace cairn::copying {
namespace {

// A rename may read the clock once for each directory.
constexpr int64_t kRenameNanoseconds = 20'000'000;

bool IsStateName(const std::string& name) {
  return name == kCopyStateName || name == kMirrorStateName;
}

// mkfs creates it, and only root can list it.
bool IsUnusedLostAndFound(const Node& root, const std::string& name) {
  if (name != "lost+found") return false;
  const Result<Node> directory = OpenAt(root.get(), name, O_PATH | O_DIRECTORY);
  return directory && ListNames(*directory).value_or(std::vector<std::string>()).empty();
}

// An emptied directory has changed since it was copied. The mount point under a missing file system
// has not, and yet has another time than its copy.
bool LooksUnmounted(const Directory& directory) {
  const Stat& source = directory.source.status;
  const Stat& target = directory.target.status;
  using enum SourceDirectories::Origin;
  if (directory.origin == kMountedFileSystem) return true;
  if (!directory.names.empty() || directory.origin == kSame) return false;
  return !HasSameTime(source, target) && Nanoseconds(source.st_ctim) < Nanoseconds(target.st_ctim);
}

// A rename changes neither the files in a directory nor its modification time. It moves its change
// time past its copy's, and changes the parent. This is the only sign without SourceDirectories.
bool LooksRenamed(const Entry& entry) {
  const int64_t changed = Nanoseconds(entry.source.st_ctim);
  return S_ISDIR(entry.source.st_mode) && entry.target &&
         changed >= Nanoseconds(entry.target->st_ctim) &&
         changed != Nanoseconds(entry.source.st_mtim) &&
         Nanoseconds(entry.directory->source.status.st_ctim) >= changed - kRenameNanoseconds;
}

uint64_t NumberOf(const Directory& directory) {
  const Directory& parent = directory.parent != nullptr ? *directory.parent : directory;
  return SourceDirectories::NumberOf(directory.source.status, parent.source.status);
}

}  // namespace

// It reads only the first names, because the directory may be large.
Result<bool> IsEmptyRoot(const Node& root) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, ListNames(root, /*enough=*/8));
  return std::ranges::all_of(names, [&](const std::string& name) {
    return IsStateName(name) || IsUnusedLostAndFound(root, name);
  });
}

void TreeCopier::Run() {
  const CopyOrder& order = walk_.order;
  DirectoryPtr root = NewDirectory();
  root->change = order.changes.root;
  root->visits_all = root->change == nullptr || order.changes.visits_all;
  root->is_distrusted = order.distrusts && order.distrusts("", walk_.source_root.status);
  root->is_new = !walk_.target_root.descriptor.is_open();
  root->source = walk_.source_root.Duplicate();
  root->target = walk_.target_root.Duplicate();
  if (const Status listed = List(root); !listed.ok()) walk_.AddProblem("", nullptr, listed);
  root = nullptr;
  walk_.tasks.Run(order.tuning.jobs);
}

TreeCopier::DirectoryPtr TreeCopier::NewDirectory() {
  const auto leave = [this](const Directory* directory) {
    Leave(*directory);
    delete directory;
  };
  return {new Directory, leave};
}

Status TreeCopier::Enter(const Entry& entry) {
  const DirectoryPtr directory = NewDirectory();
  directory->parent = entry.directory;
  directory->name = entry.name;
  directory->change = entry.change;
  directory->is_replaced = walk_.order.source_is_live && LooksRenamed(entry);
  directory->is_distrusted = entry.is_distrusted;
  directory->is_complete = false;
  ASSIGN_OR_RETURN(directory->source,
                   OpenAt(entry.directory->source.get(), entry.name, O_RDONLY | O_DIRECTORY));
  RETURN_IF_ERROR(CheckIsNotTarget(*directory));
  RETURN_IF_ERROR(OpenTarget(entry, *directory));
  directory->visits_all = entry.directory->visits_all || directory->is_new || entry.is_distrusted;
  return List(directory);
}

// Another mount can show the target inside the source, with another device number.
Status TreeCopier::CheckIsNotTarget(const Directory& directory) const {
  if (directory.source.status.st_ino != walk_.target_root.status.st_ino) return OkStatus();
  const auto seen = StatAt(directory.source.get(), kCopyStateName).value_or(std::nullopt);
  const auto own = StatAt(walk_.target_root.get(), kCopyStateName).value_or(std::nullopt);
  if (!seen || !own || seen->st_ino != own->st_ino) return OkStatus();
  return {ErrorCode::kLoop, "this directory is the target itself"};
}

Status TreeCopier::OpenTarget(const Entry& entry, Directory& directory) {
  const Node& parent = entry.directory->target;
  directory.is_new = !entry.target || !S_ISDIR(entry.target->st_mode);
  if (directory.is_new && !walk_.order.writes) {
    using enum CopyReport::Difference;
    walk_.report.AddDifference(entry.path(), entry.target ? kContents : kMissing);
    return OkStatus();
  }
  if (directory.is_new) {
    if (entry.target) RETURN_IF_ERROR(RemoveTree(parent, entry.name));
    RETURN_IF_ERROR(Check(::mkdirat(parent.get(), entry.name.c_str(), S_IRWXU), "cannot create"));
  }
  ASSIGN_OR_RETURN(directory.target, OpenAt(parent.get(), entry.name, O_PATH | O_DIRECTORY));
  if (IdOf(directory.target.status) == IdOf(walk_.source_root.status))
    return {ErrorCode::kLoop, "its copy would overwrite the source"};
  if (!walk_.order.writes) return OkStatus();
  GrantOwner(directory.target, S_IRWXU);
  if (directory.target.status.st_dev == parent.status.st_dev) return OkStatus();
  ASSIGN_OR_RETURN(const Node mount_point, Reopen(directory.target, O_RDONLY));
  walk_.checkpoints->NoteMountPoint(mount_point);
  return OkStatus();
}

Status TreeCopier::List(const DirectoryPtr& directory) {
  if (directory->visits_all) {
    ASSIGN_OR_RETURN(directory->names, ListNames(directory->source));
  } else if (directory->change != nullptr) {
    for (const auto& [name, change] : directory->change->children) directory->names.push_back(name);
  }
  if (directory->parent == nullptr) std::erase_if(directory->names, IsStateName);
  // These belong to an unfinished copy into the source, perhaps another user's.
  std::erase_if(directory->names, [](const std::string& name) {
    return name == kCopyStateName || IsTemporaryName(name);
  });
  directory->is_complete = true;
  SourceDirectories* const record = walk_.order.directories;
  const std::string path = directory->PathOf("");
  if (record != nullptr && !directory->is_new) {
    directory->origin = record->Compare(path, NumberOf(*directory));
    // Change times do not say whether the target is older or newer than a snapshot.
    using enum SourceDirectories::Origin;
    directory->is_replaced |=
        directory->origin == kUnknown ? record->is_snapshot() : directory->origin != kSame;
  }
  if (directory->visits_all && !directory->is_new) RETURN_IF_ERROR(HandleExtraNames(*directory));
  directory->is_distrusted |= directory->is_replaced;
  if (record != nullptr && directory->is_complete)
    record->Note(path, NumberOf(*directory), directory->is_replaced);
  walk_.tasks.Push([this, directory] { VisitNext(directory); });
  return OkStatus();
}

Status TreeCopier::HandleExtraNames(Directory& directory) {
  const CopyOrder& order = walk_.order;
  directory.is_complete = false;
  bool has_common_name = false;
  const auto is_extra = [&](const std::string& name) {
    const bool is_common = std::ranges::binary_search(directory.names, name);
    has_common_name |= is_common;
    return !is_common && (directory.parent != nullptr ||
                          (!IsStateName(name) && !IsUnusedLostAndFound(directory.target, name)));
  };
  ASSIGN_OR_RETURN(const std::vector<std::string> extra,
                   ListNames(directory.target, SIZE_MAX, is_extra));
  const bool guards_targets = order.source_is_live && order.writes;
  if (guards_targets && std::ranges::binary_search(extra, std::string(kMirrorStateName)))
    RETURN_IF_ERROR(CheckIsOutsideTargets(directory.target));
  if (!has_common_name) directory.is_replaced = false;  // No old file can pass for a new one.
  if (order.source_is_live && !order.tuning.allows_empty && !extra.empty() &&
      LooksUnmounted(directory)) {
    if (!order.deletes) return OkStatus();  // Its old time keeps this check working for later runs.
    return {ErrorCode::kNotEmpty,
            "in the source, a file system may be missing there; nothing was removed "
            "from it (--allow-empty does that)"};
  }
  if (order.source_is_live && order.deletes && !extra.empty() &&
      walk_.IsSinceStart(directory.source.status.st_ctim)) {
    // Its files may have moved to a directory that was already copied.
    walk_.AddProblem(
        directory.PathOf(""), &directory.source.status,
        {ErrorCode::kIoError, "it changed during the copy, so nothing was removed from it"});
    return OkStatus();
  }
  directory.is_complete = true;
  for (const std::string& name : extra) {
    const bool is_temporary = IsTemporaryName(name);
    if (!order.deletes && !is_temporary) continue;
    if (order.writes && is_temporary && walk_.checkpoints->FindPartial(name)) {
      directory.partial_files.push_back(name);
      continue;
    }
    const Status spared = guards_targets ? CheckHoldsNoTarget(directory.target, name) : OkStatus();
    if (!spared.ok()) {
      walk_.AddProblem(directory.PathOf(name), &directory.source.status, spared);
      continue;
    }
    if (!is_temporary) ++walk_.report.removed_files;
    if (!order.writes) {
      walk_.report.AddDifference(directory.PathOf(name), CopyReport::Difference::kExtra);
    } else if (const Status removed = RemoveTree(directory.target, name); !removed.ok()) {
      walk_.AddProblem(directory.PathOf(name), &directory.source.status, removed);
    }
  }
  return OkStatus();
}

// The rest of the directory goes back on the stack first, so that other workers share it.
void TreeCopier::VisitNext(const DirectoryPtr& directory) {
  const size_t index = directory->next_name++;
  if (index >= directory->names.size() || walk_.is_stopped()) return;
  if (index + 1 < directory->names.size())
    walk_.tasks.Push([this, directory] { VisitNext(directory); });
  Entry entry{directory, directory->names[index], {}, std::nullopt};
  ++walk_.report.visited_files;
  const Status visited = Visit(entry);
  if (visited.ok()) return;
  walk_.AddProblem(entry.path(), entry.source.st_mode == 0 ? nullptr : &entry.source, visited);
}

Status TreeCopier::Visit(Entry& entry) {
  const Directory& directory = *entry.directory;
  const CopyOrder& order = walk_.order;
  ASSIGN_OR_RETURN(const std::optional<Stat> source, StatAt(directory.source.get(), entry.name));
  if (!source) return VisitAbsent(entry);
  entry.source = *source;
  if (!order.enters_mounts && source->st_dev != directory.source.status.st_dev) return OkStatus();
  if (directory.change != nullptr) {
    const auto found = directory.change->children.find(entry.name);
    if (found != directory.change->children.end()) entry.change = &found->second;
  }
  entry.is_distrusted =
      directory.is_distrusted || (order.distrusts && order.distrusts(entry.path(), entry.source));
  RETURN_IF_ERROR(FindTarget(entry));
  if (S_ISDIR(entry.source.st_mode)) return Enter(entry);
  files_.Copy(entry);
  return OkStatus();
}

// A comparison of known paths includes those that neither side should have.
Status TreeCopier::VisitAbsent(const Entry& entry) {
  if (walk_.order.writes || entry.directory->visits_all)
    return {ErrorCode::kNotFound, "it was removed while its directory was being copied"};
  ASSIGN_OR_RETURN(const auto target, StatAt(entry.directory->target.get(), entry.name));
  if (target) walk_.report.AddDifference(entry.path(), CopyReport::Difference::kExtra);
  return OkStatus();
}

Status TreeCopier::FindTarget(Entry& entry) {
  const CopyOrder& order = walk_.order;
  const Node& directory = entry.directory->target;
  const bool is_staged = entry.change != nullptr && !entry.change->staged_name.empty();
  if (is_staged) {
    walk_.report.moved_files +=
        TakeStaged(*entry.change, *order.changes.staging, directory, entry.name);
    entry.is_distrusted |= order.changes.distrusts_staged;
  }
  if (entry.change != nullptr) entry.is_distrusted |= entry.change->replaces;
  if (is_staged || !entry.directory->is_new) {
    ASSIGN_OR_RETURN(entry.target, StatAt(directory.get(), entry.name));
  }
  if (entry.target || !order.recovers || !order.recovers(entry.source, directory, entry.name))
    return OkStatus();
  ++walk_.report.moved_files;
  entry.is_distrusted = true;
  ASSIGN_OR_RETURN(entry.target, StatAt(directory.get(), entry.name));
  return OkStatus();
}

void TreeCopier::Leave(const Directory& directory) {
  if (!directory.is_complete || walk_.is_stopped()) return;
  for (const std::string& name : directory.partial_files) {
    walk_.checkpoints->Forget(name);
    (void)::unlinkat(directory.target.get(), name.c_str(), 0);
  }
  if (directory.parent != nullptr)
    FinishDirectory(directory.PathOf(""), directory.source, directory.target);
}

void TreeCopier::FinishDirectory(const std::string& path, const Node& source, const Node& target) {
  if (!target.descriptor.is_open()) return;
  const Preserved& preserved = walk_.order.tuning.preserved;
  const auto finish = [&]() -> Status {
    ASSIGN_OR_RETURN(const Node now, Reopen(target, O_PATH));
    const bool is_own = MayChangeAttributes(now.status);
    if (!is_own && !preserved.owners) return OkStatus();  // Such as a group's shared directory.
    // The copy's new change time tells the next run that it was checked.
    const bool is_outdated = is_own && walk_.order.writes && walk_.order.source_is_live &&
                             Nanoseconds(source.status.st_ctim) >= Nanoseconds(now.status.st_ctim);
    if (!is_outdated && HasSameStatus(source.status, now.status, preserved)) {
      ASSIGN_OR_RETURN(const bool has_same_xattrs, HasSameXattrs(source, now, preserved));
      if (has_same_xattrs) return OkStatus();
    }
    if (walk_.order.writes) return CopyAttributes(source, now, preserved);
    walk_.report.AddDifference(path, CopyReport::Difference::kAttributes);
    return OkStatus();
  };
  if (const Status status = finish(); !status.ok()) walk_.AddProblem(path, &source.status, status);
}

}  // namespace cairn::copying
