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

using Done = std::function<void(Status)>;

class ServerAdmin {
 public:
  explicit ServerAdmin(ServerAdminParts parts) : parts_(parts) {}

  void SetServer(const v1::SetServerRequest& request, const PeerIdentity& peer, Done done);
  // The command that records who has done something to a server.
  v1::Command MakeEvent(const char* code, uint32_t server, const std::string& what,
                        const PeerIdentity& peer) const;
  // `then` runs even if the event is lost with the leadership: what it tells of has happened.
  void Record(v1::Command event, std::function<void()> then);
  using RemoveDone = std::function<void(Result<v1::RemoveServerResponse>)>;
  void RemoveServer(const v1::RemoveServerRequest& request, RemoveDone done);
  void SetSettings(const v1::SetSettingsRequest& request, Done done);
  using ScrubDone = std::function<void(Result<v1::StartScrubResponse>)>;
  void StartScrub(const v1::StartScrubRequest& request, ScrubDone done);
  Status SkipGrace(const v1::SkipGraceRequest& request);
  Result<v1::GetRepairResponse> GetRepair();
  Result<v1::ListEventsResponse> ListEvents(const v1::ListEventsRequest& request);

 private:
  Result<v1::Command> MakeSetServer(const v1::SetServerRequest& request) const;
  Result<v1::StartScrubResponse> ScrubOrders(uint32_t server) const;
  void ReleaseAndRemove(const MapSnapshot& map, const v1::RemoveServerRequest& request,
                        RemoveDone done);
  void ProposeRemoval(const v1::RemoveServerRequest& request, RemoveDone done);
  void Propose(v1::Command command, Done done);

  const ServerAdminParts parts_;
};

void ServerAdmin::Propose(v1::Command command, Done done) {
  parts_.state->Propose(std::move(command),
                        [done = std::move(done)](const Result<v1::Outcome>& outcome) {
                          done(StatusOfOutcome(outcome));
                        });
}

Result<v1::Command> ServerAdmin::MakeSetServer(const v1::SetServerRequest& request) const {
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
    const WallTime now = parts_.clock->WallNow();
    const auto seconds = static_cast<int64_t>(request.maintenance_seconds());
    set.mutable_maintenance_until()->set_seconds(now.seconds + seconds);
  }
  return command;
}

