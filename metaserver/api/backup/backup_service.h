// Serves SaveSnapshot, LoadSnapshot and CheckRestore. Their work blocks, so it has its own thread.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "common/thread_pool.h"
#include "metaserver/api/backup/backup_source.h"
#include "metaserver/api/backup/restore_scan.h"
#include "raft/core/membership.h"
#include "rpc/dispatcher.h"

namespace cairn {

class BackupService {
 public:
  // What this metaserver was adopted into.
  struct Group {
    std::string cluster_id;
    raft::Membership members;
  };
  static constexpr size_t kMostJobs = 8;  // of each kind
  static constexpr Duration kJobIdleTime = std::chrono::minutes(2);

  BackupService(const BackupParts& parts, std::function<Group()> group)
      : parts_(parts), group_(std::move(group)) {}

  // These three are thread-safe. Tick() releases the views of callers that have gone away.
  void Register(Dispatcher& dispatcher);
  void Tick();
  void Stop() { executor_.Stop(); }

  // These are run by the thread, or by a test instead of it. See backup.proto.
  Result<v1::SaveSnapshotResponse> Save(const v1::SaveSnapshotRequest& request);
  Result<v1::LoadSnapshotResponse> Load(const v1::LoadSnapshotRequest& request);
  Result<v1::CheckRestoreResponse> Check(const v1::CheckRestoreRequest& request);
  void ForgetIdleJobs();

 private:
  // A save or a scan between two of its pages.
  template <typename Source, typename Page>
  struct Job {
    std::unique_ptr<Source> source;  // null after the last page or an error
    uint64_t next_page = 0;
    Result<Page> last;  // for a request that is repeated
    BootTime used;
  };
  template <typename Source, typename Page, typename Make>
  Result<Page> ServePage(std::map<std::string, Job<Source, Page>>& jobs, const std::string& id,
                         uint64_t page, const Make& make);
  template <typename Request, typename Response>
  void Handle(Dispatcher& dispatcher, v1::Method method,
              Result<Response> (BackupService::*serve)(const Request&));

  const BackupParts parts_;
  const std::function<Group()> group_;
  std::map<std::string, Job<BackupSource, v1::SaveSnapshotResponse>> saves_;
  std::map<std::string, Job<RestoreScan, v1::CheckRestoreResponse>> scans_;
  std::atomic<bool> has_jobs_ = false;  // Without any, a tick does not wake the executor.
  ThreadPool executor_{"backup"};
};

}  // namespace cairn
