#include "fuse_client/page_writes.h"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/proc_file.h"

namespace cairn::fuse {

namespace {

// A thread's activity is one of these two, or else the inode whose pages it writes.
constexpr uint64_t kReadsRequest = UINT64_MAX;
constexpr uint64_t kWritesNoPages = 0;

constexpr Duration kPageWritePause = std::chrono::microseconds(100);

}  // namespace

struct PageWrites::Server {
  const uint32_t thread = static_cast<uint32_t>(gettid());
  std::atomic<uint64_t> activity = kWritesNoPages;
};

struct PageWrites::Registry {
  std::atomic<uint64_t>& AnsweredOf(InodeId inode) {
    return answered[inode.value % answered.size()];
  }

  std::array<std::atomic<uint64_t>, 251> answered{};  // Files share these counts of requests.
  absl::Mutex mu;
  std::vector<std::shared_ptr<Server>> servers ABSL_GUARDED_BY(mu);
};

// Lists a thread for as long as it lives.
class PageWrites::Registration {
 public:
  explicit Registration(const std::shared_ptr<Registry>& registry) : registry_(registry) {
    const absl::MutexLock lock(&registry_->mu);
    registry_->servers.push_back(server_);
  }
  ~Registration() {
    SetActivity(kWritesNoPages);
    const absl::MutexLock lock(&registry_->mu);
    std::erase(registry_->servers, server_);
  }
  Registration(const Registration&) = delete;
  Registration& operator=(const Registration&) = delete;

  void SetActivity(uint64_t activity) {
    const uint64_t last = server_->activity;
    if (last != kReadsRequest && last != kWritesNoPages) ++registry_->AnsweredOf(InodeId(last));
    server_->activity = activity;
  }

 private:
  const std::shared_ptr<Registry> registry_;
  const std::shared_ptr<Server> server_ = std::make_shared<Server>();
};

PageWrites::PageWrites(Probes probes)
    : probes_(std::move(probes)), registry_(std::make_shared<Registry>()) {}

// libfuse starts the threads, and each of them serves one mount.
PageWrites::Registration& PageWrites::ThisThread() {
  thread_local Registration registration(registry_);
  return registration;
}

void PageWrites::BeforeRead() {
  ThisThread().SetActivity(kReadsRequest);
}

void PageWrites::AfterRead(InodeId written_back) {
  ThisThread().SetActivity(written_back.value);
}

bool PageWrites::Await(InodeId inode, Deadline deadline) {
  while (!IsNoneUnderWay(inode, deadline)) {
    if (deadline.Passed()) return false;
    std::this_thread::sleep_for(kPageWritePause);
  }
  return true;
}

bool PageWrites::IsNoneUnderWay(InodeId inode, Deadline deadline) {
  const uint64_t answered = registry_->AnsweredOf(inode);
  if (probes_.has_queued_requests()) return false;
  std::vector<std::shared_ptr<Server>> servers;
  {
    const absl::MutexLock lock(&registry_->mu);
    servers = registry_->servers;
  }
  if (servers.size() >= kMinBackgroundLimit) return false;
  for (const std::shared_ptr<Server>& server : servers) {
    // A thread may have taken a request and lost the CPU before it could say so. It never sleeps
    // in between.
    while (server->activity == kReadsRequest && !probes_.is_asleep(server->thread)) {
      if (deadline.Passed()) return false;
      std::this_thread::sleep_for(kPageWritePause);
    }
    if (server->activity == inode.value) return false;
  }
  // The answer to a page makes the kernel send the newer copy of that page, if it has one.
  return registry_->AnsweredOf(inode) == answered;
}

// The state follows the name, which is in parentheses. See proc(5).
bool IsOwnThreadAsleep(uint32_t thread) {
  const std::string stat = ReadProcFile(fmt::format("/proc/self/task/{}/stat", thread));
  const size_t name_end = stat.rfind(')');
  return name_end == std::string::npos || stat.compare(name_end, 3, ") S") == 0;
}

}  // namespace cairn::fuse
