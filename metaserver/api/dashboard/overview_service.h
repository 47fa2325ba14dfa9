// What the leader tells those who watch the cluster.
#pragma once

#include <functional>

#include "cairn/v1/admin.pb.h"
#include "common/thread_pool.h"
#include "metaserver/api/admin/admin_service.h"
#include "metaserver/reports/overview/activity.h"
#include "metaserver/reports/overview/history.h"

namespace cairn {

// Thread-safe. It needs all its parts, which must outlive it.
class OverviewService {
 public:
  explicit OverviewService(AdminServiceParts parts) : parts_(std::move(parts)) {}

  void Register(Dispatcher& dispatcher);
  // No handler runs after this returns.
  void Stop() {
    worker_.Stop();
    walker_.Stop();
  }

  // Returns what this metaserver knows by itself. Only the leader's has `led` set.
  Result<v1::Overview> BuildOverview() const;
  // Adds the present to the history. REQUIRES: this metaserver leads.
  void TakeSample();
  History& history() { return history_; }

 private:
  Result<v1::GetActivityResponse> BuildActivity() const;
  Result<v1::SearchFilesResponse> Search(const v1::SearchFilesRequest& request) const;

  const AdminServiceParts parts_;
  History history_;
  // Mounts must not wait behind a look at thousands of disks or files.
  ThreadPool worker_{"overview"};
  // The page must not wait behind calls that read many inodes, nor `top` behind one `du`.
  ThreadPool walker_{"tree-walk", 2};
};

}  // namespace cairn
