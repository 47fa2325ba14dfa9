#include "metaserver/api/dashboard/overview_service.h"

#include <memory>

#include "metaserver/api/admin/move_admin.h"
#include "metaserver/api/metadata/cluster_resources.h"
#include "metaserver/leader/snapshots/snapshot_listing.h"
#include "metaserver/machine/queues/queue_status.h"
#include "metaserver/placement/explain_wait.h"
#include "metaserver/reports/health/mirror_health.h"
#include "metaserver/reports/health/room_census.h"
#include "metaserver/reports/overview/redundancy.h"
#include "metaserver/reports/overview/tree_sums.h"
#include "metaserver/reports/search/file_search.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {

void OverviewService::Register(Dispatcher& dispatcher) {
  dispatcher.Handle<v1::GetOverviewRequest, v1::Overview>(
      v1::ADMIN_GET_OVERVIEW, [this](const auto& call) {
        worker_.Submit(call.deadline(), [this, call] { call.Finish(BuildOverview()); });
      });
  dispatcher.Handle<v1::GetActivityRequest, v1::GetActivityResponse>(
      v1::ADMIN_GET_ACTIVITY, [this](const auto& call) {
        walker_.Submit(call.deadline(), [this, call] { call.Finish(BuildActivity()); });
      });
  dispatcher.Handle<v1::SumTreeRequest, v1::SumTreeResponse>(
      v1::ADMIN_SUM_TREE, [this](const auto& call) {
        walker_.Submit(call.deadline(), [this, call] {
          call.Finish(SumTree(*parts_.state->View(), call.request()));
        });
      });
  dispatcher.Handle<v1::SearchFilesRequest, v1::SearchFilesResponse>(
      v1::ADMIN_SEARCH_FILES, [this](const auto& call) {
        walker_.Submit(call.deadline(), [this, call] { call.Finish(Search(call.request())); });
      });
  dispatcher.Handle<v1::ApplyLayoutRequest, v1::ApplyLayoutResponse>(
      v1::ADMIN_APPLY_LAYOUT, [this](const auto& call) {
        walker_.Submit(call.deadline(),
                       [this, call] { call.Finish(parts_.moves->Apply(call.request())); });
      });
  dispatcher.Handle<v1::GetLayoutStatusRequest, v1::LayoutStatus>(
      v1::ADMIN_GET_LAYOUT_STATUS, [this](const auto& call) {
        worker_.Submit(call.deadline(), [this, call] { call.Finish(parts_.moves->Describe()); });
      });
  dispatcher.Handle<v1::GetHistoryRequest, v1::GetHistoryResponse>(
      v1::ADMIN_GET_HISTORY,
      [this](const auto& call) { call.Reply(history_.After(call.request().after())); });
}

Result<v1::Overview> OverviewService::BuildOverview() const {
  v1::Overview overview;
  const Term term = parts_.state->ServingTerm();
  ASSIGN_OR_RETURN(*overview.mutable_status(), DescribeStatus(parts_));
  ASSIGN_OR_RETURN(const v1::GetHealthResponse health, DescribeHealth(parts_));
  *overview.mutable_health() = health.items();
  *overview.mutable_group() = parts_.group->List();
  if (term == Term() || term != parts_.state->ServingTerm() || !parts_.state->IsBorn()) {
    return overview;
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps->Get());
  const ServersHealth servers = LookAtServers(*map, *parts_.registry);
  const ClusterShape shape = LookAtShape(*map, *parts_.registry, parts_.clock->WallNow());
  AddRedundancy(*map, servers, shape, overview);
  for (const auto& [disk, seconds] : ListGraces(shape, PolicyOf(*map))) {
    v1::DiskGrace& grace = *overview.add_graces();
    grace.set_disk(disk.value);
    grace.set_seconds_left(seconds);
  }
  const auto space = ClusterResources(*parts_.state, *parts_.maps, *parts_.registry).CurrentSpace();
  if (space) overview.set_room_bytes(space->available_bytes);
  *overview.mutable_activity() =
      ListActivity(overview.status(), parts_.sessions->Activity(), servers);
  if (const auto room = parts_.room->Get()) {
    *overview.mutable_room() = *room;
    AddLargestSnapshots(*parts_.state->View(), *parts_.held_space, *overview.mutable_room());
  }
  AddQueues(*parts_.state->View(), parts_.state->Now(), overview);
  for (v1::MirrorStatus& mirror : SurveyMirrors(*parts_.state->View(), parts_.state->Now()))
    *overview.add_mirrors() = std::move(mirror);
  if (parts_.moves != nullptr && overview.status().pools_size() > 1) {
    if (auto layout = parts_.moves->Describe()) *overview.mutable_layout() = *std::move(layout);
  }
  overview.set_led(true);
  return overview;
}

Result<v1::GetActivityResponse> OverviewService::BuildActivity() const {
  ASSIGN_OR_RETURN(const v1::GetStatusResponse status, DescribeStatus(parts_));
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps->Get());
  const MountReports reports = parts_.sessions->Activity(/*with_inodes=*/true);
  v1::GetActivityResponse activity =
      ListActivity(status, reports, LookAtServers(*map, *parts_.registry));
  AddDirectoryActivity(*parts_.state->View(), reports, activity);
  return activity;
}

Result<v1::SearchFilesResponse> OverviewService::Search(
    const v1::SearchFilesRequest& request) const {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps->Get());
  ASSIGN_OR_RETURN(const DataRisks risks,
                   RisksToSearch(request, *map, LookAtServers(*map, *parts_.registry)));
  return SearchFiles(*parts_.state->View(), *map, risks, request);
}

void OverviewService::TakeSample() {
  v1::HistorySample sample;
  sample.set_time(parts_.clock->WallNow().seconds);
  *sample.mutable_rates() = TotalRates(parts_.sessions->Activity());
  const auto repair = LoadRow<v1::RepairRecord>(*parts_.state->View(), schema::RepairKey());
  if (repair && *repair) {
    sample.set_repair_bytes_per_second(static_cast<double>((*repair)->bytes_per_second()));
  }
  history_.Add(sample);
}

}  // namespace cairn
