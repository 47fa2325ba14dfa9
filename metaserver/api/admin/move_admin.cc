#include "metaserver/api/admin/move_admin.h"

#include <utility>

#include "common/cluster_version.h"
#include "metaserver/api/admin/layout_apply.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/leader/moves/move_backlog.h"
#include "metaserver/machine/rows/timers.h"
#include "metaserver/reports/overview/layout_status.h"
#include "metaserver/reports/search/server_health.h"
#include "metaserver/runtime/countdown.h"
#include "metaserver/runtime/outcome.h"

namespace cairn {
namespace {

std::set<InodeId> ListDamagedLayers(const ServersHealth& servers) {
  std::set<InodeId> layers;
  for (const auto& [server, health] : servers) {
    for (const v1::LostChunk& chunk : health.counters.damaged) layers.emplace(chunk.inode());
  }
  return layers;
}

}  // namespace

Result<v1::ApplyLayoutResponse> MoveAdmin::Apply(const v1::ApplyLayoutRequest& request) const {
  if (!parts_.state.Serves()) return Fail(NotLeaderError());
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps.Get());
  const std::unique_ptr<ReadView> view = parts_.state.View();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*view));
  if (map->cluster_version < kMovesClusterVersion) {
    return Fail(ErrorCode::kNotSupported,
                "this needs cluster version 4: run 'cairn upgrade finalize'");
  }
  // Until then, a row need not name its directory.
  if (!state.books().has_names()) {
    return Fail(ErrorCode::kBusy, "the upgrade is still indexing the files; try again later");
  }
  const std::set<InodeId> damaged = ListDamagedLayers(LookAtServers(*map, parts_.registry));
  ASSIGN_OR_RETURN(ApplyPage page, PlanLayoutApply(*view, *map, request, damaged));
  if (!request.is_dry_run()) RETURN_IF_ERROR(OrderMoves(page));
  return page.response;
}

Status MoveAdmin::OrderMoves(ApplyPage& page) const {
  if (page.steps.steps().empty() && page.repaired_files.empty()) return OkStatus();
  if (parts_.has_older_mounts()) return {ErrorCode::kBusy, mover_.FindHold()};
  v1::Command command;
  if (!page.steps.steps().empty()) {
    *command.mutable_layer() = std::move(page.steps);
    const Status status = StatusOfOutcome(parts_.state.ProposeAndWait(command));
    if (status.code() != ErrorCode::kStaleHandle) RETURN_IF_ERROR(status);
  }
  if (page.repaired_files.empty()) return OkStatus();
  *command.mutable_layer() = std::move(page.repairs);
  command.mutable_layer()->add_steps()->set_kind(v1::LayerCommand::RAISE_ERA);
  command.mutable_layer()->set_with_sync(true);
  return AwaitCallback<Status>(
      [&](const auto& done) { recall_and_propose_(page.repaired_files, command, done); });
}

Result<v1::LayoutStatus> MoveAdmin::Describe() const {
  if (!parts_.state.Serves()) return Fail(NotLeaderError());
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps.Get());
  v1::LayoutStatus status =
      DescribePools(LookAtShape(*map, parts_.registry, parts_.tasks.clock().WallNow()));
  RETURN_IF_ERROR(
      AddTimersToBacklog(*parts_.state.View(), MillisecondsAfter(parts_.state.Now()), status));
  MoveReport report = mover_.report();
  const std::string hold = mover_.FindHold();
  if (!hold.empty()) report.obstacles.insert(hold);
  if (map->settings.moves_paused()) report.obstacles.erase(hold);  // It has a field of its own.
  AddMoves(report, status);
  status.set_is_paused(map->settings.moves_paused());
  status.set_is_urgent(mover_.is_urgent());
  status.set_load_bytes_per_second(load_limit_.rate());
  return status;
}

}  // namespace cairn
