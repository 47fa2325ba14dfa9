#include "metaserver/api/admin/admin_service.h"

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "cairn/v1/methods.pb.h"
#include "common/logging.h"
#include "health/item.h"
#include "metaserver/api/admin/cluster_birth.h"
#include "metaserver/api/admin/handlers.h"
#include "metaserver/api/admin/move_admin.h"
#include "metaserver/api/admin/pool_admin.h"
#include "metaserver/leader/snapshots/mirror_status.h"
#include "metaserver/reports/health/disk_status.h"
#include "metaserver/reports/health/health.h"
#include "metaserver/reports/health/mirror_health.h"
#include "metaserver/reports/health/room_census.h"
#include "metaserver/reports/health/schedule_health.h"
#include "metaserver/reports/health/task_health.h"
#include "metaserver/reports/overview/layout_status.h"
#include "metaserver/reports/search/file_census.h"
#include "metaserver/reports/search/lock_listing.h"
#include "metaserver/reports/search/where.h"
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

Status AddRows(const AdminServiceParts& parts, const ReadView& view,
               v1::GetStatusResponse& response) {
  ASSIGN_OR_RETURN(const auto state, LoadRow<v1::StateRecord>(view, schema::StateKey()));
  if (!state) return OkStatus();
  response.set_inodes(state->inode_count());
  response.set_file_bytes(state->file_bytes());
  const v1::TrashSums& trash = state->books().trash().sums();
  if (trash.entries() > 0) *response.mutable_trash() = trash;
  if (state->books().snapshot_count() > 0) {
    response.mutable_snapshots()->set_count(state->books().snapshot_count());
    const auto held = parts.held_space == nullptr ? std::nullopt : parts.held_space->Total();
    if (held) response.mutable_snapshots()->set_disk_bytes(*held);
    RETURN_IF_ERROR(CountMirrorSnapshots(view, parts.state->Now(), *response.mutable_snapshots()));
  }
  response.mutable_metaserver()->set_term(state->applied_term());
  response.mutable_metaserver()->set_applied_index(state->applied_index());
  ASSIGN_OR_RETURN(const auto repair, LoadRow<v1::RepairRecord>(view, schema::RepairKey()));
  if (repair) *response.mutable_repair() = *repair;
  ASSIGN_OR_RETURN(const auto locks, CountLocks(view));
  std::map<SessionId, v1::ActivityReport> reports;
  if (parts.sessions != nullptr) reports = parts.sessions->Activity();
  const auto visit = [&](std::string_view, const v1::SessionRecord& record) {
    v1::SessionStatus& session = *response.add_sessions();
    session.set_session(record.id());
    session.set_host(record.host());
    session.set_mount_point(record.mount_point());
    *session.mutable_opened() = record.opened();
    const SessionId id(record.id());
    if (parts.open_files) session.set_open_files(parts.open_files(id));
    if (parts.silence) session.set_silent_ms(Milliseconds(parts.silence(id)));
    if (parts.leases) session.set_leases(parts.leases(id));
    session.set_version(reports[id].version());
    session.set_is_outdated(!session.version().empty() &&
                            strverscmp(session.version().c_str(), CAIRN_VERSION) < 0);
    const auto held = locks.find(id);
    if (held != locks.end()) session.set_locks(held->second);
    return response.sessions_size() < kMaxSessionsListed;
  };
  return ScanRows<v1::SessionRecord>(view, schema::kSessionPrefix, visit);
}

// Every metaserver judges its own certificate, and the leader also those that are reported to it.
std::vector<v1::HealthItem> JudgeCertificates(const AdminServiceParts& parts,
                                              const MapSnapshot& map) {
  if (parts.tls == nullptr) return {};
  std::vector<CertificateInUse> all;
  if (parts.state->Serves()) {
    all = ReportedCertificates(map, LookAtServers(map, *parts.registry), *parts.state->View(),
                               parts.sessions->Certificates());
  }
  const std::string self = fmt::format("metaserver {}", parts.directory->identity().server);
  all.insert(all.begin(), CertificateInUse{self, parts.tls->expiry()});
  return DiagnoseCertificates(all, parts.clock->WallNow());
}

std::vector<v1::HealthItem> JudgeQuotas(const AdminServiceParts& parts) {
  const Result<v1::StateRecord> state = LoadState(*parts.state->View());
  if (parts.room == nullptr || !state || state->books().quotas().count() == 0) return {};
  const std::shared_ptr<const v1::RoomUse> room = parts.room->Get();
  return room == nullptr ? std::vector<v1::HealthItem>() : DiagnoseQuotas(*room);
}

Result<v1::WhereResponse> Where(const AdminServiceParts& parts, const v1::WhereRequest& request) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts.maps->Get());
  return FindWhere(request, *parts.state->View(), *map);
}

Result<v1::SetFaultsResponse> SetFaults(const AdminServiceParts& parts,
                                        const v1::SetFaultsRequest& request) {
  if (parts.faults == nullptr) {
    return Fail(ErrorCode::kUnimplemented, "this build does not support fault injection");
  }
  ASSIGN_OR_RETURN(std::vector<FaultRule> rules, ParseFaultRules(request.rules()));
  LOG_WARN("fault plan set rules={}", rules.size());
  parts.faults->Set(std::move(rules));
  return v1::SetFaultsResponse();
}

