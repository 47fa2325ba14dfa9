#include "metaserver/api/admin/admin_service.h"

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "cairn/v1/methods.pb.h"
#include "common/logging.h"
#include "health/item.h"
#include "metaserver/api/admin/cluster_birth.h"
#include "metaserver/reports/health/disk_status.h"
#include "metaserver/reports/health/health.h"
#include "metaserver/reports/health/room_census.h"
#include "metaserver/reports/health/schedule_health.h"
#include "metaserver/reports/health/task_health.h"
#include "metaserver/reports/search/file_census.h"
#include "metaserver/reports/search/lock_listing.h"
#include "metaserver/reports/search/where.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "rpc/rights.h"
#include "rpc/tls_credentials.h"

namespace cairn {
namespace {

constexpr int kMaxSessionsListed = 10000;

uint64_t Milliseconds(Duration duration) {
  return static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
}

class AdminService {
 public:
  explicit AdminService(AdminServiceParts parts) : parts_(std::move(parts)) {}

  Result<v1::GetStatusResponse> GetStatus();
  Result<v1::GetHealthResponse> GetHealth();
  Result<v1::WhereResponse> Where(const v1::WhereRequest& request);
  Status SetFaults(const v1::SetFaultsRequest& request);
  void SetPool(const v1::SetPoolRequest& request, std::function<void(Status)> done);
  void Found(const v1::FoundClusterRequest& request, std::function<void(Status)> done) {
    FoundCluster({parts_.state, parts_.maps, parts_.directory,
                  [group = parts_.group] { return group->membership(); },
                  [group = parts_.group](uint32_t version, auto prepared) {
                    group->PrepareAll(version, std::move(prepared));
                  }},
                 request, std::move(done));
  }

 private:
  std::vector<v1::HealthItem> JudgeCertificates(const MapSnapshot& map) const;
  std::vector<v1::HealthItem> JudgeQuotas() const;
  Status AddRows(const ReadView& view, v1::GetStatusResponse& response);

