#include "cli/copy/file_transfer.h"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <utility>

#include "cli/copy/file_data.h"
#include "common/hash.h"

namespace cairn::copying {
namespace {

// Each worker reads this much in order, so that the source's readahead pays.
constexpr uint64_t kPieceBytes = 64u << 20;
// A Cairn mount reads up to 64 MiB ahead, from several servers. Each piece wastes that at its end.
constexpr uint64_t kCairnPieceBytes = uint64_t{2} << 30;
constexpr uint64_t kMaxPieces = 4096;  // Pieces of a huge, mostly sparse file are larger.
constexpr uint64_t kMaxWorkersPerFile = 4;

std::string VersionOf(const std::string& name, const Stat& source) {
  return fmt::format("{:x} {} {} {} {}", NameHash(name), source.st_ino, source.st_size,
                     Nanoseconds(source.st_mtim), Nanoseconds(source.st_ctim));
}

// Opening a FIFO that has just taken the file's place must not block.
Result<Node> OpenRegular(int directory, const std::string& name, int flags) {
  ASSIGN_OR_RETURN(Node file, OpenAt(directory, name, flags | O_NONBLOCK));
  if (S_ISREG(file.status.st_mode)) return file;
  return Fail(ErrorCode::kIoError, "it was replaced while it was being copied");
}

// The disk then works while the source is read, and the final sync has little left to wait for.
void StartWriting(const Node& file, Range range) {
  (void)::sync_file_range(file.get(), static_cast<off_t>(range.begin),
                          static_cast<off_t>(range.size()), SYNC_FILE_RANGE_WRITE);
}

// It is finished when the last worker releases it.
class Transfer {
 public:
  Transfer(Walk& walk, Entry entry, std::function<void(const Status&)> done)
      : walk_(walk), entry_(std::move(entry)), done_(std::move(done)) {}
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;
  ~Transfer() { done_(Finish()); }

  // Returns the number of workers that it can use.
  uint64_t Begin() {
    const Result<ByteRanges> ranges = Open();
    const absl::MutexLock lock(&mu_);
    status_ = internal::StatusOf(ranges);
    if (!ranges) return 0;
    pending_ = *ranges;
    const uint64_t bytes = pending_.CountBytes();
    walk_.report.visited_bytes += SizeOf(source_.status) - bytes;
    const uint64_t share = SizeOf(source_.status) / kMaxPieces / kPieceBytes * kPieceBytes;
    const bool reads_ahead = bytes > kPieceBytes && !is_patch_ && IsOnCairn(source_);
    piece_bytes_ = std::max(reads_ahead ? kCairnPieceBytes : kPieceBytes, share);
    return std::min(std::max(bytes / piece_bytes_, pending_.ranges().size() / 8) + 1,
                    kMaxWorkersPerFile);
  }

  void Work(bool is_first) {
    const Result<Node> own = is_first ? Node() : Reopen(source_, O_RDONLY);
    if (!own) return;  // The first worker does it all.
    const OnRange on_range = [this](Range range, uint64_t read_bytes) {
      walk_.report.visited_bytes += range.size();
      walk_.report.copied_bytes += read_bytes;
      copied_bytes_ += read_bytes;
      if (older_.descriptor.is_open()) NotePatched(range);
      if (is_resumable()) walk_.checkpoints->NoteCopied(temporary_name_, version_, range);
      if (is_large() && !is_patch_ && read_bytes > 0) StartWriting(target_, range);
      return walk_.Pace(read_bytes);
    };
    for (Range piece = NextPiece(OkStatus()); !piece.empty();)
      piece = NextPiece(CopyRange(is_first ? source_ : *own, target_, piece, is_patch_, on_range));
  }

 private:
  int target_directory() const { return entry_.directory->target.get(); }
  bool is_large() const { return SizeOf(source_.status) >= kLargeFileBytes; }
  bool is_resumable() const { return is_large() && !temporary_name_.empty(); }

  Range NextPiece(const Status& previous) {
    const absl::MutexLock lock(&mu_);
    if (status_.ok()) status_ = previous;
    return status_.ok() ? pending_.TakeFirst(piece_bytes_) : Range();
  }

  // Opens both files, and returns what has to be copied.
  Result<ByteRanges> Open() {
    ASSIGN_OR_RETURN(source_, OpenRegular(entry_.directory->source.get(), entry_.name, O_RDONLY));
    if (walk_.order.source_is_live) CleanMappedPages(source_);
    version_ = VersionOf(entry_.name, source_.status);
    ByteRanges all = ByteRanges().Complement(SizeOf(source_.status));
    if (walk_.order.clones && is_large()) {  // Only a new file can be a clone.
      RETURN_IF_ERROR(Create());
      RETURN_IF_ERROR(CloneFile(source_, target_));
      return ByteRanges();
    }
    if (MayOverwrite() && IsDispensable()) {
      RETURN_IF_ERROR(OpenInPlace(/*size=*/0));
      return all;
    }
    std::optional<ByteRanges> patch = MayChangeInPlace() ? FindPatch() : std::nullopt;
    if (!patch && MayOverwrite() && !Fits(0)) patch = all;
    if (patch) {
      // A patch that fills the disk would leave neither version.
      if (!Fits(AllocatedBytes(*entry_.target)) && !IsOnCairn(entry_.directory->target))
        return Fail(Status::FromErrno(ENOSPC, "cannot write"));
      is_patch_ = true;
      RETURN_IF_ERROR(OpenInPlace(source_.status.st_size));
      return *patch;
    }
    if (const std::optional<ByteRanges> copied = ResumePartial())
      return copied->Complement(SizeOf(source_.status));
    RETURN_IF_ERROR(Create());
    return all;
  }

