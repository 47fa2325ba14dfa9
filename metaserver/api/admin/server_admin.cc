#include "metaserver/api/admin/server_admin.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "cairn/v1/admin.pb.h"
#include "cairn/v1/methods.pb.h"
#include "common/logging.h"
#include "common/printable.h"
#include "common/units.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/leader/disks/release.h"
#include "metaserver/leader/disks/repair_state.h"
#include "metaserver/placement/layout_checks.h"
#include "metaserver/placement/pool_progress.h"
#include "metaserver/reports/health/timeline.h"
#include "metaserver/runtime/chunkserver_disks.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

constexpr size_t kMostRepairsListed = 10000;
constexpr uint64_t kLongestMaintenance = 30ull * 24 * 3600;  // seconds

using RemoveDone = std::function<void(Result<v1::RemoveServerResponse>)>;

Result<v1::Command> MakeSetClass(const AdminContext& parts, const v1::SetServerRequest& request) {
  RETURN_IF_ERROR(CheckDiskClass(request.disk_class()));
  if (!parts.state->Serves()) {
    return Fail(ErrorCode::kNotLeader, "only the leader has the status of the chunkservers");
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts.maps->Get());
  RETURN_IF_ERROR(CheckDiskClassChange(LookAtShape(*map, *parts.registry, parts.clock->WallNow()),
                                       ServerId(request.server()), request.disk_class(),
                                       request.less_safe()));
  v1::Command command;
  command.mutable_set_server()->set_server(request.server());
  command.mutable_set_server()->set_disk_class(request.disk_class());
  return command;
}

Result<v1::Command> MakeSetServer(const AdminContext& parts, const v1::SetServerRequest& request) {
  if (request.has_disk_class()) return MakeSetClass(parts, request);
  const bool maintenance = request.state() == v1::SERVER_MAINTENANCE;
  if (maintenance &&
      (request.maintenance_seconds() == 0 || request.maintenance_seconds() > kLongestMaintenance)) {
    return Fail(ErrorCode::kInvalidArgument,
                "the maintenance period must be 1 second to 30 days, not {}",
                DurationInWords(request.maintenance_seconds()));
  }
  v1::Command command;
  v1::SetServerCommand& set = *command.mutable_set_server();
  set.set_server(request.server());
  set.set_state(request.state());
  if (maintenance) {
    const WallTime now = parts.clock->WallNow();
    const auto seconds = static_cast<int64_t>(request.maintenance_seconds());
    set.mutable_maintenance_until()->set_seconds(now.seconds + seconds);
  }
  return command;
}

// The command that records who has done something to a server.
v1::Command MakeServerEvent(const AdminContext& parts, const char* code, uint32_t server,
                            const std::string& what, const PeerIdentity& peer) {
  const auto map = parts.maps->Get();
  const bool known = map.has_value() && (*map)->servers.contains(ServerId(server));
  const std::string who = peer.kind == PeerIdentity::Kind::kUnixSocket
                              ? fmt::format("local user {}", peer.uid)
                              : fmt::format("{} from {}", peer.name, peer.address);
  v1::Command command;
  AddEventTo(command, "info", code,
             known ? ChunkserverDisks(**map).NameOf(ServerId(server))
                   : fmt::format("chunkserver {}", server),
             fmt::format("{} by {}", what, Printable(who)));
  return command;
}

// Replies even if the event is lost with the leadership, because the change has happened.
void RecordAndReply(const AdminContext& parts, const v1::Command& event, const auto& call,
                    const auto& response) {
  parts.state->Propose(event, [call, response](const auto&) { call.Reply(response); });
}

// The code of the event, and what was done.
std::pair<const char*, std::string> DescribeChange(const v1::SetServerRequest& request) {
  if (request.has_disk_class()) return {"DISK_CLASS_SET", "given class " + request.disk_class()};
  if (request.state() == v1::SERVER_DRAINING) return {"SERVER_DRAINING", "drain requested"};
  if (request.state() != v1::SERVER_MAINTENANCE) return {"SERVER_IN_SERVICE", "put into service"};
  return {"SERVER_MAINTENANCE", fmt::format("put into maintenance for {}",
                                            DurationInWords(request.maintenance_seconds()))};
}

