#include "tests/chunkserver/replication/move_rules.h"

#include <array>

#include "tests/common/require.h"

namespace cairn {
namespace {

constexpr uint64_t kRuleLayer = 20;
constexpr uint64_t kRuleSource = 10;
constexpr uint32_t kFirstParity = MoveCluster::kCode.data_parts;

std::string OneStripe() {
  return MoveCluster::Noise(size_t{kFirstParity} * kCellBytes, 1);
}

bool RefusesWriteInOtherGroup(MoveCluster& cluster) {
  MoveCluster::Route route = cluster.ToTop(kRuleLayer, {});
  route.group = cluster.GroupOf(MoveCluster::kSecondPool);
  route.server = cluster.PrimaryOf(route.group);
  return cluster.Write(route, 0, Block('a')).code() == ErrorCode::kStaleGeneration &&
         ValueOf(cluster.store(route.server).ListStored({}, 1)).empty();
}

bool RefusesMoveOfOldEra(MoveCluster& cluster) {
  cluster.Put(kRuleSource, MoveCluster::kFirstPool, 0, Block('a'));
  cluster.TellEra(1);
  const auto moved =
      cluster.Run(cluster.MakeMove(kRuleLayer, MoveCluster::kCodedPool,
                                   {MoveCluster::Layer(kRuleSource, MoveCluster::kFirstPool)}));
  return ErrorOf(moved).code() == ErrorCode::kTokenRefused &&
         cluster.DigestOfPart(kRuleLayer, 0).empty();
}

bool KeepsMoveThroughPowerCut(MoveCluster& cluster) {
  cluster.PutCoded(kRuleLayer, OneStripe());
  for (uint32_t part = 0; part < MoveCluster::kCode.parts(); ++part) {
    const std::string before = cluster.DigestOfPart(kRuleLayer, part);
    cluster.CutPower(cluster.ServerOfPart(part));
    if (before.empty() || cluster.DigestOfPart(kRuleLayer, part) != before) return false;
  }
  return true;
}

bool ReadsStripe(MoveCluster& cluster, const v1::BaseLayer& layer) {
  return cluster.Read(cluster.ToFrozen({layer}), OneStripe().size()).value_or("") == OneStripe();
}

bool BypassesFalseParts(MoveCluster& cluster) {
  const v1::BaseLayer layer = cluster.PutCoded(kRuleLayer, OneStripe());
  for (const uint32_t part : {0U, kFirstParity}) {
    cluster.Falsify(cluster.ServerOfPart(part), cluster.GroupOf(MoveCluster::kCodedPool, part),
                    MoveCluster::PartId(kRuleLayer, part), 3);
  }
  return ReadsStripe(cluster, layer);
}

bool FindsChunkWithoutOnePart(MoveCluster& cluster) {
  const v1::BaseLayer layer = cluster.PutCoded(kRuleLayer, OneStripe());
  cluster.DropPart(kRuleLayer, kFirstParity);
  return ReadsStripe(cluster, layer);
}

bool ShowsHoleOnlyToNewToken(MoveCluster& cluster) {
  cluster.TellEra(2, 2);
  MoveCluster::Route route = cluster.ToPlainFile(kRuleSource, MoveCluster::kFirstPool);
  route.claims.set_issued_era(1);
  const bool is_refused =
      ErrorOf(cluster.Read(route, kBlockSize)).code() == ErrorCode::kTokenRefused &&
      ErrorOf(cluster.MapBlocks(route, 1)).code() == ErrorCode::kTokenRefused;
  route.claims.set_issued_era(2);
  return is_refused && ValueOf(cluster.Read(route, kBlockSize)).empty();
}

}  // namespace

std::span<const MoveRule> MoveRules() {
  static constexpr auto kRules = std::to_array<MoveRule>({
      {"E1WritesInAnyGroup", ReplicationBug::kWritesInAnyGroup, RefusesWriteInOtherGroup},
      {"E2OldMoveWrites", ReplicationBug::kOldMoveWrites, RefusesMoveOfOldEra},
      {"E3MoveNotSynced", ReplicationBug::kMoveNotSynced, KeepsMoveThroughPowerCut},
      {"E4DecodesUnchecked", ReplicationBug::kDecodesUnchecked, BypassesFalseParts},
      {"E8OnePartProvesAbsence", ReplicationBug::kOnePartProvesAbsence, FindsChunkWithoutOnePart},
      {"E9OldTokenSeesHole", ReplicationBug::kOldTokenSeesHole, ShowsHoleOnlyToNewToken},
  });
  return kRules;
}

}  // namespace cairn