  Status Create() {
    const bool needs_temporary = entry_.target || is_large();
    const std::string name = needs_temporary ? NewTemporaryName() : entry_.name;
    // Nobody else can enter a new directory yet, so the file may start with its final mode.
    const mode_t mode = entry_.directory->is_new ? source_.status.st_mode & ACCESSPERMS : 0;
    ASSIGN_OR_RETURN(target_, OpenAt(target_directory(), name, O_WRONLY | O_CREAT | O_EXCL,
                                     mode | S_IRUSR | S_IWUSR));
    created_name_ = name;
    if (needs_temporary) temporary_name_ = name;
    return OkStatus();
  }

  bool Fits(uint64_t reused_bytes) const {
    const uint64_t needed = std::min(AllocatedBytes(source_.status), SizeOf(source_.status));
    return needed <= reused_bytes ||
           needed - reused_bytes <= AvailableBytes(entry_.directory->target);
  }

  // A mirror may lack the space for a second copy of a large file.
  bool MayOverwrite() const {
    return !walk_.order.source_is_live && entry_.is_distrusted && is_large() && entry_.target &&
           S_ISREG(entry_.target->st_mode) && entry_.target->st_nlink == 1;
  }

  // A failed patch leaves no version at all. Its last change was a write, whereas a whole copy got
  // its times afterwards. A Cairn target has the whole copy in a snapshot.
  bool IsDispensable() const {
    return Nanoseconds(entry_.target->st_mtim) == Nanoseconds(entry_.target->st_ctim) ||
           IsOnCairn(entry_.directory->target);
  }

  // More links than the source has would belong to somebody else, such as `cp -al`.
  bool MayChangeInPlace() const {
    const Change* change = entry_.change;
    return change != nullptr && !change->older_path.empty() && entry_.target &&
           S_ISREG(entry_.target->st_mode) && !entry_.is_distrusted &&
           entry_.target->st_nlink <= entry_.source.st_nlink +
                                          (entry_.source.st_nlink > 1 ? 1 : 0) +
                                          (change->is_link ? 1 : 0);
  }

  std::optional<ByteRanges> FindPatch() {
    const KnownChanges& changes = walk_.order.changes;
    if (!is_large()) return std::nullopt;
    const Result<Node> path = OpenBelow(changes.older_snapshot->get(), entry_.change->older_path);
    if (!path || !S_ISREG(path->status.st_mode)) return std::nullopt;
    const Stat& target = *entry_.target;
    const bool is_older =
        target.st_size == path->status.st_size && HasSameTime(path->status, target);
    // Patching again completes an interrupted patch.
    const bool is_half_patched = Nanoseconds(target.st_ctim) >= changes.patched_since &&
                                 target.st_size == source_.status.st_size && target.st_nlink == 1;
    if (!is_older && !is_half_patched) return std::nullopt;
    Result<Node> older = Reopen(*path, O_RDONLY);
    if (!older) return std::nullopt;
    Result<ByteRanges> changed = FindChangedRanges(*older, source_);
    if (changed) ::posix_fadvise(source_.get(), 0, 0, POSIX_FADV_RANDOM);
    if (changed && is_older) older_ = *std::move(older);
    return changed ? std::optional(*std::move(changed)) : std::nullopt;
  }

  Status OpenInPlace(off_t size) {
    ASSIGN_OR_RETURN(const Node path, OpenRegular(target_directory(), entry_.name, O_PATH));
    GrantOwner(path, S_IWUSR);
    ASSIGN_OR_RETURN(target_, Reopen(path, O_WRONLY));
    return Check(::ftruncate(target_.get(), size), "cannot set the size");
  }

  std::optional<ByteRanges> ResumePartial() {
    for (const std::string& name : entry_.directory->partial_files) {
      const auto partial = walk_.checkpoints->FindPartial(name);
      if (!partial || partial->source != version_) continue;
      Result<Node> file = OpenRegular(target_directory(), name, O_WRONLY);
      if (!file || file->status.st_nlink != 1) continue;
      target_ = *std::move(file);
      created_name_ = temporary_name_ = name;
      return partial->copied;
    }
    return std::nullopt;
  }

