#include "tests/chunkserver/replication/move_rules.h"

#include <isa-l/erasure_code.h>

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
                    MoveCluster::PartId(kRuleLayer, part), 2);
  }
  return ReadsStripe(cluster, layer);
}

bool StoresParityOfFormat(MoveCluster& cluster) {
  cluster.PutCoded(kRuleLayer, OneStripe());
  const auto parity = cluster.store(cluster.ServerOfPart(kFirstParity))
                          .FetchBlocks(MoveCluster::PartId(kRuleLayer, kFirstParity), 0, 1);
  // The first row of the Cauchy matrix, applied to the first byte of each cell.
  const std::string stripe = OneStripe();
  unsigned char expected = 0;
  for (uint32_t part = 0; part < kFirstParity; ++part) {
    expected ^= gf_mul(gf_inv(static_cast<unsigned char>(kFirstParity ^ part)),
                       static_cast<unsigned char>(stripe[size_t{part} * kCellBytes]));
  }
  return ValueOf(parity).data.bytes().front() == std::byte{expected};
}

bool RestoresPartFromFourOthers(MoveCluster& cluster) {
  cluster.PutCoded(kRuleLayer, OneStripe());
  v1::ChunkUse use;
  use.set_listed(true);
  cluster.SetUse(use);
  cluster.DropPart(kRuleLayer, 0);
  cluster.SetReachable(cluster.ServerOfPart(1), false);
  PartRepair& repair = cluster.replication(cluster.ServerOfPart(0)).repair().part_repair();
  return repair.RestoreMissing(*cluster.row(cluster.GroupOf(MoveCluster::kCodedPool)))
             .value_or(0) == 1;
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
      {"E5OtherMatrix", ReplicationBug::kOtherMatrix, StoresParityOfFormat},
      {"E7RebuildNeedsSpare", ReplicationBug::kRebuildNeedsSpare, RestoresPartFromFourOthers},
      {"E8OnePartProvesAbsence", ReplicationBug::kOnePartProvesAbsence, FindsChunkWithoutOnePart},
      {"E9OldTokenSeesHole", ReplicationBug::kOldTokenSeesHole, ShowsHoleOnlyToNewToken},
  });
  return kRules;
}

}  // namespace cairn
