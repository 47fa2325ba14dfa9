#include "fuse_client/request_meter.h"

#include <algorithm>
#include <cerrno>
#include <map>
#include <string>
#include <vector>

#include "fuse_client/kernel_messages.h"
#include "fuse_client/request_sample.h"

namespace cairn::fuse {
namespace {

constexpr Duration kSpaceErrorMemory = std::chrono::minutes(1);

// Returns the names by opcode. Variants of one operation share a name.
std::vector<std::string> RequestNames() {
  // clang-format off
  const std::map<uint32_t, std::string> named = {
      {FUSE_LOOKUP, "lookup"}, {FUSE_GETATTR, "getattr"}, {kStatxRequest, "getattr"},
      {FUSE_SETATTR, "setattr"}, {FUSE_ACCESS, "access"}, {FUSE_STATFS, "statfs"},
      {FUSE_CREATE, "create"}, {FUSE_TMPFILE, "create"}, {FUSE_MKNOD, "mknod"},
      {FUSE_MKDIR, "mkdir"}, {FUSE_SYMLINK, "symlink"}, {FUSE_READLINK, "readlink"},
      {FUSE_LINK, "link"}, {FUSE_UNLINK, "unlink"}, {FUSE_RMDIR, "rmdir"},
      {FUSE_RENAME, "rename"}, {FUSE_RENAME2, "rename"},
      {FUSE_OPEN, "open"}, {FUSE_READ, "read"}, {FUSE_WRITE, "write"}, {FUSE_FLUSH, "flush"},
      {FUSE_FSYNC, "fsync"}, {FUSE_RELEASE, "release"}, {FUSE_FALLOCATE, "fallocate"},
      {FUSE_LSEEK, "lseek"}, {FUSE_COPY_FILE_RANGE, "copy_file_range"}, {FUSE_IOCTL, "ioctl"},
      {FUSE_OPENDIR, "opendir"}, {FUSE_READDIR, "readdir"}, {FUSE_READDIRPLUS, "readdir"},
      {FUSE_FSYNCDIR, "fsyncdir"}, {FUSE_RELEASEDIR, "releasedir"},
      {FUSE_GETXATTR, "getxattr"}, {FUSE_SETXATTR, "setxattr"}, {FUSE_LISTXATTR, "listxattr"},
      {FUSE_REMOVEXATTR, "removexattr"},
      {FUSE_GETLK, "getlk"}, {FUSE_SETLK, "setlk"}, {FUSE_SETLKW, "setlkw"},
  };
  // clang-format on
  std::vector<std::string> names(named.rbegin()->first + 1);
  for (const auto& [opcode, name] : named) names[opcode] = name;
  return names;
}

}  // namespace

RequestMeter::RequestMeter()
    : requests_("cairn_mount_request", "requests from the kernel", "operation", RequestNames()) {}

std::string OperationName(uint32_t opcode) {
  static const std::vector<std::string> kNames = RequestNames();
  return opcode < kNames.size() && !kNames[opcode].empty() ? kNames[opcode] : "other";
}

void RequestMeter::Record(const CallWatch::Request& request, std::span<const iovec> reply) {
  const CallTrace& trace = *CallTrace::OfThread();
  if (trace.cause == WaitCause::kSampling) return;
  const auto& header = *static_cast<const fuse_out_header*>(reply[0].iov_base);
  const uint32_t opcode = request.opcode;
  const void* body = header.error == 0 && reply.size() > 1 ? reply[1].iov_base : nullptr;
  AnsweredRequest answered{request};
  const Duration duration = clock_.Now() - request.began;
  // That a name or an attribute does not exist is an ordinary answer.
  if (header.error != -ENOENT && header.error != -ENODATA) answered.error = -header.error;
  if (opcode == FUSE_READ) answered.read_bytes = header.len - sizeof(header);
  if (opcode == FUSE_WRITE && body != nullptr)
    answered.written_bytes = static_cast<const fuse_write_out*>(body)->size;
  requests_.Record(opcode, duration, answered.error != 0);
  activity_.Count(request.inode, answered.read_bytes, answered.written_bytes);
  // These two may idle for any time, and another thread answers them.
  if (opcode != FUSE_SETLKW && opcode != FUSE_IOCTL) {
    activity_.CountLatency(duration);
    answered.retries = trace.retries;
  }
  if (answered.error == EDQUOT || answered.error == ENOSPC) {
    const absl::MutexLock lock(&mu_);
    std::erase_if(space_errors_, [&](const auto& last) {
      return request.began - last.second > kSpaceErrorMemory;
    });
    space_errors_[{answered.error, request.uid}] = clock_.Now();
  }
  if (!has_samples_) return;
  answered.latency = duration;
  answered.has_waited = trace.waits > 0;
  if (opcode == FUSE_LOOKUP && body != nullptr)
    answered.found = InodeId(static_cast<const fuse_entry_out*>(body)->attr.ino);
  const absl::ReaderMutexLock lock(&mu_);
  for (const std::shared_ptr<RequestSample>& sample : samples_) sample->Add(answered);
}

bool RequestMeter::AddSample(const std::shared_ptr<RequestSample>& sample) {
  constexpr int kMaxSamplesPerUser = 4;
  const absl::MutexLock lock(&mu_);
  const auto is_of_viewer = [&](const auto& other) {
    return other->viewer().uid == sample->viewer().uid;
  };
  if (std::ranges::count_if(samples_, is_of_viewer) >= kMaxSamplesPerUser) return false;
  samples_.push_back(sample);
  has_samples_ = true;
  return true;
}

void RequestMeter::RemoveSample(const std::shared_ptr<RequestSample>& sample) {
  const absl::MutexLock lock(&mu_);
  std::erase(samples_, sample);
  has_samples_ = !samples_.empty();
}

bool RequestMeter::HasRecentlyReturned(int error, const StatsViewer& viewer) {
  const absl::ReaderMutexLock lock(&mu_);
  return std::ranges::any_of(space_errors_, [&](const auto& last) {
    return last.first.first == error && viewer.Sees(last.first.second) &&
           clock_.Now() - last.second < kSpaceErrorMemory;
  });
}

void RequestMeter::SetCalls(CallWatch* calls) {
  const absl::MutexLock lock(&mu_);
  calls_ = calls;
}

v1::ActivityReport RequestMeter::Report() {
  v1::ActivityReport report = activity_.Report();
  const absl::ReaderMutexLock lock(&mu_);
  if (calls_ == nullptr) return report;
  std::vector<CallWatch::Waiting> waiting = calls_->ListWaiting();
  std::erase_if(waiting, [](const auto& call) { return call.request.opcode == FUSE_SETLKW; });
  report.set_waiting_calls(static_cast<uint32_t>(waiting.size()));
  if (!waiting.empty())
    report.set_oldest_wait_us(WholeMicroseconds(clock_.Now() - waiting.front().request.began));
  return report;
}

void RequestMeter::Collect(Scrape& scrape) const {
  scrape.Add(requests_);
  const v1::ActivityCounts total = activity_.Total();
  scrape.AddCounter("cairn_mount_read_bytes_total", "Bytes that the kernel has read.",
                    static_cast<double>(total.read_bytes()));
  scrape.AddCounter("cairn_mount_written_bytes_total", "Bytes that the kernel has written.",
                    static_cast<double>(total.written_bytes()));
}

}  // namespace cairn::fuse