  // Some file systems report a failed write only when a descriptor is closed.
  Status Flush() const {
    if (IsSparse(source_.status)) {  // It may end with a hole.
      RETURN_IF_ERROR(
          Check(::ftruncate(target_.get(), source_.status.st_size), "cannot set the size"));
    }
    if (created_name_ != entry_.name) return Check(::fsync(target_.get()), "cannot write");
    return Check(::close(::dup(target_.get())), "cannot write");
  }

  void NotePatched(Range range) {
    const absl::MutexLock lock(&mu_);
    patched_.Add(range);
  }

  // A failed patch has left neither version, and the older snapshot is about to be released.
  Status UndoPatch(const Status& cause) {
    if (!target_.descriptor.is_open()) return OkStatus();
    // After a failed write, it is unknown which blocks have changed.
    if (!older_.descriptor.is_open() || !IsSourceFailure(cause)) return cause;
    absl::ReleasableMutexLock lock(&mu_);
    ByteRanges ranges = patched_;
    lock.Release();
    const uint64_t size = SizeOf(older_.status);
    ranges.Add({SizeOf(source_.status), size});
    RETURN_IF_ERROR(Check(::ftruncate(target_.get(), older_.status.st_size), "cannot truncate"));
    for (const auto& [begin, end] : ranges.ranges()) {
      RETURN_IF_ERROR(
          CopyRange(older_, target_, {begin, std::min(end, size)}, /*overwrites=*/true,
                    [this](Range, uint64_t read_bytes) { return walk_.Pace(read_bytes); }));
    }
    RETURN_IF_ERROR(Check(::fsync(target_.get()), "cannot write"));
    return CopyAttributes(older_, target_, walk_.order.tuning.preserved);
  }

  // The file is emptied first, because a trash would keep its space.
  void Discard() {
    walk_.report.copied_bytes -= copied_bytes_;
    (void)Check(::ftruncate(target_.get(), 0), "cannot truncate").ok();
    (void)::unlinkat(target_directory(), created_name_.c_str(), 0);
  }

  Status Finish() {
    absl::ReleasableMutexLock lock(&mu_);
    Status status = status_;
    lock.Release();
    if (status.ok()) status = Flush();
    Status attributes;
    if (status.ok()) attributes = CopyAttributes(source_, target_, walk_.order.tuning.preserved);
    if (status.ok() && !temporary_name_.empty()) {
      status = Check(::renameat(target_directory(), temporary_name_.c_str(), target_directory(),
                                entry_.name.c_str()),
                     "cannot rename");
    }
    // The next run continues a large file if only the source has failed to answer.
    if (!status.ok() && is_resumable() && !CheckResponds(walk_.source_root).ok()) return status;
    if (is_resumable()) walk_.checkpoints->Forget(temporary_name_);
    if (!status.ok() && !created_name_.empty()) Discard();
    // A Cairn target has the older version in its own snapshot.
    if (!status.ok() && is_patch_ && !IsOnCairn(entry_.directory->target) &&
        !UndoPatch(status).ok())
      status = {status.code(), status.message() + "; its copy is partly patched"};
    RETURN_IF_ERROR(status);
    ++walk_.report.copied_files;
    RETURN_IF_ERROR(attributes);
    return walk_.order.source_is_live ? CheckUnchanged(source_, target_) : OkStatus();
  }

  Walk& walk_;
  const Entry entry_;
  const std::function<void(const Status&)> done_;
  Node source_;
  Node target_;
  Node older_;  // The version that a patch began with.
  std::string version_;
  std::string created_name_;  // Empty if the file is changed in place.
  std::string temporary_name_;
  bool is_patch_ = false;
  std::atomic<uint64_t> copied_bytes_ = 0;
  absl::Mutex mu_;
  ByteRanges pending_ ABSL_GUARDED_BY(mu_);
  ByteRanges patched_ ABSL_GUARDED_BY(mu_);
  uint64_t piece_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  Status status_ ABSL_GUARDED_BY(mu_);
};

void Start(Walk& walk, const Entry& entry, std::function<void(const Status&)> done) {
  const auto transfer = std::make_shared<Transfer>(walk, entry, std::move(done));
  const uint64_t workers = transfer->Begin();
  for (uint64_t i = 1; i < workers; ++i) walk.tasks.Push([transfer] { transfer->Work(false); });
  if (workers > 0) transfer->Work(true);
}

}  // namespace

void TransferFile(Walk& walk, const Entry& entry, std::function<void(const Status&)> done) {
  const uint64_t bytes = AllocatedBytes(entry.source);
  const bool is_patch = entry.change != nullptr && !entry.change->older_path.empty();
  if (!entry.target || is_patch || bytes < kLargeFileBytes)
    return Start(walk, entry, std::move(done));
  walk.space.Acquire(entry.directory->target, bytes, [&walk, entry, bytes, done] {
    Start(walk, entry, [&walk, bytes, done](const Status& status) {
      walk.space.Release(bytes);
      done(status);
    });
  });
}

}  // namespace cairn::copying
