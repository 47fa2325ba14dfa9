// The services beyond the core: those that need the Raft group, the network or a thread pool.
#pragma once

#include <memory>

#include "metaserver/api/admin/books_admin.h"
#include "metaserver/api/admin/check_chunks.h"
#include "metaserver/api/assembly/metaserver_core.h"
#include "metaserver/api/backup/backup_service.h"
#include "metaserver/api/dashboard/dashboard.h"
#include "metaserver/leader/reclaim/removal_meter.h"
#include "metaserver/reports/search/file_census.h"
#include "metaserver/storage.h"
#include "monitoring/diagnostics.h"
#include "monitoring/metered_dispatcher.h"

namespace cairn {

// Thread-safe. Stop the core's scheduler before it is destroyed.
class MetaserverServices {
 public:
  struct Parts {
    MetaserverStorage& storage;
    MetaserverGroup& group;
    ChannelPool& channels;
    const TlsContext* tls;
    FaultPlan* faults;
  };

  // Adds its handlers to the core's.
  MetaserverServices(MetaserverCore& core, const Parts& parts, const MetaserverConfig& config);

  OperationMetrics& call_metrics() { return *call_metrics_; }
  HttpRoutes Routes() { return dashboard_.Routes(); }

 private:
  template <typename Service>
  void Serve(Service& service) {
    service.Register(core_.handlers);
    core_.tasks.OnStop([&service] { service.Stop(); });
  }
  void ServePoolRemoval();
  void ConnectCore();
  AdminServiceParts AdminParts();
  std::shared_ptr<Channel> ChannelToOtherLeader();
  void AskLeaderForRevision(const std::function<void(const Result<uint64_t>&)>& done);

  MetaserverCore& core_;
  const Parts parts_;
  const std::unique_ptr<OperationMetrics> call_metrics_ = MakeRpcMetrics();
  const std::unique_ptr<ChunkInspector> inspector_ = MakeChunkInspector(parts_.channels);
  ChunkCheck check_{core_.state, core_.maps, core_.registry, *inspector_};
  CheckChunksService checks_{check_};
  FileCensus census_{core_.state, core_.tasks};
  DiskRemovalMeter removal_meter_{core_.state, core_.maps, core_.merge};
  ThreadPool pool_removals_{"pool-removal"};
  BooksAdmin accounting_{core_.state};
  BackupService backups_;
  OverviewService overviews_{AdminParts()};
  Dashboard dashboard_;
  Diagnostics diagnostics_;
};

}  // namespace cairn