v1::Command ServerAdmin::MakeEvent(const char* code, uint32_t server, const std::string& what,
                                   const PeerIdentity& peer) const {
  const auto map = parts_.maps->Get();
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

void ServerAdmin::Record(v1::Command event, std::function<void()> then) {
  Propose(std::move(event), [then = std::move(then)](const Status&) { then(); });
}

// The code of the event, and what was done.
std::pair<const char*, std::string> DescribeChange(const v1::SetServerRequest& request) {
  if (request.state() == v1::SERVER_DRAINING) return {"SERVER_DRAINING", "drain requested"};
  if (request.state() != v1::SERVER_MAINTENANCE) return {"SERVER_IN_SERVICE", "put into service"};
  return {"SERVER_MAINTENANCE", fmt::format("put into maintenance for {}",
                                            DurationInWords(request.maintenance_seconds()))};
}

void ServerAdmin::SetServer(const v1::SetServerRequest& request, const PeerIdentity& peer,
                            Done done) {
  Result<v1::Command> command = MakeSetServer(request);
  if (!command.has_value()) return done(command.error());
  LOG_INFO("server state changed server={} state={}", request.server(),
           v1::ServerState_Name(request.state()));
  const auto [code, what] = DescribeChange(request);
  const v1::Command event = MakeEvent(code, request.server(), what, peer);
  Propose(*std::move(command), [this, event, done = std::move(done)](const Status& status) {
    status.ok() ? Record(event, [done] { done(OkStatus()); }) : done(status);
  });
}

void ServerAdmin::ProposeRemoval(const v1::RemoveServerRequest& request, RemoveDone done) {
  v1::Command command;
  // In another term it may have been given a lease (C1).
  command.set_only_in_term(parts_.state->ServingTerm().value);
  command.mutable_remove_server()->set_server(request.server());
  command.mutable_remove_server()->set_give_up_groups(request.give_up_groups());
  parts_.state->Propose(std::move(command),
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
void ServerAdmin::ReleaseAndRemove(const MapSnapshot& map, const v1::RemoveServerRequest& request,
                                   RemoveDone done) {
  const ServerId server(request.server());
  Release release = PlanRelease(map, *parts_.registry, server);
  if (release.needed.groups != request.give_up_groups()) {
    return done(Fail(ErrorCode::kNotEmpty, "{}", release.needed.Text(server)));
  }
  if (!release.command.has_update_groups()) return ProposeRemoval(request, std::move(done));
  Propose(std::move(release.command),
          [this, request, done = std::move(done)](const Status& released) {
            released.ok() ? ProposeRemoval(request, done) : done(Fail(released));
          });
}

// A server that is up is drained first; only of one that is gone for good anything is given up.
// Whether anything is left is decided by the command itself.
void ServerAdmin::RemoveServer(const v1::RemoveServerRequest& request, RemoveDone done) {
  const auto map = parts_.maps->Get();
  if (!map.has_value()) return done(Fail(map.error()));
  const v1::ServerRecord* record = (*map)->FindServer(ServerId(request.server()));
  if (record == nullptr) {
    return done(Fail(ErrorCode::kNotFound, "there is no server {}", request.server()));
  }
  // From here on it is given no lease.
  if (parts_.registry->CondemnForRemoval(*record)) {
    const ServerId server(request.server());
    return ReleaseAndRemove(**map, request, [this, server, done = std::move(done)](auto removed) {
      parts_.registry->Pardon(server);
      done(std::move(removed));
    });
  }
  if (parts_.registry->View(*record).presence != ServerView::Presence::kAlive) {
    return done(Fail(ErrorCode::kBusy, "server {} may still have a lease: try again in 10 seconds",
                     request.server()));
  }
  if (request.give_up_groups() == 0) return ProposeRemoval(request, std::move(done));
  done(Fail(ErrorCode::kNotEmpty, "server {} is up: drain it instead of using --give-up",
            request.server()));
}

void ServerAdmin::SetSettings(const v1::SetSettingsRequest& request, Done done) {
  if (request.settings().grace_seconds() > kLongestMaintenance) {
    return done(Status::Error(ErrorCode::kInvalidArgument,
                              "the grace period must be at most 30 days, not {}",
                              DurationInWords(request.settings().grace_seconds())));
  }
  v1::Command command;
  *command.mutable_set_settings()->mutable_settings() = request.settings();
  Propose(std::move(command), std::move(done));
}

Result<v1::StartScrubResponse> ServerAdmin::ScrubOrders(uint32_t server) const {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps->Get());
  v1::StartScrubResponse response;
  for (const auto& [id, record] : map->servers) {
    const bool meant = server == 0 || server == id.value;
    if (meant) (*response.mutable_orders())[id.value] = record.scrub_order();
  }
  return response;
}

void ServerAdmin::StartScrub(const v1::StartScrubRequest& request, ScrubDone done) {
  const uint32_t server = request.server();
  v1::Command command;
  command.mutable_start_scrub()->set_server(server);
  Propose(std::move(command), [this, server, done = std::move(done)](const Status& status) {
    if (!status.ok()) return done(Fail(status));
    done(ScrubOrders(server));
  });
}

Status ServerAdmin::SkipGrace(const v1::SkipGraceRequest& request) {
  if (!parts_.state->Serves()) {
    return Status(ErrorCode::kNotLeader, "only the leader has the status of the chunkservers");
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps->Get());
  if (request.server() != 0 && map->FindServer(ServerId(request.server())) == nullptr) {
    return Status::Error(ErrorCode::kNotFound, "there is no server {}", request.server());
  }
  for (const auto& [id, record] : map->servers) {
    const bool meant = request.server() == 0 || request.server() == id.value;
    const bool away = !parts_.registry->View(record).reliable();
    if (meant && away) parts_.registry->SkipGrace(id);
  }
  return OkStatus();
}

Result<v1::GetRepairResponse> ServerAdmin::GetRepair() {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps->Get());
  v1::GetRepairResponse response;
  *response.mutable_settings() = map->settings;
  ASSIGN_OR_RETURN(const auto record,
                   LoadRow<v1::RepairRecord>(*parts_.state->View(), schema::RepairKey()));
  if (record) *response.mutable_repair() = *record;
  if (!parts_.state->Serves()) return response;  // chunkservers speak to the leader alone
  const ClusterShape shape = LookAtShape(*map, *parts_.registry, parts_.clock->WallNow());
  for (v1::GroupRepair& repair : ListRepairs(shape, PolicyOf(*map), kMostRepairsListed)) {
    *response.add_groups() = std::move(repair);
  }
  const v1::Rebalance rebalance = parts_.registry->rebalance();
  if (!rebalance.disks().empty()) *response.mutable_rebalance() = rebalance;
  return response;
}

Result<v1::ListEventsResponse> ServerAdmin::ListEvents(const v1::ListEventsRequest& request) {
  v1::ListEventsResponse response;
  const int limit =
      request.limit() == 0 ? INT32_MAX : static_cast<int>(std::min(request.limit(), 1000000u));
  RETURN_IF_ERROR(ScanRows<v1::EventRecord>(*parts_.state->View(), schema::kEventPrefix,
                                            schema::EventKey(request.after() + 1),
                                            [&](std::string_view, v1::EventRecord event) {
                                              *response.add_events() = std::move(event);
                                              return response.events_size() < limit;
                                            }));
  return response;
}

template <typename Request, typename Response, typename Method>
void HandleChange(Dispatcher& dispatcher, v1::Method id, const std::shared_ptr<ServerAdmin>& admin,
                  Method method) {
  dispatcher.Handle<Request, Response>(id, [admin, method](Call<Request, Response> call) {
    ((*admin).*method)(call.request(), [call](const Status& status) {
      status.ok() ? call.Reply({}) : call.Fail(status);
    });
  });
}

}  // namespace

