#include "chunkserver/replication/replication.h"

#include "common/logging.h"

namespace cairn {
namespace {

constexpr Duration kSealEvery = std::chrono::seconds(5);
constexpr Duration kExpireEvery = std::chrono::milliseconds(50);
constexpr Duration kIdleExpireEvery = std::chrono::milliseconds(500);

}  // namespace

Replication::Replication(ChunkStore& store, GroupTable& table, Peers& peers,
                         ClusterReports& reports, ChunkChanges& changes, int queue_depth)
    : disk_(store, table, changes, queue_depth),
      groups_(table),
      eras_(table),
      peer_health_(reports, peers, workers_.urgent, disk_.queue()),
      parts_{table, fences_, eras_, reports, groups_, disk_, peers, peer_health_, workers_} {}

void Replication::Start() {
  parts_.table.OnChange([this](const std::vector<PgId>& ids) { GroupsChanged(ids); });
  workers_.disk.RunAfter(kSealEvery, [this] { SealIdle(); });
  workers_.urgent.RunAfter(kExpireEvery, [this] { Tick(); });
}

// The workers come first, because they may hold chunks for which turns are waiting.
void Replication::Stop() {
  workers_.Stop();
  disk_.queue().Stop();
}

void Replication::GroupsChanged(const std::vector<PgId>& ids) {
  for (const PgId id : ids) {
    const Assignment assignment = groups_.FollowMap(id);
    if (PlacementGroup* group = groups_.Find(id)) {
      forwarder_.Resume(*group);
      if (assignment.role == OwnRole::kPrimary) scheduler_.GroupChanged(*group);
    }
    surplus_.GroupChanged(assignment);
  }
}

void Replication::SealIdle() {
  const Result<size_t> sealed = disk_.store().SealIdle();
  disk_.StopIfFailed(sealed);
  if (!sealed.has_value()) LOG_WARN("sealing idle chunks failed reason={}", sealed.error());
  // Replicas and repairs bring moved chunks here too.
  const Status saved = eras_.has_moves() ? disk_.SavePools() : OkStatus();
  if (!saved.ok()) LOG_WARN("cannot save the pools reason={}", saved);
  workers_.disk.RunAfter(kSealEvery, [this] { SealIdle(); });
}

void Replication::Tick() {
  marks_.FetchMissing();
  bool calls_wait = false;
  for (PlacementGroup* group : groups_.List()) calls_wait = group->ExpireWaiters() || calls_wait;
  workers_.urgent.RunAfter(calls_wait ? kExpireEvery : kIdleExpireEvery, [this] { Tick(); });
}

}  // namespace cairn