void ServeHealth(const AdminServiceParts& parts,
                 const Call<v1::GetHealthRequest, v1::GetHealthResponse>& call) {
  Result<v1::GetHealthResponse> health = DescribeHealth(parts);
  const bool may_see_paths = RoleMayCall(call.peer().role, v1::ADMIN_SEARCH_FILES);
  if (health && !may_see_paths) LimitPaths(*health->mutable_items(), 0);
  call.Finish(health);
}

void ServeFoundCluster(const AdminServiceParts& parts,
                       const Call<v1::FoundClusterRequest, v1::FoundClusterResponse>& call) {
  FoundCluster({parts.state, parts.maps, parts.directory,
                std::bind_front(&MetaserverGroup::membership, parts.group),
                std::bind_front(&MetaserverGroup::PrepareAll, parts.group)},
               call.request(), [call](const Status& status) { ReplyWithStatus(call, status); });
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
        ReplyWithStatus(call, group.Adopt(call.request()));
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
      v1::ADMIN_TRANSFER_LEADER,
      [&group](auto call) { ReplyWithStatus(call, group.TransferLeader(call.request())); });
  dispatcher.Handle<v1::GetStateHashRequest, v1::GetStateHashResponse>(
      v1::ADMIN_GET_STATE_HASH, [&group](auto call) {
        group.GetStateHash(call.request(), [call](const auto& result) { call.Finish(result); });
      });
}

}  // namespace

Result<v1::GetStatusResponse> DescribeStatus(const AdminServiceParts& parts) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts.maps->Get());
  v1::GetStatusResponse response;
  response.set_cluster_id(map->cluster_id);
  response.set_version(CAIRN_VERSION);
  response.set_map_version(map->version);
  response.set_cluster_version(map->cluster_version);
  const v1::ListMetaserversResponse group = parts.group->List();
  v1::MetaserverStatus& metaserver = *response.mutable_metaserver();
  metaserver.set_server(group.server());
  metaserver.set_role(parts.state->IsBorn() ? group.role() : "unborn");
  metaserver.set_leader(group.leader());
  metaserver.set_leader_silent_ms(group.leader_silent_ms());
  for (const auto& [id, pool] : map->pools) {
    if (!pool.is_removed()) *response.add_pools() = pool;
  }
  // Chunkservers speak to the leader alone: nobody else knows how they are.
  if (parts.state->Serves()) {
    DescribeDisksAndGroups(*map, LookAtServers(*map, *parts.registry), response);
    const v1::Rebalance rebalance = parts.registry->rebalance();
    if (!rebalance.disks().empty()) *response.mutable_rebalance() = rebalance;
  }
  RETURN_IF_ERROR(AddRows(parts, *parts.state->View(), response));
  return response;
}

Result<v1::GetHealthResponse> DescribeHealth(const AdminServiceParts& parts) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts.maps->Get());
  v1::GetHealthResponse response;
  const auto add = [&response](std::vector<v1::HealthItem> items) {
    for (v1::HealthItem& item : items) *response.add_items() = std::move(item);
  };
  add(JudgeCertificates(parts, *map));
  if (parts.tasks != nullptr) add(DiagnoseTasks(parts.tasks->Describe(), parts.clock->Now()));
  if (!parts.state->Serves()) {  // chunkservers speak to the leader alone
    if (parts.group->List().role() == "leader") {
      *response.add_items() = MakeHealthItem(HealthCode::kNewLeader, "metaservers",
                                             "the new leader is not serving requests yet");
    }
    return response;
  }
  const ClusterShape shape = LookAtShape(*map, *parts.registry, parts.clock->WallNow());
  const ServersHealth servers = LookAtServers(*map, *parts.registry);
  add(DiagnoseCluster(*map, servers, shape));
  if (parts.census != nullptr) parts.census->Fill(map, servers, response);
  add(DiagnoseLostWrites(*parts.state->View(), parts.clock->WallNow()));
  if (parts.moves != nullptr) add(DiagnoseMoves(parts.moves->report()));
  add(JudgeQuotas(parts));
  add(DiagnoseMirrors(SurveyMirrors(*parts.state->View(), parts.state->Now())));
  if (parts.schedule_troubles)
    add(DiagnoseSchedules(*parts.state->View(), parts.schedule_troubles()));
  if (std::string trouble = parts.trash_trouble ? parts.trash_trouble() : ""; !trouble.empty()) {
    *response.add_items() = MakeHealthItem(HealthCode::kTrashPurgedEarly, "trash", trouble);
  }
  if (parts.sessions != nullptr)
    add(DiagnoseMounts(*parts.state->View(), parts.sessions->Troubles()));
  return response;
}

void RegisterAdminService(Dispatcher& dispatcher, AdminServiceParts parts) {
  RegisterGroup(dispatcher, *parts.group, parts.tls);
  dispatcher.Handle<v1::GetStatusRequest, v1::GetStatusResponse>(
      v1::ADMIN_GET_STATUS, [parts](const auto& call) { call.Finish(DescribeStatus(parts)); });
  AddHandler(dispatcher, v1::ADMIN_GET_HEALTH, parts, ServeHealth);
  AddHandler(dispatcher, v1::ADMIN_WHERE, parts, Where);
  AddHandler(dispatcher, v1::ADMIN_FOUND_CLUSTER, parts, ServeFoundCluster);
  RegisterPoolAdmin(dispatcher, {parts.state, parts.maps, parts.registry, parts.clock});
  AddHandler(dispatcher, v1::ADMIN_SET_FAULTS, parts, SetFaults);
}

}  // namespace cairn
