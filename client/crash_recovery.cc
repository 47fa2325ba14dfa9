#include "client/crash_recovery.h"

#include <fcntl.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <string>
#include <thread>
#include <utility>

#include "client/metadata/conversions.h"
#include "common/backoff.h"
#include "common/cancellation.h"
#include "common/logging.h"
#include "common/printable.h"
#include "common/thread.h"
#include "rpc/handover_fields.h"

namespace cairn::client {
namespace {

using v1::RecordedWrites;

constexpr size_t kMaxFetchThreads = 32;
// No request is read meanwhile, so not even killed callers can exit. It limits hard mounts too.
constexpr Duration kLongestResume = std::chrono::minutes(1);
// An unmount or a signal is noticed between attempts.
constexpr Duration kLongestAttempt = std::chrono::seconds(10);

Status LostInCrash() {
  return {ErrorCode::kIoError, "buffered writes were lost when the mount crashed"};
}

bool IsWritable(const v1::RecordedDescriptor& record) {
  return (record.saved().flags() & O_ACCMODE) != O_RDONLY;
}

InodeId InodeOfRecord(const v1::RecordedDescriptor& record) {
  return InodeId(record.saved().inode());
}

Identity OpenerOf(const v1::RecordedDescriptor& record) {
  const v1::Caller& caller = record.saved().opener();
  return {caller.uid(), caller.gid(), {caller.groups().begin(), caller.groups().end()}};
}

template <typename Record>
void RestorePlace(const Record& record, KnownNames::Kind kind, KnownNames& names) {
  v1::SavedNames ancestors;
  if (ancestors.ParseFromString(record.ancestors())) names.Restore(ancestors);
  if (record.directory() == 0 || record.inode() == 0) return;
  names.Note(InodeId(record.inode()), InodeId(record.directory()), record.name(), kind);
}

}  // namespace

Result<std::vector<OpenFilePtr>> CrashRecovery::Run() {
  RestoreSession();
  RestoreUnsyncedFiles();
  RestoreDirectories();
  RecordLostChanges();
  RecordLostWrites();
  std::string obstacle(FindObstacle());
  // The leader evicts a mount without a listener after a second, if it needs one of its leases.
  // Others could then use the files that have lost writes, before the fence has marked them.
  parts_.events.HoldRecalls();
  const bool takes_leases = mount_.options.buffers.consistency.level == Consistency::kStrong;
  if (session_ != SessionId() && takes_leases) parts_.events.Start();
  // This process cannot revoke what the kernel has cached, so no lease may pass on yet (rule L3).
  std::this_thread::sleep_for(RestoreTime(work_.caches_expire()) - SystemClock().Now());
  mount_.metadata.delegation().Start();
  const Status resumed = obstacle.empty() ? ResumeSession() : OkStatus();
  const bool is_leader_away = IsTransient(resumed.code());
  if (!resumed.ok()) obstacle = is_leader_away ? "no leader answered in time" : resumed.message();
  is_resumed_ = obstacle.empty();
  if (!is_resumed_) {
    LOG_WARN("the session of the crashed process ends session={} cause=\"{}\"", session_, obstacle);
    mount_.session.Abandon(session_);
  }
  ASSIGN_OR_RETURN(std::vector<OpenFilePtr> files, RestoreDescriptors());
  if (is_resumed_) EndIntentsOfClosedFiles();
  if (!is_resumed_) mount_.session.Fence(session_, ListIntactFiles(), !is_leader_away);
  for (const InodeId inode : held_) mount_.session.Release(session_, inode);
  for (const uint32_t user : users_with_losses_) mount_.session.halted_users().OnLoss(user);
  return files;
}

// ---- What the crash has left ----

void CrashRecovery::RestoreSession() {
  const v1::RecordedSession& record = state_.session();
  mount_.session.Restore(record.session());
  if (record.is_halted()) mount_.metadata.delegation().OnWritesLost(kBeforeCrash);
  for (const uint32_t user : record.halted_users()) mount_.session.halted_users().Inherit(user);
  for (const v1::RecordedDescriptor& each : state_.descriptors())
    mount_.session.names().Restore(each.names());
}

// They are synced, and checked after a power loss, like the closed files of any lost session.
void CrashRecovery::RestoreUnsyncedFiles() {
  for (const RecordedWrites& record : state_.writes()) {
    RestorePlace(record, KnownNames::Kind::kFile, mount_.session.names());
    if (record.unsynced_size() == 0) continue;
    UnsyncedChunks chunks;
    for (const RecordedWrites::UnsyncedRun& run : record.unsynced()) {
      chunks.AddRange(run.first(), run.end(), Epoch(run.oldest_epoch()),
                      {run.pool(), run.generation()});
    }
    const FileStatePtr file = mount_.files.MakeDetached(record.file());
    file->writer().InheritUnsynced(chunks);
    parts_.unsynced.Track(file->writer());
    parts_.recorder.work().OnCommitted(file->id());
  }
  parts_.recorder.work().Sweep();
}

// The other records have the ancestors as they were at the time, and these may have been renamed.
void CrashRecovery::RestoreDirectories() {
  for (const v1::SavedNames::Name& each : work_.directories().names()) {
    mount_.session.names().Note(InodeId(each.inode()), InodeId(each.parent()), each.name(),
                                KnownNames::Kind::kDirectory);
  }
}

void CrashRecovery::RecordLostChanges() {
  KnownNames& names = mount_.session.names();
  std::set<std::string> paths;
  std::set<InodeId> changed;
  for (const v1::RecordedChange& record : state_.changes()) {
    if (!IsLost(record.change())) continue;
    RestorePlace(record, KnownNames::Kind::kDirectory, names);  // Only those are checked for loops.
    const InodeId directory(record.directory());
    const InodeId inode(record.inode() == 0 ? record.directory() : record.inode());
    const std::string parent = directory == kRootInode ? "" : names.PathOf(directory);
    paths.insert(directory == InodeId() ? names.PathOf(inode) : parent + "/" + record.name());
    lost_changes_.insert(inode);
    changed.insert({inode, directory});
    users_with_losses_.insert(record.user());
  }
  for (const v1::RecordedObserver& observer : state_.observers()) {
    if (IsLost(observer.change())) users_with_losses_.insert(observer.user());
  }
  if (paths.empty()) return;
  mount_.session.halted_users().OnChangesLost(changed, users_with_losses_);
  for (const std::string& path : paths)
    LOG_ERROR("queued change may be lost session={} path=\"{}\"", session_, Printable(path));
  // A new file that has also lost writes is reported with those.
  for (const RecordedWrites& record : state_.writes()) {
    if (record.state() == RecordedWrites::VOLATILE || IsLost(record.change()))
      paths.erase(names.PathOf(InodeId(record.inode())));
  }
  mount_.session.losses().RecordChanges({lost_changes_.begin(), lost_changes_.end()},
                                        {paths.begin(), paths.end()}, v1::MountLoss::CAUSE_CRASHED);
}

void CrashRecovery::RecordLostWrites() {
  std::map<InodeId, std::vector<uint32_t>> users;
  std::map<InodeId, uint64_t> generations;
  for (const RecordedWrites& record : state_.writes()) {
    if (record.users().empty()) continue;  // It was closed unwritten.
    if (record.state() != RecordedWrites::VOLATILE && !IsLost(record.change())) continue;
    users[InodeId(record.inode())].assign(record.users().begin(), record.users().end());
    generations[InodeId(record.inode())] = record.generation();
  }
  // Part of such a write may be stored. If it was a mapped page, the kernel drops it.
  for (const v1::RecordedDescriptor& record : state_.descriptors()) {
    if (std::ranges::count(work_.written_handles(), record.handle()) == 0) continue;
    users[InodeOfRecord(record)].push_back(record.saved().opener().uid());
    generations[InodeOfRecord(record)] = UINT64_MAX;  // It may follow any truncation.
  }
  v1::LossMark mark;
  mark.set_has_crashed(true);
  for (const auto& [file, of_file] : users) {
    mark.set_generation(generations.at(file));  // Another mount may have rewritten the file since.
    lost_files_.insert(file);
    users_with_losses_.insert(of_file.begin(), of_file.end());
    mount_.session.losses().RecordWrite(file, v1::MountLoss::CAUSE_CRASHED, LostInCrash(), mark,
                                        of_file, /*is_news=*/true);
  }
}

std::string_view CrashRecovery::FindObstacle() const {
  if (!lost_files_.empty() || !lost_changes_.empty()) return "writes or changes were lost";
  if (session_ == SessionId()) return "it had none";
  if (work_.has_changes()) return "a change was in flight";
  const auto is_uncommitted = [](const RecordedWrites& record) {
    return record.state() == RecordedWrites::UNCOMMITTED;
  };
  if (std::ranges::any_of(state_.writes(), is_uncommitted)) return "a commit was due";
  if (IsLost(state_.queue().last_lock())) return "a lock was not committed yet";
  std::multiset<uint64_t> queued;
  for (const v1::LockRequest& wait : state_.lock_waits()) queued.insert(wait.owner());
  const std::multiset<uint64_t> waiting(work_.lock_waits().begin(), work_.lock_waits().end());
  return queued == waiting ? "" : "a lock request was in flight";
}

// ---- Resuming the session ----

Status CrashRecovery::ResumeSession() {
  const Deadline deadline = Deadline::After(std::min(mount_.options.timeout, kLongestResume));
  for (const v1::RecordedDescriptor& record : state_.descriptors()) {
    const bool is_leased = SessionId(record.session()) == session_ && !record.is_refused();
    if (is_leased && !entries_.try_emplace(InodeOfRecord(record)).second) continue;
    if (!is_leased && !record.saved().is_held()) continue;
    mount_.session.opens().Retain(held_.emplace_back(InodeOfRecord(record)));
  }
  // It may have a delegation. The leader would refuse the release from a mount that can have none.
  if (state_.has_queue()) mount_.metadata.delegation().OnRecall(InodeId());
  for (Backoff backoff;;) {
    Status status = mount_.session.Reclaim(session_, Earlier(deadline, kLongestAttempt));
    if (status.ok()) status = FetchOpenFiles(deadline);
    const bool may_retry = IsTransient(status.code()) && !Cancellation::IsThreadCancelled();
    if (!may_retry || !backoff.Sleep(deadline)) return status;
  }
}

Status CrashRecovery::FetchOpenFiles(Deadline deadline) {
  std::vector<InodeId> inodes;
  for (const auto& [inode, entry] : entries_) inodes.push_back(inode);
  std::vector<Result<v1::EntryResponse>> replies(inodes.size());
  std::atomic<size_t> next{0};
  std::vector<Thread> threads;
  while (threads.size() < std::min(inodes.size(), kMaxFetchThreads)) {
    threads.emplace_back("client-recover", [&] {
      for (size_t i = next++; i < inodes.size(); i = next++)
        replies[i] = mount_.metadata.FetchOpenFile(inodes[i], session_, deadline);
    });
  }
  for (Thread& thread : threads) thread.Join();
  for (size_t i = 0; i < inodes.size(); ++i) {
    if (replies[i] && replies[i]->has_file()) {
      entries_[inodes[i]] = *std::move(replies[i]);
    } else if (!replies[i] && IsTransient(replies[i].error().code())) {
      return replies[i].error();
    } else {
      entries_.erase(inodes[i]);
    }
  }
  if (mount_.session.Current() == session_) return OkStatus();
  return {ErrorCode::kUnknownSession, "the leader has ended it"};
}

void CrashRecovery::EndIntentsOfClosedFiles() {
  std::set<InodeId> files;
  RestoreInodes(state_.session().session().ending_intents(), files);
  for (const RecordedWrites& record : state_.writes()) files.emplace(record.inode());
  for (const v1::RecordedDescriptor& record : state_.descriptors()) {
    if (IsWritable(record) && IsResumed(record)) files.erase(InodeOfRecord(record));
  }
  for (const InodeId file : files) {
    mount_.session.opens().Retain(file);
    mount_.session.Release(session_, file, IntentState::kActive);
  }
}

// ---- Descriptors ----

bool CrashRecovery::IsResumed(const v1::RecordedDescriptor& record) const {
  return is_resumed_ && SessionId(record.session()) == session_ && !record.is_refused() &&
         entries_.contains(InodeOfRecord(record));
}

Result<OpenFilePtr> CrashRecovery::Attach(const v1::RecordedDescriptor& record) {
  const v1::EntryResponse& entry = entries_.at(InodeOfRecord(record));
  ASSIGN_OR_RETURN(const FileStatePtr file, mount_.files.Acquire(entry, session_));
  v1::SavedFile saved = record.file();
  const v1::Attributes& known = saved.entry().attributes();
  if (!IsWritable(record)) file->writer().MakeHandleReader();
  if ((record.saved().flags() & O_ACCMODE) == O_RDWR) {
    file->OnOpenForMapping();
    file->InheritPages(known.size() != entry.attributes().size() ||
                       FromTime(known.modify_time()) != FromTime(entry.attributes().modify_time()));
  }
  saved.mutable_entry()->set_directory(entry.directory());
  saved.set_is_unlinked(entry.attributes().links() == 0);
  file->writer().Restore(saved);
  return std::make_shared<FileHandle>(file, OpenerOf(record), record.saved());
}

OpenFilePtr CrashRecovery::Detach(const v1::RecordedDescriptor& record) {
  const InodeId inode = InodeOfRecord(record);
  FileStatePtr& file = detached_[inode];
  if (file == nullptr) {
    file = mount_.files.MakeDetached(record.file());
    if (record.has_uncommitted()) file->set_uncommitted(record.uncommitted());
    if (lost_files_.contains(inode) || lost_changes_.contains(inode))
      file->writer().RecordError(LostInCrash());
  }
  file->writer().AddHandle();
  if (!IsWritable(record)) file->writer().MakeHandleReader();
  return std::make_shared<FileHandle>(file, OpenerOf(record), record.saved());
}

void CrashRecovery::RestoreLocks(const std::vector<OpenFilePtr>& files) {
  absl::flat_hash_map<uint64_t, int> indexes;
  std::vector<const OpenFile*> handles;
  for (int index = 0; index < state_.descriptors_size(); ++index) {
    indexes[state_.descriptors(index).handle()] = index;
    handles.push_back(files[static_cast<size_t>(index)].get());
  }
  v1::SavedLocks kept;
  v1::SavedLocks lost;
  for (const v1::RecordedLock& lock : state_.locks()) {
    const auto index = indexes.find(lock.handle());
    const bool lives = is_resumed_ && SessionId(lock.session()) == session_;
    if (index == indexes.end()) {
      if (lives) *kept.add_holdings() = lock.holding();
      continue;
    }
    const v1::RecordedDescriptor& through = state_.descriptors(index->second);
    const bool is_kept = lives && IsResumed(through);
    v1::SavedLocks::Holding& holding = *(is_kept ? kept : lost).add_holdings();
    holding = lock.holding();
    holding.set_descriptor_index(static_cast<uint32_t>(index->second));
    if (is_kept) continue;
    lost_locks_.insert(InodeOfRecord(through));
    users_with_lost_locks_.insert(through.saved().opener().uid());
  }
  if (is_resumed_) {
    *kept.mutable_waits() = state_.lock_waits();
    *kept.mutable_transaction_owners() = state_.transaction_owners();
  }
  parts_.locks.RestoreLost(handles, lost);
  parts_.locks.Restore(session_, handles, kept);
  parts_.transactions.Restore(kept);
}

// These are the rules of FileReopener, but a loss stops only the writers of the same user.
bool CrashRecovery::MayReturn(const v1::RecordedDescriptor& record) const {
  const InodeId inode = InodeOfRecord(record);
  const SessionId session(record.session());
  if (record.is_refused() || (session != session_ && session != kBeforeCrash)) return false;
  if (lost_files_.contains(inode) || lost_changes_.contains(inode) || lost_locks_.contains(inode))
    return false;
  if (!IsWritable(record)) return true;
  // Root may act for a user who has lost a lock, and a child of root may run as anybody.
  const uint32_t user = record.saved().opener().uid();
  const std::set<uint32_t>& unlocked = users_with_lost_locks_;
  const bool has_lost_lock =
      user == 0 ? !unlocked.empty() : unlocked.contains(user) || unlocked.contains(0);
  return !has_lost_lock && !users_with_losses_.contains(user);
}

// Otherwise the leader would take them for outputs of a job of any user who held a lock.
std::set<InodeId> CrashRecovery::ListIntactFiles() const {
  std::set<InodeId> intact;
  for (const RecordedWrites& record : state_.writes()) {
    if (!lost_files_.contains(InodeId(record.inode()))) intact.emplace(record.inode());
  }
  for (const v1::RecordedDescriptor& record : state_.descriptors()) {
    if (IsWritable(record)) intact.insert(InodeOfRecord(record));
  }
  for (const v1::RecordedDescriptor& record : state_.descriptors()) {
    if (IsWritable(record) && !MayReturn(record)) intact.erase(InodeOfRecord(record));
  }
  return intact;
}

Result<std::vector<OpenFilePtr>> CrashRecovery::RestoreDescriptors() {
  std::vector<OpenFilePtr> files;
  for (const v1::RecordedDescriptor& record : state_.descriptors()) {
    if (record.saved().has_unleased()) {
      v1::SavedDescriptor saved = record.saved();
      saved.set_is_held(is_resumed_ && saved.is_held());
      files.push_back(parts_.unleased_opens.Restore(OpenerOf(record), saved));
    } else if (IsResumed(record)) {
      ASSIGN_OR_RETURN(files.emplace_back(), Attach(record));
    } else {
      files.push_back(Detach(record));
    }
    files.back()->number = record.handle();
  }
  RestoreLocks(files);
  auto file = files.begin();
  for (const v1::RecordedDescriptor& record : state_.descriptors()) {
    const OpenFilePtr& handle = *file++;
    if (handle->session == kUnleased) continue;
    const bool is_refused = !IsResumed(record) && !MayReturn(record);
    parts_.reopener.AddRecovered(OpenerOf(record), handle, is_refused);
    if (!is_refused || record.is_refused()) continue;
    LOG_WARN("open file returns EIO until it is closed path=\"{}\" inode={} cause=\"a crash\"",
             Printable(mount_.session.names().PathOf(handle->inode)), handle->inode);
  }
  return files;
}

}  // namespace cairn::client
