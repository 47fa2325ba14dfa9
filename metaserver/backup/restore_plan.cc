#include "metaserver/backup/restore_plan.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <vector>

#include "metaserver/operations/sparse_chunks.h"
#include "metaserver/placement/group_row.h"

namespace cairn {
namespace {

bool WasWrittenInSnapshot(const v1::FileMap& file, uint32_t index) {
  const auto run = std::partition_point(
      file.runs().begin(), file.runs().end(),
      [&](const v1::ChunkRun& each) { return uint64_t{each.first()} + each.count() <= index; });
  return run != file.runs().end() && run->first() <= index;
}

uint32_t BlocksInSnapshot(const v1::InodeRecord& file, uint32_t index) {
  for (const v1::SparseChunk& sparse : file.file().sparse()) {
    if (sparse.index() == index) return sparse.blocks();
  }
  return BlocksInside(index, file.attributes().size(), file.file().layout().chunk_size());
}

bool WasCurrentInSnapshot(const v1::PlacementGroup& group, ServerId disk) {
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
  size_t current = 0;  // So many of the disks were active members when the snapshot was taken.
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

ChunkVerdict JudgeChunk(const v1::InodeRecord& file, const v1::PlacementGroup& group,
                        const ChunkCopies& copies) {
  using Kind = ChunkVerdict::Kind;
  const v1::StoredChunk* newest = &copies.begin()->second;
  if (!WasWrittenInSnapshot(file.file(), newest->index())) return {Kind::kStray, {}};
  for (const auto& [disk, copy] : copies) {
    if (copy.summary().generation() > file.file().generation()) return {Kind::kTruncated, {}};
    if (FreshnessOf(copy) > FreshnessOf(*newest)) newest = &copy;
  }
  std::map<uint32_t, EqualCopies> by_digest;
  for (const auto& [disk, copy] : copies) {
    if (FreshnessOf(copy) != FreshnessOf(*newest)) continue;
    EqualCopies& equal = by_digest[copy.summary().digest()];
    equal.disks.insert(disk);
    equal.current += WasCurrentInSnapshot(group, disk) ? 1 : 0;
  }
  const auto is_weaker = [](const auto& a, const auto& b) {
    return std::tuple(a.second.current, a.second.disks.size()) <
           std::tuple(b.second.current, b.second.disks.size());
  };
  const EqualCopies& best = std::max_element(by_digest.begin(), by_digest.end(), is_weaker)->second;
  if (newest->summary().version_epoch() >= group.epoch()) return {Kind::kChanged, best.disks};
  const bool complete = by_digest.size() == 1 && newest->summary().present_blocks() >=
                                                     BlocksInSnapshot(file, newest->index());
  const bool proven = best.current >= 2 || (best.current == 1 && complete);
  return {proven ? Kind::kIntact : Kind::kUnverified, best.disks};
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