void ServeSetServer(const AdminContext& parts,
                    const Call<v1::SetServerRequest, v1::SetServerResponse>& call) {
  const v1::SetServerRequest& request = call.request();
  Result<v1::Command> command = MakeSetServer(parts, request);
  if (!command.has_value()) return call.Fail(command.error());
  if (!request.has_disk_class()) {
    LOG_INFO("server state changed server={} state={}", request.server(),
             v1::ServerState_Name(request.state()));
  }
  const auto [code, what] = DescribeChange(request);
  const v1::Command event = MakeServerEvent(parts, code, request.server(), what, call.peer());
  ProposeFor(call, *parts.state, *std::move(command), [parts, event, call](const auto&) {
    RecordAndReply(parts, event, call, v1::SetServerResponse());
  });
}

void ProposeRemoval(const AdminContext& parts, const v1::RemoveServerRequest& request,
                    RemoveDone done) {
  v1::Command command;
  // In another term it may have been given a lease (C1).
  command.set_only_in_term(parts.state->ServingTerm().value);
  command.mutable_remove_server()->set_server(request.server());
  command.mutable_remove_server()->set_give_up_groups(request.give_up_groups());
  parts.state->Propose(std::move(command),
                       [done = std::move(done)](const Result<v1::Outcome>& outcome) {
                         if (const Status status = StatusOfOutcome(outcome); !status.ok())
                           return done(Fail(status));
                         v1::RemoveServerResponse response;
                         response.set_lost_groups(outcome->lost_groups());
                         response.set_doubted_groups(outcome->doubted_groups());
                         done(response);
                       });
}

// The groups that have other copies let go of it; for those that may have none it takes a word.
void ReleaseAndRemove(const AdminContext& parts, const MapSnapshot& map,
                      v1::RemoveServerRequest request, RemoveDone done) {
  const ServerId server(request.server());
  Release release = PlanRelease(map, *parts.registry, server);
  // Parts that can be decoded are no loss. With too few hosts, they would never leave by
  // themselves.
  if (request.give_up_groups() == 0 && release.needed.groups == release.needed.decodable_groups) {
    request.set_give_up_groups(release.needed.groups);
  }
  if (release.needed.groups != request.give_up_groups()) {
    return done(Fail(ErrorCode::kNotEmpty, "{}", release.needed.Text(server)));
  }
  if (!release.command.has_update_groups()) return ProposeRemoval(parts, request, std::move(done));
  parts.state->Propose(std::move(release.command), [parts, request, done](const auto& outcome) {
    const Status released = StatusOfOutcome(outcome);
    released.ok() ? ProposeRemoval(parts, request, done) : done(Fail(released));
  });
}

// A server that is up is drained first; only of one that is gone for good anything is given up.
// Whether anything is left is decided by the command itself.
void TryRemoveServer(const AdminContext& parts, const v1::RemoveServerRequest& request,
                     RemoveDone done) {
  const auto map = parts.maps->Get();
  if (!map.has_value()) return done(Fail(map.error()));
  const v1::ServerRecord* record = (*map)->FindServer(ServerId(request.server()));
  if (record == nullptr) {
    return done(Fail(ErrorCode::kNotFound, "there is no server {}", request.server()));
  }
  // From here on it is given no lease.
  if (parts.registry->CondemnForRemoval(*record)) {
    const ServerId server(request.server());
    return ReleaseAndRemove(parts, **map, request, [parts, server, done](auto removed) {
      parts.registry->Pardon(server);
      done(std::move(removed));
    });
  }
  if (parts.registry->View(*record).presence != ServerView::Presence::kAlive) {
    return done(Fail(ErrorCode::kBusy, "server {} may still have a lease: try again in 10 seconds",
                     request.server()));
  }
  if (request.give_up_groups() == 0) return ProposeRemoval(parts, request, std::move(done));
  done(Fail(ErrorCode::kNotEmpty, "server {} is up: drain it instead of using --give-up",
            request.server()));
}

void ServeRemoveServer(const AdminContext& parts,
                       const Call<v1::RemoveServerRequest, v1::RemoveServerResponse>& call) {
  const v1::Command event =
      MakeServerEvent(parts, "SERVER_REMOVED", call.request().server(), "removed", call.peer());
  TryRemoveServer(parts, call.request(), [parts, call, event](const auto& removed) {
    removed ? RecordAndReply(parts, event, call, *removed) : call.Fail(removed.error());
  });
}

void ServeSetSettings(const AdminContext& parts,
                      const Call<v1::SetSettingsRequest, v1::SetSettingsResponse>& call) {
  const v1::SetSettingsRequest& request = call.request();
  if (request.settings().grace_seconds() > kLongestMaintenance) {
    return call.Fail(Status::Error(ErrorCode::kInvalidArgument,
                                   "the grace period must be at most 30 days, not {}",
                                   DurationInWords(request.settings().grace_seconds())));
  }
  v1::Command command;
  *command.mutable_set_settings()->mutable_settings() = request.settings();
  ProposeFor(call, *parts.state, std::move(command), [call](const auto&) { call.Reply({}); });
}

