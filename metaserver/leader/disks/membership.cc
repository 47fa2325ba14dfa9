#include "metaserver/leader/disks/membership.h"

#include <memory>
#include <utility>

#include "common/cluster_version.h"
#include "common/logging.h"
#include "common/printable.h"
#include "metaserver/leader/disks/join_check.h"
#include "metaserver/leader/group/metaserver_address.h"
#include "metaserver/placement/chunkserver_of.h"
#include "metaserver/placement/plan_members.h"
#include "metaserver/runtime/map_pages.h"
#include "metaserver/runtime/outcome.h"

namespace cairn {
namespace {

constexpr size_t kMaxIdBytes = 64;
constexpr size_t kMaxUnixPathBytes = 107;
constexpr size_t kMaxReasonBytes = 200;
constexpr size_t kMaxFailureBytes = 1000;

Status CheckEndpoint(const v1::Endpoint& endpoint) {
  const bool reachable =
      !endpoint.unix_path().empty() || (!endpoint.host().empty() && endpoint.port() != 0);
  if (!reachable || endpoint.port() > kMaxPort || endpoint.host().size() > kMaxHostBytes ||
      endpoint.unix_path().size() > kMaxUnixPathBytes || endpoint.boot_id().size() > kMaxIdBytes) {
    return Status::Error(ErrorCode::kInvalidArgument, "invalid server address '{}' port {}",
                         endpoint.host().substr(0, kMaxHostBytes), endpoint.port());
  }
  return OkStatus();
}

Status CheckJoinShape(const v1::JoinRequest& request) {
  if (request.disk_uuid().empty() || request.disk_uuid().size() > kMaxIdBytes ||
      request.boot_id().empty() || request.boot_id().size() > kMaxIdBytes ||
      request.host().size() > kMaxHostBytes || request.rack().size() > kMaxHostBytes ||
      request.incarnation() == 0) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "a join request must include the disk, boot id, host and incarnation");
  }
  return CheckEndpoint(request.frames());
}

Status CheckChunkserverVersion(uint32_t max_cluster_version, const MapSnapshot& map) {
  const uint32_t supported = ClusterVersionFrom(max_cluster_version);
  if (supported >= map.cluster_version) return OkStatus();
  return Status::Error(ErrorCode::kNotSupported,
                       "the cluster has version {}, and this chunkserver supports only version {}: "
                       "upgrade it",
                       map.cluster_version, supported);
}

const v1::ServerRecord* FindDisk(const MapSnapshot& map, const v1::JoinRequest& request) {
  const v1::ServerRecord* named = map.FindServer(ServerId(request.server()));
  if (named != nullptr && named->disk_uuid() == request.disk_uuid()) return named;
  for (const auto& [id, record] : map.servers) {
    if (record.disk_uuid() == request.disk_uuid()) return &record;
  }
  return nullptr;
}

ServerId IdOfRow(const v1::ServerRecord* record) {
  return ServerId(record == nullptr ? 0 : record->id());
}

bool StoresPlace(const v1::JoinRequest& request, const MapSnapshot& map) {
  return request.has_place() && map.cluster_version >= kFaultRecordsClusterVersion;
}

// A running process keeps its number, even if the disk that gave it has been removed since.
bool SaysTheSame(const v1::JoinRequest& request, const v1::ServerRecord& record,
                 const MapSnapshot& map) {
  const v1::ServerRecord* first = map.FindServer(ServerId(request.chunkserver()));
  if (first != nullptr && ChunkserverOf(*first) != ChunkserverOf(record)) return false;
  return request.incarnation() == record.incarnation() && request.boot_id() == record.boot_id() &&
         request.host() == record.host() && request.rack() == record.rack() &&
         request.frames().SerializeAsString() == record.frames().SerializeAsString();
}

v1::Command MakeJoinCommand(const v1::JoinRequest& request, const JoinPermit& permit,
                            const MapSnapshot& map) {
  v1::Command command;
  v1::JoinServerCommand& join = *command.mutable_join_server();
  join.set_disk_uuid(request.disk_uuid());
  *join.mutable_frames() = request.frames();
  join.set_host(request.host());
  join.set_boot_id(request.boot_id());
  join.set_incarnation(request.incarnation());
  join.set_rack(request.rack());
  join.set_chunkserver(request.chunkserver());
  join.set_stamp_token(permit.stamp_token);
  join.set_replaced_token(permit.replaced_token);
  join.set_damage(permit.damage);
  if (StoresPlace(request, map)) *join.mutable_place() = request.place();
  if (map.restoring) join.set_restored_id(request.server());
  return command;
}

