#include "tests/simulation/metaserver/cluster/chunkserver.h"

#include "tests/simulation/metaserver/cluster/world.h"

namespace cairn::testing {
namespace {

// The pruner ignores less than 64 KiB, so one model block is reported as that much.
constexpr uint32_t kBlocksPerModelBlock = 16;

template <typename Layer>
v1::LayerRecord OneChunkOf(const Layer& layer, uint32_t index) {
  v1::LayerRecord record;
  record.set_generation(layer.generation());
  *record.mutable_cuts() = layer.cuts();
  AddRun(*record.mutable_runs(), index, uint64_t{index} + 1);
  return record;
}

}  // namespace

void ModelChunkserver::Run() {
  v1::JoinRequest join;
  join.set_disk_uuid("disk");
  join.set_host("storage");
  join.mutable_frames()->set_host("storage");
  join.mutable_frames()->set_port(7410);
  join.set_boot_id("boot");
  join.set_incarnation(1);
  join.set_max_cluster_version(kMaxClusterVersion);
  const auto joined = world_.Call<v1::JoinResponse>(v1::CLUSTER_JOIN, join);
  if (!joined) return world_.Expect(false, joined.error().message());
  heartbeat_.set_server(joined->server());
  heartbeat_.set_incarnation(1);
  heartbeat_.set_max_cluster_version(kMaxClusterVersion);
  heartbeat_.set_total_bytes(uint64_t{1} << 40);
  heartbeat_.set_available_bytes(uint64_t{1} << 39);
  while (world_.IsRunning()) {
    is_prompted_ = false;
    if (world_.Now() >= offline_until) SendHeartbeat();
    world_.fibers().Wait([this] { return is_prompted_; },
                         (world_.Now() + timing::kChunkHeartbeat).since_boot);
  }
}

void ModelChunkserver::SendHeartbeat() {
  const BootTime sent = world_.Now();
  const auto reply = ParseReply<v1::HeartbeatResponse>(world_.Exchange(
      v1::CLUSTER_HEARTBEAT, heartbeat_.SerializeAsString(), Delivery::kUnreliable));
  if (!reply) return;
  lease_ends_ = sent + timing::kChunkLease;
  is_prompted_ = reply->era() > disks.era || reply->sync_era() > heartbeat_.synced_era();
  disks.era = std::max(disks.era, reply->era());
  disks.move_era = std::max(disks.move_era, reply->move_era());
  heartbeat_.set_passed_era(disks.era);
  heartbeat_.set_synced_era(std::max(heartbeat_.synced_era(), reply->sync_era()));
  for (const v1::Fence& fence : reply->fences()) fenced_.insert(fence.session());
  heartbeat_.set_fences_known(reply->last_fence());
  heartbeat_.set_fences_finished(reply->last_fence());
  for (const v1::TokenKey& key : reply->token_keys()) heartbeat_.set_token_key_known(key.id());

  v1::ActivateGroupsRequest activate;
  activate.set_reporter(heartbeat_.server());
  for (const v1::PlacementGroup& group : reply->changes().groups()) {
    if (group.activated_epoch() == group.epoch()) continue;
    v1::ActivateGroupsRequest::Group& wanted = *activate.add_groups();
    wanted.set_group(group.id());
    wanted.set_epoch(group.epoch());
  }
  // The same groups come again until they are activated.
  if (activate.groups().empty()) return heartbeat_.set_map_version(reply->changes().version());
  (void)world_
      .Exchange(v1::CLUSTER_ACTIVATE_GROUPS, activate.SerializeAsString(), Delivery::kUnreliable)
      .has_value();
}

void ModelChunkserver::Prompt() {
  is_prompted_ = true;
  world_.WakeClients();
}

bool ModelChunkserver::HasLease() const {
  return world_.Now() < lease_ends_;
}

Status ModelChunkserver::CheckAvailable() {
  const bool fails =
      world_.Now() < offline_until || (world_.loses_messages && world_.random().Chance(150));
  return HasLease() && !fails ? OkStatus() : Status(ErrorCode::kUnavailable, "the disk is offline");
}

Status ModelChunkserver::Remove(const v1::RemoveChunksRequest& request) {
  RETURN_IF_ERROR(CheckAvailable());
  world_.Trace([&] { return "disk removes " + request.ShortDebugString(); });
  for (const v1::ChunkAddress& chunk : request.chunks()) {
    const InodeId layer(chunk.inode());
    const ChunkRuns runs = OneChunkOf(chunk, chunk.index()).runs();
    request.whole() ? disks.Remove(layer, runs)
                    : disks.Trim(layer, runs, chunk.generation(), chunk.cuts());
    world_.Count(request.whole() ? "removed chunks" : "trimmed chunks");
  }
  return OkStatus();
}

Result<v1::MapChunkResponse> ModelChunkserver::FetchAppend(const v1::MapChunkRequest& request) {
  RETURN_IF_ERROR(CheckAvailable());
  v1::MapChunkResponse response;
  *response.mutable_append() =
      disks.AppendOf({InodeId(request.chunk().inode()), request.chunk().index()});
  return response;
}

Result<v1::FoldChunksResponse> ModelChunkserver::Merge(const v1::FoldChunksRequest& request) {
  RETURN_IF_ERROR(CheckAvailable());
  const bool changes = !request.only_count();
  if (changes && request.era() < disks.era) return Fail(ErrorCode::kTokenRefused, "an old era");
  if (changes) world_.Trace([&] { return "disk merges " + request.ShortDebugString(); });
  v1::FoldChunksResponse response;
  if (request.has_move()) {
    const std::optional<size_t> blocks = disks.Move(request.move());
    if (blocks) response.set_moved_blocks(static_cast<uint32_t>(*blocks));
    world_.Expect(disks.violation.empty(), disks.violation);
    world_.Count("moved chunks");
  }
  for (const v1::FoldChunksRequest::Fold& merge : request.folds()) {
    v1::FoldChunksResponse::Count& count = *response.add_counts();
    if (request.prune())
      count.set_hidden_blocks(disks.Prune(merge, !changes) * kBlocksPerModelBlock);
    if (changes) world_.Count(request.prune() ? "pruned chunks" : "merged chunks");
    if (request.prune() || !changes) continue;
    const InodeId id(merge.chunk().inode());
    const uint32_t index = merge.chunk().index();
    const v1::LayerRecord lower = OneChunkOf(merge.chunk(), index);
    disks.Trim(id, lower.runs(), lower.generation(), lower.cuts());
    disks.Fold(id, lower, InodeId(merge.upper().id()), OneChunkOf(merge.upper(), index), index);
  }
  return response;
}

}  // namespace cairn::testing