Result<v1::StartScrubResponse> ScrubOrders(const AdminContext& parts, uint32_t server) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts.maps->Get());
  v1::StartScrubResponse response;
  for (const auto& [id, record] : map->servers) {
    const bool meant = server == 0 || server == id.value;
    if (meant) (*response.mutable_orders())[id.value] = record.scrub_order();
  }
  return response;
}

void ServeStartScrub(const AdminContext& parts,
                     const Call<v1::StartScrubRequest, v1::StartScrubResponse>& call) {
  v1::Command command;
  command.mutable_start_scrub()->set_server(call.request().server());
  ProposeFor(call, *parts.state, std::move(command), [parts, call](const auto&) {
    call.Finish(ScrubOrders(parts, call.request().server()));
  });
}

Result<v1::SkipGraceResponse> SkipGrace(const AdminContext& parts,
                                        const v1::SkipGraceRequest& request) {
  if (!parts.state->Serves()) {
    return Fail(ErrorCode::kNotLeader, "only the leader has the status of the chunkservers");
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts.maps->Get());
  if (request.server() != 0 && map->FindServer(ServerId(request.server())) == nullptr) {
    return Fail(ErrorCode::kNotFound, "there is no server {}", request.server());
  }
  for (const auto& [id, record] : map->servers) {
    const bool meant = request.server() == 0 || request.server() == id.value;
    const bool away = !parts.registry->View(record).reliable();
    if (meant && away) parts.registry->SkipGrace(id);
  }
  return v1::SkipGraceResponse();
}

Result<v1::GetRepairResponse> GetRepair(const AdminContext& parts,
                                        const v1::GetRepairRequest& request) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts.maps->Get());
  v1::GetRepairResponse response;
  *response.mutable_settings() = map->settings;
  ASSIGN_OR_RETURN(const auto record,
                   LoadRow<v1::RepairRecord>(*parts.state->View(), schema::RepairKey()));
  if (record) *response.mutable_repair() = *record;
  if (!parts.state->Serves()) return response;  // chunkservers speak to the leader alone
  const ClusterShape shape = LookAtShape(*map, *parts.registry, parts.clock->WallNow());
  for (v1::GroupRepair& repair : ListRepairs(shape, PolicyOf(*map), kMostRepairsListed)) {
    *response.add_groups() = std::move(repair);
  }
  if (request.with_pools()) {
    for (v1::PoolProgress& pool : MeasurePools(shape, PolicyOf(*map)))
      *response.add_pools() = std::move(pool);
  }
  const v1::Rebalance rebalance = parts.registry->rebalance();
  if (!rebalance.disks().empty()) *response.mutable_rebalance() = rebalance;
  return response;
}

Result<v1::ListEventsResponse> ListEvents(const AdminContext& parts,
                                          const v1::ListEventsRequest& request) {
  v1::ListEventsResponse response;
  const int limit =
      request.limit() == 0 ? INT32_MAX : static_cast<int>(std::min(request.limit(), 1000000u));
  const auto visit = [&](std::string_view, v1::EventRecord event) {
    *response.add_events() = std::move(event);
    return response.events_size() < limit;
  };
  RETURN_IF_ERROR(ScanRows<v1::EventRecord>(*parts.state->View(), schema::kEventPrefix,
                                            schema::EventKey(request.after() + 1), visit));
  return response;
}

}  // namespace

void RegisterServerAdmin(Dispatcher& dispatcher, const AdminContext& parts) {
  AddHandler(dispatcher, v1::ADMIN_SET_SERVER, parts, ServeSetServer);
  AddHandler(dispatcher, v1::ADMIN_REMOVE_SERVER, parts, ServeRemoveServer);
  AddHandler(dispatcher, v1::ADMIN_SET_SETTINGS, parts, ServeSetSettings);
  AddHandler(dispatcher, v1::ADMIN_START_SCRUB, parts, ServeStartScrub);
  AddHandler(dispatcher, v1::ADMIN_SKIP_GRACE, parts, SkipGrace);
  AddHandler(dispatcher, v1::ADMIN_GET_REPAIR, parts, GetRepair);
  AddHandler(dispatcher, v1::ADMIN_LIST_EVENTS, parts, ListEvents);
}

}  // namespace cairn
