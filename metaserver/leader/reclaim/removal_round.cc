#include "metaserver/leader/reclaim/removal_round.h"

#include <chrono>
#include <map>
#include <memory>
#include <utility>

#include "metaserver/leader/disks/fence_watch.h"
#include "metaserver/placement/group_row.h"
#include "metaserver/runtime/countdown.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

constexpr Duration kRemovalFrameTime = std::chrono::seconds(5);

class RemovalRound {
 public:
  RemovalRound(const RemovalParts& parts, const MapSnapshot& map) : parts_(parts), map_(map) {}

  void Add(ReapItem& item) {
    groups_.emplace_back();
    statuses_.push_back(Address(item, groups_.back()));
    if (statuses_.back().ok()) AddToFrames(item, statuses_.size() - 1);
  }

  void Send() {
    const auto left = std::make_shared<Countdown>(frames_.size());
    const Deadline deadline = Deadline::After(kRemovalFrameTime);
    for (auto& [key, frame] : frames_) {
      Status& status = frame.status;
      parts_.remover.Remove(*map_.FindServer(key.first), frame.request, deadline,
                            [left, &status](Status answer) {
                              status = std::move(answer);
                              left->Done();
                            });
    }
    left->Wait();
    for (const auto& [key, frame] : frames_) {
      if (frame.status.ok()) continue;
      for (const size_t item : frame.items) statuses_[item] = frame.status;
    }
  }

  std::vector<Status> Judge(const MapSnapshot& after) && {
    for (size_t i = 0; i < statuses_.size(); ++i) {
      if (statuses_[i].ok()) statuses_[i] = CheckUnchanged(groups_[i], after);
    }
    return std::move(statuses_);
  }

 private:
  struct Frame {
    v1::RemoveChunksRequest request;
    std::set<size_t> items;
    Status status;
  };

  Status Address(ReapItem& item, std::set<PgId>& groups) const {
    for (v1::ChunkAddress& chunk : item.chunks) {
      ASSIGN_OR_RETURN(const v1::PlacementGroup* group, AddressChunk(map_, item.layout, chunk));
      if (group == nullptr || groups.contains(PgId(group->id()))) continue;
      if (IsGroupQuiet(*group, map_, parts_.registry)) {
        groups.emplace(group->id());
      } else if (group->holds_parts()) {
        chunk.clear_group();
        item.has_skipped_parts = true;
      } else {
        return Status::Error(ErrorCode::kUnavailable, "placement group {} is degraded",
                             group->id());
      }
    }
    return OkStatus();
  }

  void AddToFrames(const ReapItem& item, size_t number) {
    for (const v1::ChunkAddress& chunk : item.chunks) {
      if (chunk.group() == 0) continue;  // Its group is lost or skipped.
      for (const v1::Member& member : map_.FindGroup(PgId(chunk.group()))->members()) {
        if (member.state() != v1::MEMBER_ACTIVE) continue;
        Frame& frame = frames_[{ServerId(member.server()), item.whole}];
        frame.request.set_whole(item.whole);
        *frame.request.add_chunks() = chunk;
        frame.items.insert(number);
      }
    }
  }

  Status CheckUnchanged(const std::set<PgId>& groups, const MapSnapshot& after) const {
    for (const PgId id : groups) {
      const v1::PlacementGroup* group = after.FindGroup(id);
      if (group == nullptr || group->epoch() != map_.FindGroup(id)->epoch() ||
          !IsGroupQuiet(*group, after, parts_.registry)) {
        return Status::Error(ErrorCode::kStaleEpoch, "the epoch of placement group {} has changed",
                             id);
      }
    }
    return OkStatus();
  }

  const RemovalParts& parts_;
  const MapSnapshot& map_;
  std::map<std::pair<ServerId, bool>, Frame> frames_;  // A server gets one of each kind.
  std::vector<std::set<PgId>> groups_;                 // These two have an entry for each item.
  std::vector<Status> statuses_;
};

}  // namespace

Result<const v1::PlacementGroup*> AddressChunk(const MapSnapshot& map, const v1::Layout& layout,
                                               v1::ChunkAddress& chunk) {
  const v1::Pool* pool = map.FindPool(PoolId(layout.pool()));
  const GroupRange groups = pool == nullptr ? GroupRange() : GroupsOf(*pool, layout.generation());
  if (groups.count == 0) {
    return Fail(ErrorCode::kUnavailable, "pool {} has no groups of generation {}", layout.pool(),
                layout.generation());
  }
  const CodeGeometry code = GeometryOf(pool->code());
  const auto located = LocateGroups(
      pool, layout, code.is_coded() ? code.ChunkOfStored(chunk.index()) : chunk.index());
  const PgId id =
      located ? located->Of(code.is_coded() ? code.PartOfStored(chunk.index()) : 0) : PgId();
  const v1::PlacementGroup* group = map.FindGroup(id);
  if (group == nullptr) return Fail(ErrorCode::kUnavailable, "placement group {} is degraded", id);
  if (group->lost() || (group->holds_parts() && group->members().empty())) return nullptr;
  chunk.set_group(id.value);
  chunk.set_epoch(group->epoch());
  return group;
}

// A member that is catching up hears of a removal from its primary: by being compared again, or,
// when it is about to become active, before the primary answers.
bool IsGroupQuiet(const v1::PlacementGroup& group, const MapSnapshot& map,
                  const ServerRegistry& registry) {
  if (group.holds_parts() && !IsActivated(group)) return false;  // It may be decoding the chunk.
  bool any_active = false;
  for (const v1::Member& member : group.members()) {
    const v1::ServerRecord* record = map.FindServer(ServerId(member.server()));
    if (record == nullptr) return false;
    if (member.state() != v1::MEMBER_ACTIVE) continue;
    const ServerView view = registry.View(*record);
    if (view.presence != ServerView::Presence::kAlive || !IsUnrestarted(member, view)) return false;
    any_active = true;
  }
  return any_active;
}

Result<std::vector<Status>> RemoveOnAllMembers(const RemovalParts& parts, const MapSnapshot& map,
                                               uint64_t passed_fences,
                                               std::vector<ReapItem>& items) {
  RemovalRound round(parts, map);
  for (ReapItem& item : items) round.Add(item);
  // After the groups were seen to be quiet: a server that was silent for long, and is heard again
  // before it was taken out of a group, may still have something under way of who was shut out.
  if (PassedFences(map, parts.registry) < passed_fences) return std::vector<Status>();
  round.Send();
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> after, parts.maps.Get());
  return std::move(round).Judge(*after);
}

}  // namespace cairn
