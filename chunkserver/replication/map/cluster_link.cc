#include "chunkserver/replication/map/cluster_link.h"

#include <algorithm>
#include <utility>

#include "common/await.h"
#include "common/cluster_version.h"
#include "common/hash.h"
#include "common/logging.h"
#include "common/printable.h"
#include "common/retry.h"

namespace cairn {
namespace {

constexpr Duration kLinkWait = std::chrono::seconds(1);
// Without an answer the lease runs out, and a network that is back should be noticed at once.
constexpr Duration kRetry = std::chrono::milliseconds(200);
// Two requests for a fresh map this close to each other are one.
constexpr Duration kHurryGap = std::chrono::milliseconds(5);

// A refusal takes the disk out of service, which an internal error of the metaserver must not do.
bool IsRefusalByCluster(ErrorCode code) {
  return !MayRetryPeerCall(code) && code != ErrorCode::kInternal;
}

}  // namespace

ClusterLink::ClusterLink(GroupTable& table, const Clock& clock, MetaserverCaller& metaserver)
    : table_(table), clock_(clock), metaserver_(metaserver) {}

ClusterLink::~ClusterLink() {
  Stop();
}

void ClusterLink::SetOptions(ClusterLinkOptions options) {
  options_ = std::move(options);
}

void ClusterLink::Start() {
  thread_ = Thread("cluster-link", [this] { Run(); });
}

void ClusterLink::Stop() {
  {
    absl::MutexLock lock(&mu_);
    stopping_ = true;
  }
  thread_.Join();
}

void ClusterLink::RefreshSoon() {
  absl::MutexLock lock(&mu_);
  hurry_ = true;
}

bool ClusterLink::Pause(Duration delay) {
  absl::MutexLock lock(&mu_);
  auto awake = [this] {
    mu_.AssertReaderHeld();
    return stopping_ || hurry_;
  };
  AwaitUntil(mu_, absl::Condition(&stopping_), Deadline::After(kHurryGap));
  AwaitUntil(mu_, absl::Condition(&awake), Deadline::After(delay));
  hurry_ = false;
  return !stopping_;
}

void ClusterLink::Run() {
  if (!Join()) return;
  Status last;
  while (Pause(last.ok() ? metaserver_.UntilNextHeartbeat() : kRetry)) {
    const Status status = Heartbeat(!last.ok() && !IsRefusalByCluster(last.code()));
    if (!status.ok() && last.ok()) LOG_WARN("heartbeat failed reason={}", status);
    if (status.ok() && !last.ok()) LOG_INFO("heartbeats resumed");
    last = status;
    if (status.ok() || !IsRefusalByCluster(status.code())) continue;
    // The metaserver does not know this start of the server: say hello again.
    if (!Join()) return;
  }
}

bool ClusterLink::Join() {
  Status last;
  do {
    v1::JoinResponse response;
    Status status = options_.send_join ? options_.send_join(options_.join, response)
                                       : metaserver_.Call("/cairn.v1.Cluster/Join", options_.join,
                                                          response, Deadline::After(kLinkWait));
    const ServerId server(response.server());
    if (status.ok()) {
      if (response.provisional() && options_.joins_restore) {
        options_.joins_restore(response.cluster_id());
      }
      status = options_.joined(response.cluster_id(), server);
    }
    if (status.ok()) {
      options_.join.set_cluster_id(response.cluster_id());
      options_.join.set_server(server.value);
      options_.join.set_first_of_process(false);
      table_.SetBootId(options_.join.boot_id());
      table_.SetSelf(server, Incarnation(options_.join.incarnation()));
      LOG_INFO("joined the cluster cluster={} server={} incarnation={}", response.cluster_id(),
               server, options_.join.incarnation());
      RefreshSoon();
      return true;
    }
    if (IsRefusalByCluster(status.code())) {
      options_.refused(status);
      return false;
    }
    if (last.ok()) {
      const bool maybe_new = status.code() == ErrorCode::kNotLeader && options_.join.server() == 0;
      LOG_WARN("cannot join the cluster yet reason={}{}", status,
               maybe_new ? "; a new cluster has no leader before 'cairn cluster init'" : "");
    }
    last = status;
  } while (Pause(kRetry));
  return false;
}

Status ClusterLink::Heartbeat(bool follows_failure) {
  std::optional<v1::HeartbeatRequest> request = options_.vitals();
  if (!request.has_value()) return OkStatus();
  request->set_server(options_.join.server());
  request->set_incarnation(options_.join.incarnation());
  request->set_map_version(table_.map_version());
  *request->mutable_own_groups() = table_.TakeOwnGroups();
  if (paging_) request->mutable_own_groups()->set_after(paging_->after);
  request->set_cluster_id(options_.join.cluster_id());
  request->mutable_time()->set_seconds(clock_.WallNow().seconds);
  request->set_follows_failure(follows_failure);
  OmitKnownUsage(*request);
  v1::HeartbeatResponse response;
  // The lease counts from before the request left: the metaserver counts from when it arrived.
  const BootTime sent = clock_.Now();
  RETURN_IF_ERROR(metaserver_.Heartbeat(*request, response, Deadline::After(kLinkWait)));
  usage_pacer_.NoteAnswer(response);
  if (!response.metaservers().empty()) metaserver_.Learn(response.metaservers());
  // These come before the map, whose changes start backfills.
  if (!response.provisional()) {
    table_.SetClusterVersion(ClusterVersionFrom(response.cluster_version()));
  }
  table_.SetAiling(std::vector<ServerId>(response.ailing().begin(), response.ailing().end()));
  // First who this server is and who is shut out, then that it may act: one that was removed while
  // its lease had run out must not serve another read in its old place (rule C1), nor anybody who
  // was shut out meanwhile (rule L1).
  const bool is_current = TakeMap(*response.mutable_changes());
  const bool has_all = !options_.heard || options_.heard(response);
  if (!is_current || !has_all) {
    RefreshSoon();
    return OkStatus();
  }
  table_.ExtendLease(sent + timing::kChunkLease);
  return OkStatus();
}

void ClusterLink::OmitKnownUsage(v1::HeartbeatRequest& request) {
  uint64_t led_groups = 0;
  for (const v1::GroupUsage& usage : request.usage()) led_groups += MixBits(usage.group());
  if (!usage_pacer_.Omits(led_groups, clock_.Now())) return;
  request.clear_usage();
  request.set_omits_usage(true);
}

// A removal may lie before the cursor by the time of the last page. The next answer brings it.
bool ClusterLink::TakeMap(v1::ClusterMap& page) {
  const std::optional<Paging> earlier = std::exchange(paging_, std::nullopt);
  if (earlier) page.set_version(std::min(page.version(), earlier->version));
  if (page.has_next()) paging_ = Paging{page.next().group(), page.version()};
  table_.Apply(page, /*whole=*/!page.has_next());
  return !earlier && !paging_;
}

void ClusterLink::ReportMember(PgId group, Epoch epoch, ServerId accused, v1::MemberFault fault,
                               const std::string& reason) {
  v1::ReportMemberRequest request;
  request.set_reporter(table_.self().value);
  request.set_group(group.value);
  request.set_epoch(epoch.value);
  request.set_accused(accused.value);
  request.set_fault(fault);
  request.set_reason(Printable(reason));
  v1::ReportMemberResponse response;
  const Status status = metaserver_.Call("/cairn.v1.Cluster/ReportMember", request, response,
                                         Deadline::After(kLinkWait));
  if (!status.ok()) LOG_WARN("cannot report a failing replica reason={}", status);
  RefreshSoon();
}

Status ClusterLink::MemberSynced(PgId group, Epoch epoch, ServerId member, Incarnation incarnation,
                                 uint64_t copied_bytes) {
  v1::MemberSyncedRequest request;
  request.set_reporter(table_.self().value);
  request.set_group(group.value);
  request.set_epoch(epoch.value);
  request.set_member(member.value);
  request.set_member_incarnation(incarnation.value);
  request.set_copied_bytes(copied_bytes);
  v1::MemberSyncedResponse response;
  RETURN_IF_ERROR(metaserver_.Call("/cairn.v1.Cluster/MemberSynced", request, response,
                                   Deadline::After(std::chrono::seconds(2))));
  // Only what changed in this group: the rest comes with the next heartbeat.
  table_.Apply(response.changes(), false);
  return OkStatus();
}

// Groups that become ready while a call is under way share the next one. Each call has a deadline,
// so the wait for its turn ends.
Status ClusterLink::ActivateGroup(PgId group, Epoch epoch, const std::vector<ServerId>& heard) {
  Activation own;
  own.group.set_group(group.value);
  own.group.set_epoch(epoch.value);
  for (const ServerId server : heard) own.group.add_heard(server.value);
  {
    absl::MutexLock lock(&activation_mu_);
    activations_.push_back(&own);
    const auto has_turn = [&] {
      activation_mu_.AssertReaderHeld();
      return own.answer.has_value() || !sends_activations_;
    };
    while (!AwaitUntil(activation_mu_, absl::Condition(&has_turn), Deadline::After(kLinkWait))) {
    }
    if (own.answer) return *own.answer;
    sends_activations_ = true;
  }
  SendActivations();
  return own.answer.value_or(Status(ErrorCode::kInternal, "an activation was not sent"));
}

void ClusterLink::SendActivations() {
  v1::ActivateGroupsRequest request;
  request.set_reporter(table_.self().value);
  std::vector<Activation*> batch;
  {
    absl::MutexLock lock(&activation_mu_);
    batch = std::exchange(activations_, {});
  }
  for (const Activation* each : batch) *request.add_groups() = each->group;
  v1::ActivateGroupsResponse response;
  const Status sent = metaserver_.Call("/cairn.v1.Cluster/ActivateGroups", request, response,
                                       Deadline::After(std::chrono::seconds(2)));
  const auto& activated = response.changes().groups();
  if (sent.ok() && !activated.empty()) table_.Apply(response.changes(), false);
  absl::MutexLock lock(&activation_mu_);
  for (Activation* each : batch) {
    const auto is_it = [&](const auto& row) { return row.id() == each->group.group(); };
    each->answer = sent;
    if (!sent.ok() || std::ranges::any_of(activated, is_it)) continue;
    each->answer =
        Status::Error(ErrorCode::kBusy, "epoch {} of placement group {} cannot be activated yet",
                      each->group.epoch(), each->group.group());
  }
  sends_activations_ = false;
}

Result<std::vector<v1::ChunkUse>> ClusterLink::LookUpChunks(std::span<const ChunkId> ids) {
  v1::LookUpChunksRequest request;
  for (const ChunkId id : ids) {
    v1::LookUpChunksRequest::Chunk& chunk = *request.add_chunks();
    chunk.set_inode(id.inode.value);
    chunk.set_index(id.index);
  }
  v1::LookUpChunksResponse response;
  RETURN_IF_ERROR(metaserver_.Call("/cairn.v1.Cluster/LookUpChunks", request, response,
                                   Deadline::After(std::chrono::seconds(2))));
  if (response.uses_size() != request.chunks_size()) {
    return Fail(ErrorCode::kInternal, "the metaserver answered for {} of {} chunks",
                response.uses_size(), request.chunks_size());
  }
  return std::vector<v1::ChunkUse>(response.uses().begin(), response.uses().end());
}

}  // namespace cairn