void RegisterServerAdmin(Dispatcher& dispatcher, ServerAdminParts parts) {
  const auto admin = std::make_shared<ServerAdmin>(parts);
  dispatcher.Handle<v1::SetServerRequest, v1::SetServerResponse>(
      v1::ADMIN_SET_SERVER, [admin](Call<v1::SetServerRequest, v1::SetServerResponse> call) {
        admin->SetServer(call.request(), call.peer(), [call](const Status& status) {
          status.ok() ? call.Reply({}) : call.Fail(status);
        });
      });
  dispatcher.Handle<v1::RemoveServerRequest, v1::RemoveServerResponse>(
      v1::ADMIN_REMOVE_SERVER,
      [admin](Call<v1::RemoveServerRequest, v1::RemoveServerResponse> call) {
        const v1::Command event =
            admin->MakeEvent("SERVER_REMOVED", call.request().server(), "removed", call.peer());
        admin->RemoveServer(call.request(), [admin, call, event](const auto& removed) {
          if (!removed.has_value()) return call.Fail(removed.error());
          admin->Record(event, [call, removed] { call.Reply(*removed); });
        });
      });
  HandleChange<v1::SetSettingsRequest, v1::SetSettingsResponse>(dispatcher, v1::ADMIN_SET_SETTINGS,
                                                                admin, &ServerAdmin::SetSettings);
  dispatcher.Handle<v1::StartScrubRequest, v1::StartScrubResponse>(
      v1::ADMIN_START_SCRUB, [admin](Call<v1::StartScrubRequest, v1::StartScrubResponse> call) {
        admin->StartScrub(call.request(), [call](Result<v1::StartScrubResponse> orders) {
          call.Finish(std::move(orders));
        });
      });
  dispatcher.Handle<v1::SkipGraceRequest, v1::SkipGraceResponse>(
      v1::ADMIN_SKIP_GRACE, [admin](Call<v1::SkipGraceRequest, v1::SkipGraceResponse> call) {
        const Status status = admin->SkipGrace(call.request());
        status.ok() ? call.Reply({}) : call.Fail(status);
      });
  dispatcher.Handle<v1::GetRepairRequest, v1::GetRepairResponse>(
      v1::ADMIN_GET_REPAIR, [admin](auto call) { call.Finish(admin->GetRepair()); });
  dispatcher.Handle<v1::ListEventsRequest, v1::ListEventsResponse>(
      v1::ADMIN_LIST_EVENTS,
      [admin](auto call) { call.Finish(admin->ListEvents(call.request())); });
}

}  // namespace cairn
