#include "fuse_client/request_sample.h"

#include <algorithm>
#include <cerrno>

#include "common/printable.h"
#include "common/proc_file.h"
#include "fuse_client/kernel_messages.h"
#include "fuse_client/killed_caller.h"
#include "fuse_client/request_meter.h"

namespace cairn::fuse {
namespace {

constexpr size_t kMaxSampledThreads = 4096;
constexpr size_t kMaxSampledFiles = 16384;
constexpr int kMaxReportedCallers = 50;
constexpr uint64_t kRequestsOfBusyThread = 50;

bool IsCacheable(uint32_t opcode) {
  constexpr uint32_t kCacheable[] = {FUSE_LOOKUP,      FUSE_GETATTR,  kStatxRequest, FUSE_ACCESS,
                                     FUSE_READLINK,    FUSE_OPEN,     FUSE_READ,     FUSE_READDIR,
                                     FUSE_READDIRPLUS, FUSE_GETXATTR, FUSE_LISTXATTR};
  return std::ranges::count(kCacheable, opcode) > 0;
}

bool IsSyncOrNameChange(uint32_t opcode) {
  constexpr uint32_t kChanges[] = {FUSE_FSYNC,   FUSE_CREATE,  FUSE_MKNOD,  FUSE_MKDIR,
                                   FUSE_SYMLINK, FUSE_LINK,    FUSE_UNLINK, FUSE_RMDIR,
                                   FUSE_RENAME,  FUSE_RENAME2, FUSE_IOCTL};
  return std::ranges::count(kChanges, opcode) > 0;
}

template <typename Rows>
void KeepBusiest(Rows& rows) {
  std::stable_sort(rows.begin(), rows.end(), [](const auto& a, const auto& b) {
    return a.stats().requests() > b.stats().requests();
  });
  while (rows.size() > kMaxReportedCallers) rows.RemoveLast();
}

}  // namespace

NamedProcess NameProcessOf(uint32_t thread) {
  const auto pid = static_cast<uint32_t>(
      NumberIn(ReadProcFile(fmt::format("/proc/{}/status", thread)), "Tgid", 10));
  const std::string name = ReadProcFile(fmt::format("/proc/{}/comm", pid));
  if (name.empty()) return {thread, thread == 0 ? "(kernel or other)" : "(unknown)"};
  return {pid, Printable(name.substr(0, name.size() - 1))};
}

void RequestSample::Counts::Add(const AnsweredRequest& answered) {
  sums.set_requests(sums.requests() + 1);
  // A command such as `cairn watch` idles in its ioctl.
  if (answered.request.opcode != FUSE_IOCTL) latency.Add(answered.latency);
  sums.set_read_bytes(sums.read_bytes() + answered.read_bytes);
  sums.set_written_bytes(sums.written_bytes() + answered.written_bytes);
  sums.set_retries(sums.retries() + answered.retries);
  // Programs probe for terminals and features.
  if (answered.error != 0 && answered.error != ENOTTY && answered.error != ENOSYS)
    sums.set_errors(sums.errors() + 1);
  if (answered.error == EDQUOT) sums.set_quota_errors(sums.quota_errors() + 1);
  if (answered.error == ENOSPC) sums.set_no_space_errors(sums.no_space_errors() + 1);
  if (!IsCacheable(answered.request.opcode)) return;
  answered.has_waited ? sums.set_cache_misses(sums.cache_misses() + 1)
                      : sums.set_cache_hits(sums.cache_hits() + 1);
}

v1::RequestStats RequestSample::Counts::Summarize() const {
  v1::RequestStats stats = sums;
  stats.set_p50_us(WholeMicroseconds(latency.Percentile(0.5)));
  stats.set_p90_us(WholeMicroseconds(latency.Percentile(0.9)));
  stats.set_p99_us(WholeMicroseconds(latency.Percentile(0.99)));
  stats.set_max_us(WholeMicroseconds(latency.max()));
  return stats;
}

// The caller is still waiting for its reply, so even a short-lived one can be named.
RequestSample::Thread& RequestSample::FindThread(const CallWatch::Request& request) {
  std::pair key(request.uid, request.thread);
  if (threads_.size() >= kMaxSampledThreads && !threads_.contains(key)) key.second = 0;
  Thread& thread = threads_[key];
  if (thread.process != nullptr) return thread;
  const NamedProcess named = name_process_(key.second);
  thread.process = &*processes_.try_emplace({request.uid, named.pid, named.program}).first;
  thread.program = &programs_[{request.uid, named.program}];
  thread.program->pid = named.pid;
  return thread;
}

void RequestSample::Add(const AnsweredRequest& answered) {
  if (!is_started_) return;
  CallWatch::Request request = answered.request;
  const absl::MutexLock lock(&mu_);
  // The kernel sends a release as root, and older ones also without the thread.
  if (request.opcode == FUSE_RELEASE || request.opcode == FUSE_RELEASEDIR) {
    const auto closer = users_of_threads_.find(request.thread);
    if (closer == users_of_threads_.end()) return;
    request.uid = closer->second;
  } else if (users_of_threads_.size() < kMaxSampledThreads) {
    users_of_threads_[request.thread] = request.uid;
  }
  ++requests_of_all_;
  Thread& thread = FindThread(request);
  Program& program = *thread.program;
  program.counts.Add(answered);
  if (++thread.requests == kRequestsOfBusyThread) ++program.busy_threads;
  if (IsSyncOrNameChange(request.opcode) && answered.error == 0) ++program.changes;
  if (program.files.size() < kMaxSampledFiles)
    program.files.insert({request.inode, answered.found});
  if (!viewer_.Sees(request.uid)) return;
  for (Counts* counts : {&total_, &operations_[OperationName(request.opcode)], &users_[request.uid],
                         &thread.process->second})
    counts->Add(answered);
  if (answered.written_bytes > 0 && last_writers_.size() < kMaxSampledFiles)
    last_writers_[request.inode] = &thread.process->first;
  NoteLockAttempt(answered);
}

// A poller may get and drop weaker locks between its attempts, so only a write shows its success.
void RequestSample::NoteLockAttempt(const AnsweredRequest& answered) {
  const CallWatch::Request& request = answered.request;
  const std::pair key(request.inode, request.thread);
  if (request.opcode == FUSE_WRITE) {
    std::erase_if(polled_locks_,
                  [&](const auto& polled) { return polled.first.second == request.thread; });
  } else if (request.opcode == FUSE_SETLK && answered.error == EAGAIN &&
             polled_locks_.size() < kMaxSampledThreads) {
    polled_locks_.try_emplace(key, LockPolling{request}).first->second.last_refusal = request.began;
  }
}

std::vector<CallWatch::Request> RequestSample::ListLockPollers() {
  const absl::MutexLock lock(&mu_);
  std::vector<CallWatch::Request> pollers;
  for (const auto& [key, polling] : polled_locks_) {
    if (polling.last_refusal - polling.first.began > SystemClock().Now() - polling.last_refusal)
      pollers.push_back(polling.first);
  }
  return pollers;
}

bool RequestSample::HasViewerUsed(InodeId inode) {
  const absl::MutexLock lock(&mu_);
  return std::ranges::any_of(programs_, [&](const auto& program) {
    return viewer_.Sees(program.first.first) && program.second.files.contains(inode);
  });
}

// A copy or a build may dominate a mount too, but moves data or goes from file to file.
void RequestSample::FindFlooder(v1::MountReport& report) {
  constexpr uint64_t kMinRequestsPerSecond = 500;
  constexpr uint64_t kMaxBytesPerRequest = 256;
  constexpr uint64_t kMinRequestsPerFile = 100;
  constexpr uint32_t kMinThreads = 8;
  for (const auto& [key, program] : programs_) {
    const v1::RequestStats& sums = program.counts.sums;
    const uint64_t requests = sums.requests();
    const bool dominates = 3 * requests >= 2 * requests_of_all_ &&
                           1000 * requests >= kMinRequestsPerSecond * report.interval_ms();
    const bool repeats = requests >= kMinRequestsPerFile * (program.files.size() + program.changes);
    if (!dominates || sums.read_bytes() + sums.written_bytes() > kMaxBytesPerRequest * requests ||
        (!repeats && program.busy_threads < kMinThreads))
      continue;
    v1::CallerStats& flooder = *report.mutable_flooder();
    if (!viewer_.Sees(key.first)) return;
    flooder.set_uid(key.first);
    flooder.set_pid(program.pid);
    flooder.set_program(key.second);
    *flooder.mutable_stats() = program.counts.Summarize();
  }
}

void RequestSample::Summarize(const std::vector<MountedFileSystem::DirtyFile>& dirty,
                              v1::MountReport& report) {
  const absl::MutexLock lock(&mu_);
  std::map<uint32_t, uint64_t> dirty_by_user;
  std::map<const ProcessKey*, uint64_t> dirty_by_process;
  for (const MountedFileSystem::DirtyFile& file : dirty) {
    const ProcessKey* writer = last_writers_[file.inode];
    const uint32_t uid = writer != nullptr ? std::get<0>(*writer) : file.writer_uid;
    if (!viewer_.Sees(uid)) continue;
    report.set_dirty_bytes(report.dirty_bytes() + file.bytes);
    users_.try_emplace(uid);
    dirty_by_user[uid] += file.bytes;
    dirty_by_process[writer] += file.bytes;
  }
  report.set_shows_all_users(viewer_.sees_all);
  *report.mutable_total() = total_.Summarize();
  for (const auto& [name, counts] : operations_) {
    v1::OperationStats& row = *report.add_operations();
    row.set_operation(name);
    *row.mutable_stats() = counts.Summarize();
  }
  for (const auto& [uid, counts] : users_) {
    v1::CallerStats& row = *report.add_users();
    row.set_uid(uid);
    row.set_dirty_bytes(dirty_by_user[uid]);
    *row.mutable_stats() = counts.Summarize();
  }
  for (const auto& [key, counts] : processes_) {
    const auto& [uid, pid, program] = key;
    if (!viewer_.Sees(uid)) continue;
    v1::CallerStats& row = *report.add_processes();
    row.set_uid(uid);
    row.set_pid(pid);
    row.set_program(program);
    row.set_dirty_bytes(dirty_by_process[&key]);
    *row.mutable_stats() = counts.Summarize();
  }
  KeepBusiest(*report.mutable_operations());
  KeepBusiest(*report.mutable_users());
  KeepBusiest(*report.mutable_processes());
  FindFlooder(report);
}

}  // namespace cairn::fuse
