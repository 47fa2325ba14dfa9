#include "client/write_back.h"

#include <fcntl.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <tuple>
#include <utility>

#include "common/backoff.h"
#include "common/cancellation.h"
#include "common/logging.h"

namespace cairn::client {

namespace {

constexpr Duration kBackgroundSyncTimeout = std::chrono::seconds(10);
constexpr Duration kUrgentSyncTimeout = std::chrono::seconds(2);
constexpr Duration kSyncAheadPause = std::chrono::milliseconds(20);
constexpr Duration kSyncAheadBatchTime = SendWindow::kDrainTime;
constexpr Duration kBacklogRecheck = std::chrono::milliseconds(100);
constexpr size_t kMaxReopenedFiles = 256;  // So many are open at a time.

void KeepFirstFailure(Status& first, const Status& next) {
  if (first.ok()) first = next;
}

Deadline HalfwayTo(Deadline deadline) {
  return Deadline::After(deadline.Left() / 2);
}

// The server answers kPermission if an ordinary user's mount may not speak for the caller.
bool IsRefusedOpen(ErrorCode code) {
  return code == ErrorCode::kAccessDenied || code == ErrorCode::kPermission;
}

}  // namespace

// Only a descriptor that is open for reading and writing can change a mapped page.
std::vector<FileStatePtr> WriteBack::MappableFiles() const {
  std::vector<FileStatePtr> files = mount_.files.Active();
  std::erase_if(files, [](const FileStatePtr& file) {
    return !file->writer().HasHandles() || !file->writer().tokens().Cover(O_RDWR);
  });
  return files;
}

Status WriteBack::WritePages(Deadline deadline, const FileFilter& filter) {
  std::vector<KernelPagesPtr> mapped;
  for (const FileStatePtr& file : MappableFiles()) {
    if (filter(file->id())) mapped.push_back(file->pages());
  }
  if (mapped.empty()) return OkStatus();
  struct Outcome {
    bool written = false;
    absl::Notification known;
  };
  const auto outcome = std::make_shared<Outcome>();
  pool_.Submit(deadline, [this, mapped, outcome, deadline] {
    outcome->written = mount_.kernel.BeforeSync(mapped, deadline);
    outcome->known.Notify();
  });
  if (AwaitUntil(outcome->known, deadline) && outcome->written) return OkStatus();
  return {ErrorCode::kDeadlineExceeded,
          "timed out waiting for the kernel to write back memory-mapped pages"};
}

Status WriteBack::WriteLastPages(Deadline deadline) {
  Status written = WritePages(deadline, EveryFile);
  if (written.ok()) return written;
  const Status dropped(ErrorCode::kIoError,
                       "the mount shut down while the kernel may still have had dirty pages");
  for (const FileStatePtr& file : MappableFiles()) {
    if (file->writer().IsUnlinked()) continue;
    mount_.session.losses().RecordWrite(file->id(), v1::MountLoss::CAUSE_UNMOUNTED, dropped);
  }
  return written;
}

Status WriteBack::SyncAll(Deadline deadline, const FileFilter& filter) {
  if (!WritePages(HalfwayTo(deadline), filter).ok()) {
    // Pages that are stuck must not use up the time of the other files.
    std::ignore = SyncAccepted(HalfwayTo(deadline), filter);
    RETURN_IF_ERROR(WritePages(deadline, filter));
  }
  return SyncAccepted(deadline, filter);
}

Status WriteBack::SyncAccepted(Deadline deadline, const FileFilter& filter) {
  // The active files come first, so that one that is closed meanwhile is not missed. Idle ones are
  // listed as unsynced, unless they were given up.
  absl::flat_hash_map<FileWriter*, File> by_writer;
  for (const FileStatePtr& file : mount_.files.Active()) {
    FileWriter& writer = file->writer();
    if (writer.NeedsSync() && filter(file->id())) by_writer[&writer] = File::Now(writer);
  }
  for (const File& file : unsynced_.All(filter)) by_writer[file.writer.get()] = file;
  std::vector<File> files;
  files.reserve(by_writer.size());
  for (auto& [writer, file] : by_writer) files.push_back(std::move(file));
  Status status = SyncFiles(files, deadline);
  KeepFirstFailure(status, mount_.metadata.delegation().Flush(deadline));
  return status;
}

// A job, or a database that syncs its directory, should not wait behind another program's copy.
void WriteBack::HurryIfFew(const std::vector<FileWriterPtr>& files) {
  constexpr size_t kMaxHurriedFiles = 16;
  if (files.size() > kMaxHurriedFiles) return;
  for (const FileWriterPtr& file : files) mount_.chunks.scheduler().Hurry(file->id());
}

std::vector<InodeId> WriteBack::ListUnsynced(std::optional<uint32_t> except_user) const {
  std::vector<InodeId> inodes;
  const auto add = [&](const File& file) {
    if (!except_user || !file.IsOf(*except_user)) inodes.push_back(file.writer->id());
  };
  for (const FileStatePtr& file : mount_.files.Active()) {
    // A file that is open only for reading does not know its writer.
    const bool is_listed_below = except_user && !file->writer().tokens().Cover(O_WRONLY);
    if (file->writer().NeedsSync() && !is_listed_below) add(File::Now(file->writer()));
  }
  for (const File& file : unsynced_.All()) add(file);
  return inodes;
}

// A lost file gets its pending mark before it stops being unsynced.
std::vector<InodeId> WriteBack::ListUnchecked() const {
  std::vector<InodeId> unchecked = ListUnsynced();
  for (const LossLog::PendingMark& mark : mount_.session.losses().ListPendingMarks())
    unchecked.push_back(mark.file);
  return unchecked;
}

// A file passes through these states in this order.
bool WriteBack::IsSettled(InodeId inode) const {
  const FileStatePtr file = mount_.files.Find(inode);
  if (file != nullptr && (file->writer().HasHandles() || file->writer().NeedsSync())) return false;
  return !unsynced_.Contains(inode) && !mount_.session.losses().MayHaveLost(inode);
}

Status WriteBack::SyncClosed(const std::vector<File>& files, Duration timeout) {
  if (files.empty()) return OkStatus();
  std::vector<FileWriterPtr> writers(files.size());
  std::ranges::transform(files, writers.begin(), &File::writer);
  HurryIfFew(writers);
  return SyncFiles(files, AwaitBacklogOf(writers, timeout, SystemClock().Now()));
}

Deadline WriteBack::AwaitBacklog(Duration timeout, const FileFilter& filter) {
  const BootTime began = SystemClock().Now();
  // Mapped pages join the backlog. The sync that follows reports those that do not.
  std::ignore = WritePages(Deadline::After(timeout / 8), filter);
  std::vector<FileWriterPtr> dirty = mount_.files.Dirty();
  if (std::erase_if(dirty, [&](const FileWriterPtr& file) { return !filter(file->id()); }) > 0)
    HurryIfFew(dirty);
  return AwaitBacklogOf(dirty, timeout, began);
}

Deadline WriteBack::AwaitBacklogOf(const std::vector<FileWriterPtr>& files, Duration timeout,
                                   BootTime began) {
  std::vector<std::pair<FileWriter*, uint64_t>> left;
  left.reserve(files.size());
  for (const FileWriterPtr& file : files) left.emplace_back(file.get(), file->StartFlush());
  for (BootTime progress = began;;) {
    const Deadline recheck = Deadline::After(kBacklogRecheck);
    while (!left.empty() &&
           left.back().first->AwaitCommittedUntil(left.back().second, recheck).ok()) {
      left.pop_back();
    }
    // A file that is written continuously must not prolong the wait for another.
    std::erase_if(left, [](const auto& file) { return file.first->IsCommitted(file.second); });
    if (std::ranges::any_of(left, [](const auto& file) { return file.first->IsSending(); })) {
      progress = std::max(progress, mount_.chunks.scheduler().last_acknowledged());
    }
    // In an outage most of the time is left for the files whose servers are online.
    const Duration idle = SystemClock().Now() - progress;
    if (left.empty() || idle >= timeout / 4 || Cancellation::IsThreadCancelled())
      return Deadline::After(timeout - idle);
  }
}

Status WriteBack::SyncFiles(const std::vector<File>& files, Deadline deadline) {
  const SessionId session = mount_.session.Current();
  Status status = TrySyncFiles(files, deadline);
  const bool lost_session = !status.ok() && mount_.session.Current() != session;
  return lost_session ? TrySyncFiles(files, deadline) : status;
}

Status WriteBack::TrySyncFiles(const std::vector<File>& files, Deadline deadline) {
  std::vector<uint64_t> newest;
  newest.reserve(files.size());
  for (const File& file : files) newest.push_back(file.writer->StartFlush());
  Status status;
  std::vector<File> usable;
  std::vector<File> outdated;
  const auto await = [&](size_t i, Deadline until) -> Status {
    const File& file = files[i];
    RETURN_IF_ERROR(file.writer->AwaitCommittedUntil(newest[i], until));
    // Nobody renews the tokens of a closed file, and those of a lost session are refused.
    const bool has_token = file.writer->session() == mount_.session.Current() &&
                           SystemClock().Now() - file.closed < mount_.options.token_renewal;
    (has_token ? usable : outdated).push_back(file);
    return OkStatus();
  };
  const auto sync = [&] {
    KeepFirstFailure(status, SyncChunks(std::exchange(usable, {}), deadline));
    KeepFirstFailure(status, SyncReopened(std::exchange(outdated, {}), deadline));
  };
  // Files whose servers are away must not use up the time of the others.
  const Deadline half_time = HalfwayTo(deadline);
  std::vector<size_t> slow;
  for (size_t i = 0; i < files.size(); ++i) {
    if (!await(i, half_time).ok()) slow.push_back(i);
  }
  sync();
  for (const size_t i : slow) KeepFirstFailure(status, await(i, deadline));
  sync();
  return status;
}

Status WriteBack::SyncChunks(const std::vector<File>& files, Deadline deadline) {
  Status status;
  std::vector<FileSync> syncs;
  std::vector<std::pair<const File*, uint64_t>> snapshots;
  for (const File& file : files) {
    Result<FileWriter::SyncSnapshot> snapshot = file.writer->SnapshotForSync(deadline);
    if (!snapshot) {
      KeepFirstFailure(status, snapshot.error());
    } else if (snapshot->chunks.empty()) {
      unsynced_.OnSynced(file);
    } else {
      syncs.push_back({file.writer, {OkStatus(), std::move(snapshot->chunks), OkStatus()}});
      snapshots.emplace_back(&file, snapshot->acknowledgements);
    }
  }
  mount_.chunks.SyncFiles(syncs, deadline);
  for (size_t i = 0; i < syncs.size(); ++i) {
    const auto& [file, acknowledgements] = snapshots[i];
    SyncOutcome& outcome = syncs[i].outcome;
    // If the session lives, EIO means that the chunks' group was given up. No retry would help.
    const bool is_final = outcome.status.code() == ErrorCode::kIoError &&
                          file->writer->session() == mount_.session.Current();
    if (is_final) outcome = {OkStatus(), {}, outcome.status};
    file->writer->OnSnapshotSynced(acknowledgements, outcome);
    outcome.status.ok() ? unsynced_.OnSynced(*file) : KeepFirstFailure(status, outcome.status);
  }
  return status;
}

Result<OpenFilePtr> WriteBack::Reopen(const File& file, Deadline deadline) {
  const v1::Caller& caller = file.written_by;
  const Identity who{caller.uid(), caller.gid(), {caller.groups().begin(), caller.groups().end()}};
  auto opened = operations_.OpenForMount(who, file.writer->id(), O_RDONLY, deadline);
  if (!opened && opened.error().code() == ErrorCode::kAccessDenied) {
    opened = operations_.OpenForMount(who, file.writer->id(), O_WRONLY, deadline);
  }
  RETURN_IF_ERROR(opened);
  return std::move(opened->file);
}

// A closed file becomes idle on another thread, which lists it again if it still has own writes.
void WriteBack::GiveUp(FileWriter& writer) {
  const auto snapshot = writer.SnapshotForSync(Deadline::After(Duration::zero()));
  if (snapshot && !snapshot->chunks.empty() && !writer.HasHandles()) {
    writer.OnSnapshotSynced(snapshot->acknowledgements,
                            {OkStatus(), snapshot->chunks.WithoutOwnWrites(), OkStatus()});
  }
  unsynced_.Forget(writer.id());
}

Status WriteBack::SyncReopened(const std::vector<File>& files, Deadline deadline) {
  Status status;
  std::vector<OpenFilePtr> handles;
  std::vector<File> reopened;
  const auto sync = [&] {
    KeepFirstFailure(status, SyncChunks(std::exchange(reopened, {}), deadline));
    for (const OpenFilePtr& handle : std::exchange(handles, {})) {
      operations_.Release(FileHandle::Of(handle));
    }
  };
  for (const File& file : files) {
    const UnsyncedChunks chunks = file.writer->Unsynced();
    if (!chunks.HasOwnWrites()) {
      unsynced_.OnSynced(file);
      continue;
    }
    Result<OpenFilePtr> handle =
        Fail(ErrorCode::kDeadlineExceeded, "timed out waiting for files to be synced");
    if (!deadline.Passed() && mount_.session.Ensure(deadline)) handle = Reopen(file, deadline);
    if (handle) {
      FileWriter& writer = FileHandle::Of(handles.emplace_back(*handle)).writer();
      writer.InheritUnsynced(chunks);
      reopened.push_back(File::Now(writer));
    }
    // A file that nobody may open fails this call, and its servers sync it by themselves.
    const ErrorCode code = internal::StatusOf(handle).code();
    const bool is_gone = code == ErrorCode::kStaleHandle || code == ErrorCode::kNotFound;
    if (!is_gone) KeepFirstFailure(status, internal::StatusOf(handle));
    if (is_gone || IsRefusedOpen(code)) GiveUp(*file.writer);
    if (handles.size() == kMaxReopenedFiles) sync();
  }
  sync();
  return status;
}

// ---- In the background ----

void WriteBack::SyncSoon(const std::vector<InodeId>& files) {
  const BootTime end = SystemClock().Now() + 2 * mount_.options.buffers.unsynced_age;
  const absl::MutexLock lock(&mu_);
  if (urgent_.empty() && !files.empty()) pool_.Submit([this] { SyncUrgent(); });
  for (const InodeId file : files) urgent_[file] = end;
}

void WriteBack::SyncClosedSoon() {
  std::vector<InodeId> files;
  for (const File& file : unsynced_.All()) files.push_back(file.writer->id());
  SyncSoon(files);
}

void WriteBack::SyncUrgent() {
  absl::ReleasableMutexLock copying(&mu_);
  const absl::flat_hash_map<InodeId, BootTime> files = urgent_;
  copying.Release();
  const Status synced = SyncAccepted(Deadline::After(kUrgentSyncTimeout),
                                     [&](InodeId file) { return files.contains(file); });
  const BootTime now = SystemClock().Now();
  const absl::MutexLock lock(&mu_);
  for (const auto& [file, end] : files) {
    if (urgent_.at(file) == end && (synced.ok() || end < now)) urgent_.erase(file);
  }
  if (!urgent_.empty()) pool_.RunAfter(kBacklogRecheck, [this] { SyncUrgent(); });
}

void WriteBack::OnFileAdded(size_t unsynced_files) {
  const BufferLimits& limits = mount_.options.buffers;
  if (unsynced_files > limits.unsynced_files && !making_room_.exchange(true)) {
    pool_.Submit([this] {
      SyncOldFiles();
      // If the servers are away, the next file must not bring another attempt at once.
      const bool is_full = unsynced_.size() > mount_.options.buffers.unsynced_files;
      if (is_full) pool_.Pause(timing::kFlushDelay);
      making_room_ = false;
      OnFileAdded(unsynced_.size());  // Files may have come meanwhile.
    });
  }
  if (!timer_armed_.exchange(true)) pool_.RunAfter(limits.unsynced_age, [this] { OnTimer(); });
}

void WriteBack::BeforeFsync(InodeId inode) {
  if (!unsynced_.Contains(inode) || !fsyncs_.Note(inode, SystemClock().Now())) return;
  if (unsynced_.size() < FsyncPattern::kFiles || syncing_ahead_.exchange(true)) return;
  pool_.Submit([this] { SyncAhead(); });
}

void WriteBack::SyncAhead() {
  std::vector<File> files = unsynced_.All();
  std::erase_if(
      files, [](const File& file) { return !file.writer->IsClean() || file.writer->HasHandles(); });
  std::ranges::sort(files, {}, &File::closed);
  const Status synced = SyncFiles(files, Deadline::After(kBackgroundSyncTimeout));
  if (!synced.ok()) LOG_DEBUG("could not sync closed files in advance cause=\"{}\"", synced);
  if (unsynced_.size() == 0 || !fsyncs_.IsActive(SystemClock().Now())) {
    syncing_ahead_ = false;
    return;
  }
  // Flushes delay the writes that are still being sent, and large batches need fewer of them.
  const Deadline due = Deadline::After(kSyncAheadBatchTime);
  do {
    if (!pool_.Pause(kSyncAheadPause)) return;
  } while (!due.Passed() && (!synced.ok() || mount_.chunks.scheduler().HasQueuedFrames()));
  pool_.Submit([this] { SyncAhead(); });
}

void WriteBack::OnTimer() {
  SyncOldFiles();
  timer_armed_ = false;
  if (const size_t left = unsynced_.size(); left > 0) OnFileAdded(left);
}

void WriteBack::SyncOldFiles() {
  const BufferLimits& limits = mount_.options.buffers;
  std::vector<File> files = unsynced_.All();
  const size_t most = files.size() > limits.unsynced_files ? limits.unsynced_files / 2 : SIZE_MAX;
  std::erase_if(files, [](const File& file) { return !file.writer->IsClean(); });
  std::ranges::sort(files, {}, &File::closed);
  const BootTime now = SystemClock().Now();
  for (size_t young = 0; young < most && !files.empty(); ++young) {
    if (now - files.back().closed >= limits.unsynced_age) break;
    files.pop_back();
  }
  const Status synced = SyncFiles(files, Deadline::After(kBackgroundSyncTimeout));
  if (!synced.ok()) LOG_DEBUG("closed files not synced yet cause=\"{}\"", synced);
}

}  // namespace cairn::client
