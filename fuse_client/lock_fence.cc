#include "fuse_client/lock_fence.h"

#include <algorithm>

#include "common/hash.h"
#include "common/logging.h"

namespace cairn::fuse {

namespace {

constexpr int kMaxAncestors = 4096;  // Pids that are reused during the walk can form a loop.

uint64_t RecordIdOf(const std::pair<SessionId, InodeId>& file) {
  return MixBits(file.first.value) ^ file.second.value;
}

}  // namespace

LockFence::Lockers LockFence::FindLockers(const std::vector<LostLock>& lost) const {
  Lockers lockers;
  std::map<uint32_t, uint32_t> processes{{0, 0}};  // A flock(2) names a thread.
  for (const LostLock& lock : lost) {
    const auto [known, is_new] = processes.try_emplace(lock.pid, lock.pid);
    if (is_new) known->second = processes_.IdsOf(lock.pid).value_or(ProcessIds{lock.pid}).process;
    lockers[{lock.session, lock.inode}].insert(known->second);
  }
  return lockers;
}

std::vector<LockFence::FileKey> LockFence::FindHeld(const Lockers& lockers, uint32_t process) {
  const OpenInodes open = processes_.OpenInodesOf(process);
  std::vector<FileKey> held;
  const absl::MutexLock lock(&mu_);
  for (const auto& [key, took_lock] : lockers) {
    const std::optional<std::set<uint32_t>>& holders = files_[key].holders;
    if (holders && !holders->contains(process)) continue;
    // Where the descriptors cannot be seen, the pid is all that there is.
    if (open.inodes.contains(key.second) || (!open.complete && took_lock.contains(process))) {
      held.push_back(key);
    }
  }
  return held;
}

Status LockFence::CheckChange(const std::vector<LostLock>& lost, uint32_t thread) {
  if (lost.empty()) return OkStatus();
  const Lockers lockers = FindLockers(lost);
  if (thread == 0) {  // The descendants of a process that has a pid here have one too.
    const auto unnamed = std::ranges::find_if(
        lockers, [](const Lockers::value_type& file) { return file.second.contains(0); });
    return unnamed == lockers.end() ? OkStatus() : Refuse(unnamed->first, 0);
  }
  std::optional<ProcessIds> ids = processes_.IdsOf(thread);
  if (!ids) return Refuse(lockers.begin()->first, thread);  // A hidden caller may be anybody.
  for (int ancestors = 0; ids && ancestors < kMaxAncestors; ++ancestors) {
    const std::vector<FileKey> held = FindHeld(lockers, ids->process);
    if (!held.empty()) return Refuse(held.front(), ids->process);
    ids = ids->parent == 0 ? std::nullopt : processes_.IdsOf(ids->parent);
  }
  return OkStatus();
}

Status LockFence::Refuse(const FileKey& file, uint32_t holder) {
  const absl::MutexLock lock(&mu_);
  if (!std::exchange(files_[file].logged, true)) {
    LOG_ERROR(
        "a lock was lost with its session; changes by the holder and its child processes fail "
        "until the file is closed inode={} pid={}",
        file.second, holder);
  }
  return Status::Error(ErrorCode::kIoError, "process {} has lost its lock on inode {}", holder,
                       file.second);
}

std::vector<uint32_t> LockFence::ListSuspects(const Lockers& lockers, InodeId inode,
                                              bool& is_everybody) {
  std::set<uint32_t> suspects;
  is_everybody = false;
  {
    const absl::MutexLock lock(&mu_);
    for (const auto& [key, took_lock] : lockers) {
      if (key.second != inode) continue;
      const std::optional<std::set<uint32_t>>& holders = files_[key].holders;
      is_everybody = is_everybody || !holders;
      if (holders) suspects.insert(holders->begin(), holders->end());
    }
  }
  if (is_everybody) return processes_.ListProcesses();
  return {suspects.begin(), suspects.end()};
}

// Each open checks the holders again, so that one that has closed the file or whose pid is reused
// leaves the list before it gets a new descriptor.
void LockFence::BeforeOpen(const std::vector<LostLock>& lost, InodeId inode) {
  if (std::ranges::find(lost, inode, &LostLock::inode) == lost.end()) return;
  const Lockers lockers = FindLockers(lost);
  bool is_everybody = false;
  std::map<FileKey, std::set<uint32_t>> found;
  for (const uint32_t process : ListSuspects(lockers, inode, is_everybody)) {
    for (const FileKey& key : FindHeld(lockers, process)) found[key].insert(process);
  }
  const absl::MutexLock lock(&mu_);
  std::erase_if(files_, [&](const auto& file) {
    if (lockers.contains(file.first)) return false;
    if (records_ != nullptr)
      records_->Erase(v1::CrashState::kLockHoldersFieldNumber, RecordIdOf(file.first));
    return true;
  });
  for (auto& [key, file] : files_) {
    // One look at all processes serves all files, of which there may be thousands.
    if (!is_everybody && key.second != inode) continue;
    std::set<uint32_t>& holders = found[key];
    // An open that ran beside this one may have added a descriptor that this one has seen.
    if (const std::optional<std::set<uint32_t>>& earlier = file.holders) {
      std::erase_if(holders, [&](uint32_t process) { return !earlier->contains(process); });
    }
    SetHolders(key, std::move(holders));
  }
}

void LockFence::SetHolders(const FileKey& key, std::set<uint32_t> holders) {
  v1::RecordedLockHolders record;
  record.set_session(key.first.value);
  record.set_inode(key.second.value);
  record.mutable_processes()->Assign(holders.begin(), holders.end());
  if (records_ != nullptr)
    records_->Put(v1::CrashState::kLockHoldersFieldNumber, RecordIdOf(key), record);
  files_[key].holders = std::move(holders);
}

// The lost locks no longer tell their sessions apart.
void LockFence::Restore(const std::vector<LostLock>& lost, const v1::CrashState& state) {
  std::set<FileKey> known;
  std::map<InodeId, std::set<uint32_t>> holders;
  for (const v1::RecordedLockHolders& each : state.lock_holders()) {
    known.emplace(each.session(), each.inode());
    holders[InodeId(each.inode())].insert(each.processes().begin(), each.processes().end());
  }
  std::multiset<std::pair<InodeId, uint32_t>> lost_earlier;
  for (const v1::RecordedLock& each : state.locks()) {
    const InodeId inode(each.holding().inode());
    if (known.contains({SessionId(each.session()), inode}))
      lost_earlier.emplace(inode, each.holding().pid());
  }
  for (const LostLock& each : lost) {
    if (lost_earlier.extract({each.inode, each.pid}).empty()) holders.erase(each.inode);
  }
  const absl::MutexLock lock(&mu_);
  for (const LostLock& each : lost) {
    const auto found = holders.find(each.inode);
    if (found != holders.end()) SetHolders({each.session, each.inode}, found->second);
  }
}

}  // namespace cairn::fuse
