#include "metaserver/api/backup/restore_plan.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <vector>

#include "metaserver/machine/cluster/restore.h"
#include "metaserver/placement/group_row.h"
#include "namespace/operations/sparse_chunks.h"

namespace cairn {
namespace {

bool WasWrittenInBackup(const v1::FileMap& file, uint32_t index) {
  const auto run = std::partition_point(
      file.runs().begin(), file.runs().end(),
      [&](const v1::ChunkRun& each) { return uint64_t{each.first()} + each.count() <= index; });
  return run != file.runs().end() && run->first() <= index;
}

bool WasCurrentInBackup(const v1::PlacementGroup& group, ServerId disk) {
  return std::any_of(group.activated().begin(), group.activated().end(),
                     [&](const v1::Member& member) { return member.server() == disk.value; });
}

// An interrupted catch-up leaves a copy with the newest version and only some of its blocks.
auto FreshnessOf(const v1::StoredChunk& copy) {
  const v1::ChunkSummary& summary = copy.summary();
  return std::tuple(summary.version_epoch(), summary.version_counter(), summary.generation(),
                    summary.present_blocks());
}

struct EqualCopies {
  std::set<ServerId> disks;
  size_t current = 0;  // So many of the disks were active members when the backup was taken.
};

std::vector<ServerId> ChooseRestoredSources(const v1::PlacementGroup& saved,
                                            const GroupTally& tally, uint32_t copies,
                                            const std::map<ServerId, v1::ServerRecord>& disks) {
  std::vector<ServerId> sources;
  const auto consider = [&](ServerId disk) {
    const uint64_t kept = tally.kept.contains(disk) ? tally.kept.at(disk) : 0;
    const bool listed = std::find(sources.begin(), sources.end(), disk) != sources.end();
    if (disks.contains(disk) && kept == tally.chunks && !listed && sources.size() < copies) {
      sources.push_back(disk);
    }
  };
  // The old order comes first, because it spreads the primaries evenly.
  for (const v1::Member& member : saved.members()) consider(ServerId(member.server()));
  for (const auto& [disk, kept] : tally.kept) consider(disk);
  if (sources.empty()) sources.assign(tally.cover.begin(), tally.cover.end());
  if (sources.empty()) {
    const auto place = static_cast<std::ptrdiff_t>(saved.id() % disks.size());
    sources.push_back(std::next(disks.begin(), place)->first);
  }
  return sources;
}

}  // namespace

uint32_t BlocksInBackup(const v1::InodeRecord& file, uint32_t index) {
  for (const v1::SparseChunk& sparse : file.file().sparse()) {
    if (sparse.index() == index) return sparse.blocks();
  }
  return BlocksInside(index, file.attributes().size(), file.file().layout().chunk_size());
}

const v1::StoredChunk& NewestCopy(const ChunkCopies& copies) {
  const auto freshness = [](const auto& copy) { return FreshnessOf(copy.second); };
  return std::ranges::max_element(copies, {}, freshness)->second;
}

ChunkVerdict JudgeChunk(const v1::InodeRecord& file, const v1::PlacementGroup& group,
                        const ChunkCopies& copies) {
  using Kind = ChunkVerdict::Kind;
  const v1::StoredChunk* newest = &NewestCopy(copies);
  if (!WasWrittenInBackup(file.file(), newest->index())) return {Kind::kStray, {}};
  const v1::ChunkSummary& summary = newest->summary();
  const bool written = summary.version_epoch() >= group.epoch();
  const bool complete = summary.present_blocks() >= BlocksInBackup(file, newest->index());
  if (summary.generation() > file.file().generation()) {
    // Every write after a cut leaves the new stamp, also on chunks that the cut did not touch.
    const bool reachable = summary.generation() - file.file().generation() < kRestoreGenerationStep;
    if (!written || !complete || !reachable) return {Kind::kTruncated, {}};
  }
  std::map<uint32_t, EqualCopies> by_digest;
  for (const auto& [disk, copy] : copies) {
    if (FreshnessOf(copy) != FreshnessOf(*newest)) continue;
    EqualCopies& equal = by_digest[copy.summary().digest()];
    equal.disks.insert(disk);
    equal.current += WasCurrentInBackup(group, disk) ? 1 : 0;
  }
  const auto is_weaker = [](const auto& a, const auto& b) {
    return std::tuple(a.second.disks.size(), a.second.current) <
           std::tuple(b.second.disks.size(), b.second.current);
  };
  const EqualCopies& best = std::max_element(by_digest.begin(), by_digest.end(), is_weaker)->second;
  const bool undisputed = by_digest.size() == 1 || (!written && best.current >= 2);
  if (!complete || !undisputed) return {Kind::kUnverified, best.disks};
  if (written) return {Kind::kChanged, best.disks};
  return {best.current > 0 ? Kind::kIntact : Kind::kUnverified, best.disks};
}

ChunkVerdict::Kind KindInRebuild(const v1::InodeRecord& file, const v1::PlacementGroup& group,
                                 const ChunkCopies& copies, const ChunkVerdict& verdict) {
  using Kind = ChunkVerdict::Kind;
  if (verdict.kind != Kind::kChanged) return verdict.kind;
  const v1::ChunkSummary& kept = copies.at(*verdict.keepers.begin()).summary();
  if (kept.generation() > file.file().generation()) return Kind::kChanged;
  const auto was_current = [&](ServerId disk) { return WasCurrentInBackup(group, disk); };
  return std::ranges::any_of(verdict.keepers, was_current) ? Kind::kIntact : Kind::kUnverified;
}

bool HasGrown(const v1::InodeRecord& file, const ChunkCopies& copies, const ChunkVerdict& verdict) {
  return std::ranges::any_of(copies, [&](const auto& entry) {
    const auto& [disk, copy] = entry;
    if (copy.summary().generation() < file.file().generation()) return false;
    if (!WasWrittenInBackup(file.file(), copy.index())) return true;
    return verdict.keepers.contains(disk) &&
           copy.summary().present_blocks() > BlocksInBackup(file, copy.index());
  });
}

void GroupTally::Add(const std::set<ServerId>& keepers) {
  if (keepers.empty()) return;
  ++chunks;
  bool covered = false;
  for (const ServerId disk : keepers) {
    ++kept[disk];
    covered = covered || cover.contains(disk);
  }
  if (!covered) cover.insert(*keepers.begin());
}

v1::PlacementGroup PlanRestoredGroup(const v1::PlacementGroup& saved, const GroupTally& tally,
                                     uint32_t copies,
                                     const std::map<ServerId, v1::ServerRecord>& disks) {
  v1::PlacementGroup group;
  group.set_id(saved.id());
  group.set_pool(saved.pool());
  group.set_lost(saved.lost());
  group.set_is_retired(saved.is_retired());
  group.set_holds_parts(saved.holds_parts());
  group.set_activated_epoch(std::max(saved.epoch(), tally.last_epoch) + 1);
  group.set_epoch(group.activated_epoch() + 1);
  if (saved.lost()) return group;
  for (const ServerId disk : ChooseRestoredSources(saved, tally, copies, disks)) {
    v1::Member& member = *group.add_members();
    member.set_server(disk.value);
    member.set_state(v1::MEMBER_ACTIVE);
    member.set_incarnation(disks.at(disk).incarnation());
    member.set_boot_id(disks.at(disk).boot_id());
  }
  *group.mutable_activated() = group.members();
  // Disks that have a part of the group catch up faster than others would.
  for (const auto& [disk, kept] : tally.kept) {
    if (static_cast<uint32_t>(group.members_size()) >= copies) break;
    if (FindMember(group, disk) != nullptr) continue;
    v1::Member& member = *group.add_members();
    member.set_server(disk.value);
    member.set_state(v1::MEMBER_SYNCING);
  }
  return group;
}

}  // namespace cairn