// The group a primary or member speaks of, if it is still in that epoch.
Result<const v1::PlacementGroup*> FindGroupAt(const MapSnapshot& map, uint32_t id, uint64_t epoch) {
  const v1::PlacementGroup* group = map.FindGroup(PgId(id));
  if (group == nullptr) return Fail(ErrorCode::kNotFound, "there is no placement group {}", id);
  if (group->epoch() != epoch) {
    return Fail(ErrorCode::kStaleEpoch, "group {} is in epoch {}, not {}", id, group->epoch(),
                epoch);
  }
  return group;
}

}  // namespace

Membership::Membership(ReplicatedState& state, MapCache& maps, ServerRegistry& registry,
                       const Clock& clock, std::function<void()> wake_monitor, Reach reach,
                       AdmissionCache& admission)
    : state_(state),
      maps_(maps),
      registry_(registry),
      clock_(clock),
      wake_monitor_(std::move(wake_monitor)),
      reach_(std::move(reach)),
      admission_(admission),
      metadata_guard_(state, maps, registry, clock),
      disk_guard_(state, registry, metadata_guard_) {}

void Membership::BeginTerm() {
  metadata_guard_.BeginTerm();
  disk_guard_.BeginTerm();
}

// The row the disk has already; nullptr for a new disk.
Result<const v1::ServerRecord*> Membership::IdentifyDisk(const v1::JoinRequest& request,
                                                         const MapSnapshot& map) {
  RETURN_IF_ERROR(CheckJoinShape(request));
  RETURN_IF_ERROR(CheckChunkserverVersion(request.max_cluster_version(), map));
  const v1::ServerRecord* record = FindDisk(map, request);
  RETURN_IF_ERROR(disk_guard_.CheckIsNoStranger(request, IdOfRow(record), map));
  RETURN_IF_ERROR(CheckDiskBelongs(request, record, map));
  return record;
}

Result<JoinPermit> Membership::CheckJoin(const v1::JoinRequest& request, ServerId known,
                                         const MapSnapshot& map) {
  if (known == ServerId() && !map.restoring) RETURN_IF_ERROR(CheckRoomForDisk(map));
  const v1::ServerRecord* absent = known == ServerId() ? FindUnmountedDisk(request, map) : nullptr;
  if (absent != nullptr) {
    registry_.NoteRefusal(ServerId(absent->id()), {Refusal::Kind::kUnmounted, request.host(), ""});
    return Fail(
        ErrorCode::kWouldBlock,
        "disk {0} is expected at this directory but appears not to be mounted, so the directory is "
        "not used. Mount the disk. If it is permanently lost, 'cairn disk remove {0} --dry-run' "
        "shows the affected data; after removal, this directory joins as a new disk",
        absent->id());
  }
  ASSIGN_OR_RETURN(JoinPermit permit, disk_guard_.CheckJoin(request, known, map));
  if (permit.required_incarnation != 0) return permit;
  RETURN_IF_ERROR(registry_.CheckWelcome(known, Incarnation(request.incarnation())));
  return permit;
}

void Membership::NoteFailedDisk(const v1::JoinRequest& request, ServerId known) {
  if (known == ServerId()) return;
  const Refusal::Kind kind = request.paused() ? Refusal::Kind::kPaused : Refusal::Kind::kFailed;
  registry_.NoteRefusal(known,
                        {kind, request.host(), Printable(request.failure(), kMaxFailureBytes)});
  wake_monitor_();
}

void Membership::Join(const v1::JoinRequest& request,
                      std::function<void(Result<v1::JoinResponse>)> done) {
  const auto map = maps_.Get();
  if (!map.has_value()) return done(Fail(map.error()));
  const Result<const v1::ServerRecord*> record = IdentifyDisk(request, **map);
  if (!record.has_value()) return done(Fail(record.error()));
  const ServerId known = IdOfRow(*record);
  if (!request.failure().empty()) {
    NoteFailedDisk(request, known);
    return done(v1::JoinResponse());
  }
  const Result<JoinPermit> permit = CheckJoin(request, known, **map);
  if (!permit.has_value()) return done(Fail(permit.error()));
  if (permit->required_incarnation != 0) {
    v1::JoinResponse response;
    response.set_required_incarnation(permit->required_incarnation);
    return done(response);
  }
  const bool renewal = request.renewal();
  const bool damaged = !permit->damage.empty();
  if (*record != nullptr && SaysTheSame(request, **record, **map) && permit->stamp_token == 0 &&
      !damaged) {
    return done(FinishJoin(known, renewal, false));
  }
  state_.Propose(MakeJoinCommand(request, *permit, **map),
                 [this, renewal, damaged, done = std::move(done)](Result<v1::Outcome> outcome) {
                   const Status status = StatusOfOutcome(outcome);
                   if (!status.ok()) return done(Fail(status));
                   done(FinishJoin(ServerId(outcome->server()), renewal, damaged));
                 });
}