  AdminServiceParts parts_;
};

Status AdminService::AddRows(const ReadView& view, v1::GetStatusResponse& response) {
  ASSIGN_OR_RETURN(const auto state, LoadRow<v1::StateRecord>(view, schema::StateKey()));
  if (!state) return OkStatus();
  response.set_inodes(state->inode_count());
  response.set_file_bytes(state->file_bytes());
  const v1::TrashSums& trash = state->books().trash().sums();
  if (trash.entries() > 0) *response.mutable_trash() = trash;
  if (state->books().snapshot_count() > 0) {
    response.mutable_snapshots()->set_count(state->books().snapshot_count());
    const auto held = parts_.held_space == nullptr ? std::nullopt : parts_.held_space->Total();
    if (held) response.mutable_snapshots()->set_disk_bytes(*held);
  }
  response.mutable_metaserver()->set_term(state->applied_term());
  response.mutable_metaserver()->set_applied_index(state->applied_index());
  ASSIGN_OR_RETURN(const auto repair, LoadRow<v1::RepairRecord>(view, schema::RepairKey()));
  if (repair) *response.mutable_repair() = *repair;
  ASSIGN_OR_RETURN(const auto locks, CountLocks(view));
  return ScanRows<v1::SessionRecord>(view, schema::kSessionPrefix,
                                     [&](std::string_view, const v1::SessionRecord& record) {
                                       v1::SessionStatus& session = *response.add_sessions();
                                       session.set_session(record.id());
                                       session.set_host(record.host());
                                       session.set_mount_point(record.mount_point());
                                       *session.mutable_opened() = record.opened();
                                       const SessionId id(record.id());
                                       if (parts_.open_files)
                                         session.set_open_files(parts_.open_files(id));
                                       if (parts_.silence)
                                         session.set_silent_ms(Milliseconds(parts_.silence(id)));
                                       if (parts_.leases) session.set_leases(parts_.leases(id));
                                       const auto held = locks.find(id);
                                       if (held != locks.end()) session.set_locks(held->second);
                                       return response.sessions_size() < kMaxSessionsListed;
                                     });
}

Result<v1::GetStatusResponse> AdminService::GetStatus() {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps->Get());
  v1::GetStatusResponse response;
  response.set_cluster_id(map->cluster_id);
  response.set_version(CAIRN_VERSION);
  response.set_map_version(map->version);
  response.set_cluster_version(map->cluster_version);
  const v1::ListMetaserversResponse group = parts_.group->List();
  v1::MetaserverStatus& metaserver = *response.mutable_metaserver();
  metaserver.set_server(group.server());
  metaserver.set_role(parts_.state->IsBorn() ? group.role() : "unborn");
  metaserver.set_leader(group.leader());
  metaserver.set_leader_silent_ms(group.leader_silent_ms());
  for (const auto& [id, pool] : map->pools) {
    if (!pool.is_removed()) *response.add_pools() = pool;
  }
  // Chunkservers speak to the leader alone: nobody else knows how they are.
  if (parts_.state->Serves()) {
    DescribeDisksAndGroups(*map, LookAtServers(*map, *parts_.registry), response);
    const v1::Rebalance rebalance = parts_.registry->rebalance();
    if (!rebalance.disks().empty()) *response.mutable_rebalance() = rebalance;
  }
  RETURN_IF_ERROR(AddRows(*parts_.state->View(), response));
  return response;
}

// Every metaserver judges its own certificate, and the leader also those that are reported to it.
std::vector<v1::HealthItem> AdminService::JudgeCertificates(const MapSnapshot& map) const {
  if (parts_.tls == nullptr) return {};
  std::vector<CertificateInUse> all;
  if (parts_.state->Serves()) {
    all = ReportedCertificates(map, LookAtServers(map, *parts_.registry), *parts_.state->View(),
                               parts_.mount_certificates());
  }
  const std::string self = fmt::format("metaserver {}", parts_.directory->identity().server);
  all.insert(all.begin(), CertificateInUse{self, parts_.tls->expiry()});
  return DiagnoseCertificates(all, parts_.clock->WallNow());
}

std::vector<v1::HealthItem> AdminService::JudgeQuotas() const {
  const Result<v1::StateRecord> state = LoadState(*parts_.state->View());
  if (parts_.room == nullptr || !state || state->books().quotas().count() == 0) return {};
  const std::shared_ptr<const v1::RoomUse> room = parts_.room->Get();
  return room == nullptr ? std::vector<v1::HealthItem>() : DiagnoseQuotas(*room);
}

Result<v1::GetHealthResponse> AdminService::GetHealth() {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps->Get());
  v1::GetHealthResponse response;
  for (v1::HealthItem& item : JudgeCertificates(*map)) *response.add_items() = std::move(item);
  if (parts_.tasks != nullptr) {
    auto items = DiagnoseTasks(parts_.tasks->Describe(), parts_.clock->Now());
    for (v1::HealthItem& item : items) *response.add_items() = std::move(item);
  }
  if (!parts_.state->Serves()) {  // chunkservers speak to the leader alone
    if (parts_.group->List().role() == "leader") {
      *response.add_items() = MakeHealthItem(HealthCode::kNewLeader, "metaservers",
                                             "the new leader is not serving requests yet");
    }
    return response;
  }
  const ClusterShape shape = LookAtShape(*map, *parts_.registry, parts_.clock->WallNow());
  const ServersHealth servers = LookAtServers(*map, *parts_.registry);
  for (v1::HealthItem& item : DiagnoseCluster(*map, servers, shape)) {
    *response.add_items() = std::move(item);
  }
  if (parts_.census != nullptr) parts_.census->Fill(map, servers, response);
  for (v1::HealthItem& item : DiagnoseLostWrites(*parts_.state->View(), parts_.clock->WallNow())) {
    *response.add_items() = std::move(item);
  }
  for (v1::HealthItem& item : JudgeQuotas()) *response.add_items() = std::move(item);
  if (parts_.schedule_troubles) {
    auto items = DiagnoseSchedules(*parts_.state->View(), parts_.schedule_troubles());
    for (v1::HealthItem& item : items) *response.add_items() = std::move(item);
  }
  if (std::string trouble = parts_.trash_trouble ? parts_.trash_trouble() : ""; !trouble.empty()) {
    *response.add_items() = MakeHealthItem(HealthCode::kTrashPurgedEarly, "trash", trouble);
  }
  if (!parts_.troubles) return response;
  for (v1::HealthItem& item : DiagnoseMounts(*parts_.state->View(), parts_.troubles())) {
    *response.add_items() = std::move(item);
  }
  return response;
}

