// Counts the requests of one interval by operation, user and process (decision 0064).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/diagnosis.pb.h"
#include "client/file_system.h"
#include "fuse_client/call_watch.h"
#include "monitoring/latency_histogram.h"

namespace cairn::fuse {

struct AnsweredRequest {
  CallWatch::Request request;
  Duration latency{};
  int error = 0;
  uint64_t read_bytes = 0;
  uint64_t written_bytes = 0;
  uint32_t retries = 0;
  bool has_waited = false;  // For a server.
  InodeId found{};          // By a lookup.
};

struct NamedProcess {
  uint32_t pid = 0;
  std::string program;
};
// Reads /proc. Thread 0 is the kernel, or a process in another PID namespace.
NamedProcess NameProcessOf(uint32_t thread);

struct StatsViewer {
  uint32_t uid = 0;
  bool sees_all = false;

  bool Sees(uint32_t user) const { return sees_all || user == uid; }
};

// Its memory is bounded. Thread-safe.
class RequestSample {
 public:
  explicit RequestSample(StatsViewer viewer,
                         std::function<NamedProcess(uint32_t)> name_process = NameProcessOf)
      : viewer_(viewer), name_process_(std::move(name_process)) {}

  const StatsViewer& viewer() const { return viewer_; }
  void Start() { is_started_ = true; }
  void Add(const AnsweredRequest& answered);

  // Fills in what the viewer may see. REQUIRES: the report has its interval.
  void Summarize(const std::vector<MountedFileSystem::DirtyFile>& dirty, v1::MountReport& report);
  // Returns the first request of each program that keeps polling for a lock, as SQLite does.
  std::vector<CallWatch::Request> ListLockPollers();
  bool HasViewerUsed(InodeId inode);

 private:
  struct Counts {
    void Add(const AnsweredRequest& answered);
    v1::RequestStats Summarize() const;

    v1::RequestStats sums;
    LatencyHistogram latency;
  };
  // All processes of one user that have the same name.
  struct Program {
    Counts counts;
    uint32_t pid = 0;
    uint32_t busy_threads = 0;
    uint64_t changes = 0;  // Syncs, and changes of names.
    absl::flat_hash_set<InodeId> files;
  };
  using ProcessKey = std::tuple<uint32_t, uint32_t, std::string>;  // User, pid and program.
  struct Thread {
    std::pair<const ProcessKey, Counts>* process = nullptr;
    Program* program = nullptr;
    uint64_t requests = 0;
  };

  Thread& FindThread(const CallWatch::Request& request) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void NoteLockAttempt(const AnsweredRequest& answered) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void FindFlooder(v1::MountReport& report) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const StatsViewer viewer_;
  const std::function<NamedProcess(uint32_t)> name_process_;
  std::atomic<bool> is_started_{false};
  absl::Mutex mu_;
  uint64_t requests_of_all_ ABSL_GUARDED_BY(mu_) = 0;
  absl::flat_hash_map<std::pair<uint32_t, uint32_t>, Thread> threads_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<uint32_t, uint32_t> users_of_threads_ ABSL_GUARDED_BY(mu_);
  std::map<ProcessKey, Counts> processes_ ABSL_GUARDED_BY(mu_);
  std::map<std::pair<uint32_t, std::string>, Program> programs_ ABSL_GUARDED_BY(mu_);
  // The rest has only what the viewer sees.
  Counts total_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, Counts> operations_ ABSL_GUARDED_BY(mu_);
  std::map<uint32_t, Counts> users_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, const ProcessKey*> last_writers_ ABSL_GUARDED_BY(mu_);
  struct LockPolling {
    CallWatch::Request first;
    BootTime last_refusal{};
  };
  std::map<std::pair<InodeId, uint32_t>, LockPolling> polled_locks_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::fuse