Result<v1::JoinResponse> Membership::FinishJoin(ServerId server, bool renewal,
                                                bool damage_recorded) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  const v1::ServerRecord* record = map->FindServer(server);
  if (record == nullptr)
    return Fail(ErrorCode::kInternal, "server {} is missing from the cluster map", server);
  v1::JoinResponse response;
  ASSIGN_OR_RETURN(*response.mutable_stamp(), disk_guard_.FinishJoin(server));
  response.set_damage_recorded(damage_recorded);
  response.set_cluster_id(map->cluster_id);
  response.set_server(server.value);
  response.set_provisional(map->restoring);
  if (renewal) return response;
  registry_.NoteJoin(*record);
  LOG_INFO("chunkserver joined server={} chunkserver={} host={} incarnation={}", server,
           ChunkserverOf(*record), record->host(), record->incarnation());
  wake_monitor_();
  return response;
}

Result<v1::HeartbeatResponse> Membership::Heartbeat(const v1::HeartbeatRequest& request) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  const v1::ServerRecord* record = map->FindServer(ServerId(request.server()));
  const bool foreign = !request.cluster_id().empty() && request.cluster_id() != map->cluster_id;
  if (record == nullptr || foreign) {
    return Fail(ErrorCode::kNotFound, "server {} has not joined", request.server());
  }
  RETURN_IF_ERROR(CheckChunkserverVersion(request.max_cluster_version(), *map));
  ASSIGN_OR_RETURN(const bool renew_stamp, disk_guard_.CheckHeartbeat(request, *map));
  // This comes first, so that a new leader never takes a slow disk for alive and sound.
  if (map->cluster_version >= kDataPathClusterVersion) registry_.NoteSpeeds(request, *record);
  RETURN_IF_ERROR(registry_.NoteHeartbeat(request, *record));
  // Read after it counts as heard: the lease must come with every removal that went before.
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> now, maps_.Get());
  v1::HeartbeatResponse response;
  *response.mutable_changes() = MapForDisk(*now, request);
  response.set_cluster_version(now->cluster_version);
  response.set_renew_stamp(renew_stamp);
  registry_.Tell(ServerId(request.server()), response);
  if (now->cluster_version < kLargeMapClusterVersion) response.clear_usage_pause_ms();
  for (const uint32_t peer : response.speed_test().peers()) {
    const v1::ServerRecord* row = now->FindServer(ServerId(peer));
    if (row != nullptr) *response.mutable_changes()->add_servers() = MapSnapshot::AddressOf(*row);
  }
  // Likewise: a fence passes when a server has been silent for long, so its next lease comes with
  // the fence (rule L1).
  ASSIGN_OR_RETURN(const std::shared_ptr<const Admission> admission, admission_.Get());
  admission->Tell(request, response);
  if (eras_ != nullptr) eras_->Hear(request, response);
  response.set_provisional(now->restore.phase() == v1::RestoreState::WAITING);
  const WallTime wall = clock_.WallNow();
  response.mutable_time()->set_seconds(wall.seconds);
  response.mutable_time()->set_nanoseconds(wall.nanoseconds);
  return response;
}

Status Membership::ReportMember(const v1::ReportMemberRequest& request) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  ASSIGN_OR_RETURN(const v1::PlacementGroup* group,
                   FindGroupAt(*map, request.group(), request.epoch()));
  const v1::Member* reporter = FindMember(*group, ServerId(request.reporter()));
  if (reporter == nullptr || reporter->state() != v1::MEMBER_ACTIVE) {
    return Status::Error(ErrorCode::kNotPrimary, "server {} is not active in group {}",
                         request.reporter(), request.group());
  }
  return JudgeReport(request, *group, *map);
}