Result<v1::WhereResponse> AdminService::Where(const v1::WhereRequest& request) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps->Get());
  return FindWhere(request, *parts_.state->View(), *map);
}

Status AdminService::SetFaults(const v1::SetFaultsRequest& request) {
  if (parts_.faults == nullptr) {
    return Status(ErrorCode::kUnimplemented, "this build does not support fault injection");
  }
  ASSIGN_OR_RETURN(std::vector<FaultRule> rules, ParseFaultRules(request.rules()));
  LOG_WARN("fault plan set rules={}", rules.size());
  parts_.faults->Set(std::move(rules));
  return OkStatus();
}

void AdminService::SetPool(const v1::SetPoolRequest& request, std::function<void(Status)> done) {
  const auto map = parts_.maps->Get();
  if (!map.has_value()) return done(map.error());
  const v1::Pool* pool = (*map)->FindPool(PoolId(request.pool()));
  if (pool == nullptr) {
    return done(Status::Error(ErrorCode::kNotFound, "there is no pool {}", request.pool()));
  }
  if (request.min_active() < 1 || request.min_active() > pool->copies()) {
    return done(Status::Error(ErrorCode::kInvalidArgument, "min_active must be 1 to {}, not {}",
                              pool->copies(), request.min_active()));
  }
  v1::Command command;
  command.mutable_set_pool()->set_pool(pool->id());
  command.mutable_set_pool()->set_min_active(request.min_active());
  parts_.state->Propose(std::move(command), [done = std::move(done)](Result<v1::Outcome> outcome) {
    done(StatusOfOutcome(outcome));
  });
}

// The answer to a call whose response is empty.
template <typename CallType, typename Response>
void Answer(const CallType& call, const Status& status) {
  status.ok() ? call.Reply(Response()) : call.Fail(status);
}

void RegisterReads(Dispatcher& dispatcher, const std::shared_ptr<AdminService>& service) {
  dispatcher.Handle<v1::GetStatusRequest, v1::GetStatusResponse>(
      v1::ADMIN_GET_STATUS, [service](auto call) { call.Finish(service->GetStatus()); });
  dispatcher.Handle<v1::GetHealthRequest, v1::GetHealthResponse>(
      v1::ADMIN_GET_HEALTH, [service](auto call) {
        Result<v1::GetHealthResponse> health = service->GetHealth();
        const bool may_see_paths = RoleMayCall(call.peer().role, v1::ADMIN_SEARCH_FILES);
        if (health && !may_see_paths) LimitPaths(*health->mutable_items(), 0);
        call.Finish(std::move(health));
      });
  dispatcher.Handle<v1::WhereRequest, v1::WhereResponse>(
      v1::ADMIN_WHERE, [service](auto call) { call.Finish(service->Where(call.request())); });
}

