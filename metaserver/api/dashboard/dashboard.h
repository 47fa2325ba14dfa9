// A metaserver's HTTP port: the page, the JSON that it reads, and the probes.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/synchronization/mutex.h"
#include "metaserver/api/dashboard/overview_service.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/runtime/task_scheduler.h"
#include "monitoring/probes.h"
#include "rpc/channel_pool.h"

namespace cairn {

// Returns where a browser finds the dashboard of a metaserver, as "http://HOST:PORT". `host` is how
// the cluster names the server. Returns nothing if only the server's own machine can reach it.
std::optional<std::string> DashboardOrigin(const std::string& http_listen, const std::string& host);

struct DashboardParts {
  ReplicatedState* state = nullptr;
  MetaserverGroup* group = nullptr;
  OverviewService* overviews = nullptr;
  ChannelPool* channels = nullptr;
  const OperationMetrics* calls = nullptr;
  int paths_shown = 0;  // Of each health item. Everybody who reaches the port may read them.
  const LeaseTable* leases = nullptr;
  TaskScheduler* tasks = nullptr;
};

// Thread-safe. Its parts must outlive it.
class Dashboard {
 public:
  explicit Dashboard(const DashboardParts& parts) : parts_(parts) {
    parts.tasks->EverySecond("dashboard", TaskScope::kAlways, [this] {
      Tick();
      return OkStatus();
    });
  }

  HttpRoutes Routes();
  Probes MakeProbes();
  // Keeps the history and the others' addresses up to date. It may block.
  void Tick();

 private:
  template <typename Response>
  Result<Response> Ask(const v1::MetaserverInfo& member, v1::Method method,
                       const google::protobuf::MessageLite& request, Duration patience) const;
  template <typename Response>
  Result<Response> AskLeader(v1::Method method, const google::protobuf::MessageLite& request) const;
  // Asks every metaserver about itself, and adds the health that follows from the answers.
  void AddMembers(v1::Overview& overview);
  Result<v1::Overview> FetchOverview();
  void FetchHistory();

  Result<std::string> OverviewJson();
  Result<std::string> HistoryJson(int64_t after);
  Result<std::string> EventsJson(int64_t after) const;
  HttpResponse JsonResponse(const HttpRequest& request, const Result<std::string>& json) const;
  HttpResponse AssetResponse(const std::string& name, std::string_view contents);
  Status CheckReady() const;
  std::set<std::string> Origins() const;

  const DashboardParts parts_;
  uint64_t ticks_ = 0;  // Confined to the caller of Tick().

  // One reader builds the overview while the others wait for it. Acquired before `origins_mu_`.
  absl::Mutex overview_mu_;
  std::string overview_json_ ABSL_GUARDED_BY(overview_mu_);
  Deadline overview_expires_ ABSL_GUARDED_BY(overview_mu_) = Deadline::After(Duration::zero());

  mutable absl::Mutex origins_mu_;
  // By metaserver. One that is down keeps its origin, because its pages may still be open.
  std::map<uint32_t, std::optional<std::string>> origins_ ABSL_GUARDED_BY(origins_mu_);
};

}  // namespace cairn