Status Membership::JudgeReport(const v1::ReportMemberRequest& request,
                               const v1::PlacementGroup& group, const MapSnapshot& map) {
  const ServerId reporter(request.reporter());
  const ServerId accused(request.accused());
  const v1::Member* member = FindMember(group, accused);
  const v1::ServerRecord* record = map.FindServer(accused);
  if (member == nullptr || record == nullptr || accused == reporter) {
    return Status::Error(ErrorCode::kInvalidArgument, "server {} is not a peer in group {}",
                         accused, request.group());
  }
  const ServerView view = registry_.View(*record);
  const bool settled_otherwise = !IsUnrestarted(*member, view) ||
                                 view.presence != ServerView::Presence::kAlive ||
                                 registry_.IsShunned(accused) || registry_.IsShunned(reporter);
  if (settled_otherwise) {
    wake_monitor_();
    return OkStatus();
  }
  if (request.fault() == v1::FAULT_ANSWERED_ERROR) {
    Shun(accused, fmt::format("it could not finish a write: {}",
                              request.reason().substr(0, kMaxReasonBytes)));
    return OkStatus();
  }
  // Leases lapse during an overload, so sound disks refuse each other.
  if (registry_.IsOverloaded()) return OkStatus();
  const v1::ServerRecord* own = map.FindServer(reporter);
  const MemberReports::Reporter witness{reporter, own == nullptr ? reporter : ChunkserverOf(*own)};
  MemberReports::Verdict verdict;
  {
    absl::MutexLock lock(&mu_);
    verdict = reports_.Note(witness, accused, clock_.Now());
  }
  if (verdict == MemberReports::Verdict::kAccusedLeaves) {
    Shun(accused, "several members cannot reach it");
  } else if (verdict == MemberReports::Verdict::kReporterLeaves) {
    HearAccused(reporter, *record);
  }
  return OkStatus();
}

// Its heartbeats only show that it reaches this server. Whether others reach it is tried: one of
// the two leaves.
void Membership::HearAccused(ServerId reporter, const v1::ServerRecord& accused) {
  reach_(accused, [this, reporter, accused = ServerId(accused.id())](Status answer) {
    if (answer.ok()) {
      Shun(reporter,
           fmt::format("it cannot reach server {}, which is reachable from the leader", accused));
    } else {
      Shun(accused, fmt::format("unreachable from both server {} and the leader: {}", reporter,
                                answer.message()));
    }
  });
}

void Membership::Shun(ServerId server, const std::string& reason) {
  {
    absl::MutexLock lock(&mu_);
    reports_.Forget(server);
  }
  registry_.Shun(server, reason);
}

void Membership::MemberSynced(const v1::MemberSyncedRequest& request,
                              std::function<void(Result<v1::MemberSyncedResponse>)> done) {
  const auto map = maps_.Get();
  if (!map.has_value()) return done(Fail(map.error()));
  const PgId id(request.group());
  const v1::PlacementGroup* now = (*map)->FindGroup(id);
  const v1::Member* already =
      now == nullptr ? nullptr : FindMember(*now, ServerId(request.member()));
  if (already != nullptr && already->state() == v1::MEMBER_ACTIVE &&
      already->incarnation() == request.member_incarnation()) {
    return done(CurrentGroup(id));
  }
  const auto group = FindGroupAt(**map, request.group(), request.epoch());
  if (!group.has_value()) return done(Fail(group.error()));
  const v1::Member* primary = PrimaryOf(**group);
  if (primary == nullptr || primary->server() != request.reporter()) {
    return done(Fail(ErrorCode::kNotPrimary, "server {} is not the primary of group {}",
                     request.reporter(), id));
  }
  const v1::ServerRecord* record = (*map)->FindServer(ServerId(request.member()));
  if (already == nullptr || record == nullptr) {
    return done(Fail(ErrorCode::kInvalidArgument, "server {} is not a member of group {}",
                     request.member(), id));
  }
  const ServerView view = registry_.View(*record);
  if (already->state() != v1::MEMBER_SYNCING || view.presence == ServerView::Presence::kGone ||
      view.incarnation.value != request.member_incarnation() ||
      registry_.IsShunned(ServerId(request.member()))) {
    return done(Fail(ErrorCode::kStaleEpoch, "incarnation {} of server {} is not the running one",
                     request.member_incarnation(), request.member()));
  }
  registry_.copy_tally().Note(
      id, Epoch(request.epoch()),
      request.has_copied_bytes() ? CopiedBytes(request.copied_bytes()) : std::nullopt);
  v1::Command command;
  *command.mutable_update_groups()->add_groups() =
      PlanActivation(**group, ServerId(request.member()), view);
  state_.Propose(std::move(command),
                 [this, id, done = std::move(done)](Result<v1::Outcome> outcome) {
                   const Status status = StatusOfOutcome(outcome);
                   if (!status.ok()) return done(Fail(status));
                   if (outcome->conflicts_size() > 0) {
                     return done(Fail(ErrorCode::kStaleEpoch,
                                      "the epoch of placement group {} has changed", id));
                   }
                   done(CurrentGroup(id));
                 });
}

Result<v1::MemberSyncedResponse> Membership::CurrentGroup(PgId id) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  const v1::PlacementGroup* group = map->FindGroup(id);
  if (group == nullptr)
    return Fail(ErrorCode::kInternal, "placement group {} is missing from the cluster map", id);
  v1::MemberSyncedResponse response;
  *response.mutable_changes()->add_groups() = *group;
  return response;
}

}  // namespace cairn
