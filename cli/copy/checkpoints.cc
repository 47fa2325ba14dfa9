#include "cli/copy/checkpoints.h"

#include <fcntl.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cerrno>

#include "absl/strings/str_replace.h"
#include "cli/files/mount_sync.h"
#include "common/mount_request.h"

namespace cairn::copying {
namespace {

// File times come from several hosts, and some file systems round them.
constexpr int64_t kClockMarginNanoseconds = 2'000'000'000;
constexpr char kReserveName[] = "reserve";
constexpr off_t kReserveBytes = 256 << 10;

// Each kind of sync reports a loss once, and SyncTree() stops at the first that does.
void TakeEarlierLosses(const Node& directory) {
  if (!SyncTree(directory).ok() && IsOnCairn(directory))
    (void)SyncAtOrBelow(directory.ProcPath()).ok();
}

}  // namespace

Result<StateDirectory> StateDirectory::Lock(const Node& root, const std::string& name) {
  // Every reader of the target may see whether a pass is unfinished.
  constexpr mode_t kMode = S_IRWXU | S_IXGRP | S_IXOTH;
  const bool is_new = ::mkdirat(root.get(), name.c_str(), kMode) == 0;
  if (!is_new && errno != EEXIST) return Fail(Status::FromErrno(errno, "cannot create " + name));
  StateDirectory state;
  Result<Node> directory = OpenAt(root.get(), name, O_RDONLY | O_DIRECTORY);
  if (!directory) {
    return Fail(directory.error().code(),
                "{}: {} (if it is another user's unfinished copy, that user or root can finish it, "
                "or remove this directory)",
                name, directory.error().message());
  }
  if (is_new && (directory->status.st_mode & kMode) != kMode)
    (void)::fchmod(directory->get(), kMode);  // The umask has narrowed it.
  state.directory_ = *std::move(directory);
  ASSIGN_OR_RETURN(state.lock_, OpenAt(state.directory_.get(), kLockName, O_RDWR | O_CREAT));
  state.FollowOwner(root);
  struct flock whole{};
  whole.l_type = F_WRLCK;
  // FUSE releases this kind of lock before the process has exited, and other kinds only later.
  const bool is_locked = ::fcntl(state.lock_.get(), F_SETLK, &whole) == 0;
  if (!is_locked && errno != EAGAIN && errno != EACCES)
    return Fail(Status::FromErrno(errno, "cannot lock " + name));
  // The previous holder may just have removed the file.
  ASSIGN_OR_RETURN(const auto named, StatAt(state.directory_.get(), kLockName));
  if (is_locked && named && IdOf(*named) == IdOf(state.lock_.status)) return state;
  return Fail(ErrorCode::kInUse,
              "another process is copying into or out of this directory, or its host has failed "
              "and its lock has not yet expired");
}

void StateDirectory::FollowOwner(const Node& root) const {
  CopyOwner(root, directory_);
  CopyOwner(directory_, lock_);
}

void StateDirectory::Reserve() const {
  const Result<Node> file = OpenAt(directory_.get(), kReserveName, O_RDWR | O_CREAT);
  if (!file || !S_ISREG(file->status.st_mode)) return;
  CopyOwner(directory_, *file);
  for (off_t bytes = kReserveBytes; bytes > file->status.st_size; bytes /= 2) {
    if (::posix_fallocate(file->get(), 0, bytes) == 0) return;
  }
}

Status StateDirectory::WithReserve(const std::function<Status()>& change) const {
  Status status = change();
  if (!IsLackOfSpace(status) || ::unlinkat(directory_.get(), kReserveName, 0) != 0) return status;
  (void)::syncfs(directory_.get());  // Some file systems free the space only then.
  status = change();
  Reserve();
  return status;
}

Result<int64_t> StateDirectory::Now() const {
  Stat status{};
  RETURN_IF_ERROR(Check(::futimens(lock_.get(), nullptr), "cannot read the target's clock"));
  RETURN_IF_ERROR(Check(::fstat(lock_.get(), &status), "cannot read the target's clock"));
  return Nanoseconds(status.st_ctim);
}

// The kernel does not pass syncfs(2) on to a FUSE file system.
Status SyncTree(const Node& directory) {
  RETURN_IF_ERROR(Check(::syncfs(directory.get()), "cannot sync"));
  RETURN_IF_ERROR(Check(::fsync(directory.get()), "cannot sync"));
  Status synced = IsOnCairn(directory) ? SyncAtOrBelow(directory.ProcPath()) : OkStatus();
  if (synced.code() != ErrorCode::kIoError) return synced;
  // The mount tells only that writes were lost. A full cluster is the cause that a caller can act
  // on.
  struct statvfs space{};
  const bool is_full =
      ::fstatvfs(directory.get(), &space) == 0 && space.f_bavail < space.f_blocks / 10;
  const std::string advice =
      std::string(kIncompleteAdvice) + ". The next run replaces those that the source has";
  return {is_full ? ErrorCode::kNoSpace : synced.code(),
          absl::StrReplaceAll(synced.message(),
                              {{directory.ProcPath() + ": ", ""}, {kIncompleteAdvice, advice}})};
}

Result<std::unique_ptr<Checkpoints>> Checkpoints::Begin(const Node& root,
                                                        const StateDirectory& state) {
  std::unique_ptr<Checkpoints> checkpoints(new Checkpoints(root, state));
  ASSIGN_OR_RETURN(const auto text, LoadFileAt(state.node(), kProgressName));
  ASSIGN_OR_RETURN(const int64_t now, state.Now());
  Progress progress = text ? ParseProgress(*text) : Progress();
  for (auto& [begin, end] : progress.unsynced) {
    if (end == INT64_MAX) end = now + kClockMarginNanoseconds;
  }
  // A loss from before this run is reported only once. Its files are among the unsynced ones.
  if (text) TakeEarlierLosses(root);
  checkpoints->earlier_unsynced_ = progress.unsynced;
  checkpoints->began_ = now;
  progress.unsynced.emplace_back(now - kClockMarginNanoseconds, INT64_MAX);
  RETURN_IF_ERROR(state.WithReserve(
      [&] { return SaveFileAt(state.node(), kProgressName, FormatProgress(progress)); }));
  const absl::MutexLock lock(&checkpoints->mu_);
  checkpoints->partial_files_ = std::move(progress.partial_files);
  return checkpoints;
}

bool Checkpoints::MayBeUnsynced(const Stat& target) const {
  const int64_t changed = Nanoseconds(target.st_ctim);
  return std::ranges::any_of(earlier_unsynced_, [&](const auto& period) {
    return period.first <= changed && changed <= period.second;
  });
}

std::optional<Progress::PartialFile> Checkpoints::FindPartial(const std::string& name) const {
  const absl::MutexLock lock(&mu_);
  const auto found = partial_files_.find(name);
  return found == partial_files_.end() ? std::nullopt : std::optional(found->second);
}

void Checkpoints::NoteCopied(const std::string& name, const std::string& source, Range range) {
  const absl::MutexLock lock(&mu_);
  partial_files_[name].source = source;
  partial_files_[name].copied.Add(range);
}

void Checkpoints::Forget(const std::string& name) {
  const absl::MutexLock lock(&mu_);
  partial_files_.erase(name);
}

void Checkpoints::NoteMountPoint(const Node& directory) {
  auto copy = std::make_shared<Node>(directory.Duplicate());
  const absl::MutexLock lock(&mu_);
  mount_points_.push_back(std::move(copy));
}

Status Checkpoints::SyncAll() {
  RETURN_IF_ERROR(SyncTree(root_));
  absl::ReleasableMutexLock lock(&mu_);
  const std::vector<std::shared_ptr<Node>> others = mount_points_;
  lock.Release();
  for (const std::shared_ptr<Node>& directory : others) RETURN_IF_ERROR(SyncTree(*directory));
  return OkStatus();
}

Status Checkpoints::Save(bool is_last) {
  RETURN_IF_ERROR(loss_);
  ASSIGN_OR_RETURN(const int64_t now, state_.Now());
  Progress progress{earlier_unsynced_, {}};
  progress.unsynced.emplace_back(now - kClockMarginNanoseconds, INT64_MAX);
  {
    const absl::MutexLock lock(&mu_);
    progress.partial_files = partial_files_;
  }
  const Status synced = SyncAll();
  const bool is_only_slow =
      synced.code() == ErrorCode::kUnavailable || synced.code() == ErrorCode::kDeadlineExceeded;
  if (!is_only_slow) loss_ = synced;
  RETURN_IF_ERROR(synced);
  const auto save = [&] {
    return SaveFileAt(state_.node(), kProgressName, FormatProgress(progress));
  };
  return is_last ? state_.WithReserve(save) : save();
}

Result<bool> Checkpoints::End(bool has_visited_all) {
  absl::ReleasableMutexLock lock(&mu_);
  const bool is_needed = !has_visited_all && !(earlier_unsynced_.empty() && partial_files_.empty());
  lock.Release();
  if (is_needed) {
    RETURN_IF_ERROR(Save(/*is_last=*/true));
    return false;
  }
  RETURN_IF_ERROR(loss_);
  RETURN_IF_ERROR(SyncAll());
  RETURN_IF_ERROR(RemoveTree(state_.node(), kProgressName));
  return true;
}

}  // namespace cairn::copying