void RegisterChanges(Dispatcher& dispatcher, const std::shared_ptr<AdminService>& service) {
  dispatcher.Handle<v1::FoundClusterRequest, v1::FoundClusterResponse>(
      v1::ADMIN_FOUND_CLUSTER, [service](auto call) {
        service->Found(call.request(), [call](const Status& status) {
          Answer<decltype(call), v1::FoundClusterResponse>(call, status);
        });
      });
  dispatcher.Handle<v1::SetPoolRequest, v1::SetPoolResponse>(
      v1::ADMIN_SET_POOL, [service](auto call) {
        service->SetPool(call.request(), [call](const Status& status) {
          Answer<decltype(call), v1::SetPoolResponse>(call, status);
        });
      });
  dispatcher.Handle<v1::SetFaultsRequest, v1::SetFaultsResponse>(
      v1::ADMIN_SET_FAULTS, [service](auto call) {
        Answer<decltype(call), v1::SetFaultsResponse>(call, service->SetFaults(call.request()));
      });
}

// A group whose members refuse each other's certificates would never elect a leader.
Status CheckMayJoinGroup(const v1::AdoptMetaserverRequest& request, const TlsContext* tls) {
  if (tls == nullptr || request.founders_size() == 1) return OkStatus();
  const Status accepted = tls->credentials()->CheckMetaserver();
  if (accepted.ok()) return OkStatus();
  return Status::Error(accepted.code(), "metaserver {} cannot join the group: {}", request.server(),
                       accepted.message());
}

void RegisterGroup(Dispatcher& dispatcher, MetaserverGroup& group, const TlsContext* tls) {
  dispatcher.Handle<v1::AdoptMetaserverRequest, v1::AdoptMetaserverResponse>(
      v1::ADMIN_ADOPT_METASERVER, [&group, tls](auto call) {
        if (const Status may = CheckMayJoinGroup(call.request(), tls); !may.ok()) {
          return call.Fail(may);
        }
        Answer<decltype(call), v1::AdoptMetaserverResponse>(call, group.Adopt(call.request()));
      });
  dispatcher.Handle<v1::ListMetaserversRequest, v1::ListMetaserversResponse>(
      v1::ADMIN_LIST_METASERVERS, [&group](auto call) { call.Reply(group.List()); });
  dispatcher.Handle<v1::FindLeaderRequest, v1::FindLeaderResponse>(
      v1::METADATA_FIND_LEADER, [&group](auto call) { call.Reply(group.FindLeader()); });
  dispatcher.Handle<v1::AddMetaserverRequest, v1::AddMetaserverResponse>(
      v1::ADMIN_ADD_METASERVER, [&group](auto call) {
        group.Add(call.request(), [call](const auto& result) { call.Finish(result); });
      });
  dispatcher.Handle<v1::RemoveMetaserverRequest, v1::RemoveMetaserverResponse>(
      v1::ADMIN_REMOVE_METASERVER,
      [&group](auto call) { call.Finish(group.Remove(call.request())); });
  dispatcher.Handle<v1::TransferLeaderRequest, v1::TransferLeaderResponse>(
      v1::ADMIN_TRANSFER_LEADER, [&group](auto call) {
        Answer<decltype(call), v1::TransferLeaderResponse>(call,
                                                           group.TransferLeader(call.request()));
      });
  dispatcher.Handle<v1::GetStateHashRequest, v1::GetStateHashResponse>(
      v1::ADMIN_GET_STATE_HASH, [&group](auto call) {
        group.GetStateHash(call.request(), [call](const auto& result) { call.Finish(result); });
      });
}

}  // namespace

Result<v1::GetStatusResponse> DescribeStatus(const AdminServiceParts& parts) {
  return AdminService(parts).GetStatus();
}

Result<v1::GetHealthResponse> DescribeHealth(const AdminServiceParts& parts) {
  return AdminService(parts).GetHealth();
}

void RegisterAdminService(Dispatcher& dispatcher, AdminServiceParts parts) {
  RegisterGroup(dispatcher, *parts.group, parts.tls);
  const auto service = std::make_shared<AdminService>(std::move(parts));
  RegisterReads(dispatcher, service);
  RegisterChanges(dispatcher, service);
}

}  // namespace cairn
