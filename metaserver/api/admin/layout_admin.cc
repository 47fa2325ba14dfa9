#include "metaserver/api/admin/layout_admin.h"

#include <algorithm>
#include <memory>

#include "cairn/v1/admin.pb.h"
#include "cairn/v1/methods.pb.h"
#include "common/logging.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/machine/apply/command_table.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/layout_checks.h"
#include "metaserver/placement/layout_pools.h"
#include "metaserver/placement/plan_groups.h"
#include "metaserver/reports/search/where.h"
#include "metaserver/runtime/map_pages.h"
#include "namespace/pools.h"

namespace cairn {
namespace {

using SetLayoutCall = Call<v1::SetLayoutRequest, v1::SetLayoutResponse>;

// A pool that is new gets its groups when its first file is written: it is better to say now that
// this cannot work.
Status CheckNewPool(uint32_t copies, const MapSnapshot& map, const ServerRegistry& registry) {
  uint32_t in_service = 0;
  for (const auto& [id, record] : map.servers) {
    const bool gone = registry.View(record).presence == ServerView::Presence::kGone;
    in_service += !gone && record.state() != v1::SERVER_DRAINING ? 1 : 0;
  }
  if (copies > in_service) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "{} copies need {} chunkservers, {} are in service", copies, copies,
                         in_service);
  }
  const bool has_groups = std::ranges::any_of(map.pools, [&](const auto& entry) {
    return entry.second.copies() == copies && !entry.second.has_code() &&
           entry.second.group_count() > 0;
  });
  if (copies == 0 || has_groups) return OkStatus();
  return CheckRoomForGroups(map, GroupCountFor(copies, in_service), copies);
}

// What the request leaves out stays as in the directory's present pools. This also chooses the
// code.
Status CheckPools(const AdminContext& parts, const v1::SetLayoutRequest& request,
                  const MapSnapshot& map, const ReadView& view, v1::SetLayoutCommand& set) {
  if (set.inherit()) return OkStatus();
  RETURN_IF_ERROR(CheckPoolClass(set.disk_class()));
  RETURN_IF_ERROR(CheckPoolClass(set.later().disk_class()));
  ASSIGN_OR_RETURN(const auto record, FindInodeRow(view, InodeId(set.inode())));
  const v1::Pool* writes = record ? map.FindPool(PoolOf(record->layout_policy())) : nullptr;
  if (writes == nullptr) return OkStatus();  // The command reports what is missing.
  const v1::LayoutPolicy& policy = record->layout_policy();
  LayoutPools now{*writes, std::nullopt};
  if (map.pools.contains(PoolId(policy.later_pool())))
    now.later = map.pools.at(PoolId(policy.later_pool()));
  const uint32_t chunk_size =
      set.chunk_size() != 0 ? set.chunk_size() : ChunkSizeOf(policy, *writes);
  const ClusterShape disks = LookAtDisks(map, *parts.registry);
  if (request.chooses_code()) {
    v1::ErasureCode& code = *set.mutable_later()->mutable_code() = ChooseCode(disks, "", 0);
    ASSIGN_OR_RETURN(const LayoutPools narrow, ChangeLayoutPools(now, set, chunk_size));
    code = ChooseCode(disks, narrow.later.value_or(narrow.writes).disk_class(), chunk_size);
  }
  ASSIGN_OR_RETURN(const LayoutPools wanted, ChangeLayoutPools(now, set, chunk_size));
  if (!IsSameKindOfPool(wanted.writes, now.writes) && wanted.writes.has_disk_class()) {
    RETURN_IF_ERROR(CheckClassOfLayout(disks, wanted.writes, request.less_safe()));
  }
  if (!wanted.later || (now.later && IsSameKindOfPool(*wanted.later, *now.later)))
    return OkStatus();
  return CheckLaterPool(disks, wanted.writes, *wanted.later, request.less_safe());
}

Result<v1::Command> MakeCommand(const AdminContext& parts, const v1::SetLayoutRequest& request) {
  if (!parts.state->Serves()) {
    return Fail(ErrorCode::kNotLeader, "only the leader has the status of the chunkservers");
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts.maps->Get());
  RETURN_IF_ERROR(CheckNewPool(request.copies(), *map, *parts.registry));
  const std::unique_ptr<ReadView> view = parts.state->View();
  ASSIGN_OR_RETURN(const InodeId inode,
                   FindInode(*view, InodeId(request.inode()), request.path()));
  v1::Command command;
  v1::SetLayoutCommand& set = *command.mutable_set_layout();
  set.set_inode(inode.value);
  set.set_copies(request.copies());
  set.set_chunk_size(request.chunk_size());
  set.set_inherit(request.inherit());
  if (request.has_disk_class()) set.set_disk_class(request.disk_class());
  if (request.has_later()) *set.mutable_later() = request.later();
  RETURN_IF_ERROR(CheckPools(parts, request, *map, *view, set));
  return command;
}

// No mount gets a lease on the directory while `change` exists.
void ProposeLayout(const AdminContext& parts, const v1::Command& command,
                   const LeaseTable::Change& change, const SetLayoutCall& call) {
  const v1::SetLayoutCommand& set = command.set_layout();
  ProposeFor(call, *parts.state, command, [set, change, call](const v1::Outcome&) {
    LOG_INFO("layout set inode={} copies={} chunk_size={} inherit={}", set.inode(), set.copies(),
             set.chunk_size(), set.inherit());
    call.Reply({});
  });
}

void ServeSetLayout(const AdminContext& parts, const SetLayoutCall& call) {
  const Result<v1::Command> command = MakeCommand(parts, call.request());
  if (!command.has_value()) return call.Fail(command.error());
  parts.leases->BeginChange(SessionId(0), InodesChangedBy(*command),
                            [parts, command = *command, call](const LeaseTable::Change& change) {
                              ProposeLayout(parts, command, change, call);
                            });
}

}  // namespace

void RegisterLayoutAdmin(Dispatcher& dispatcher, const AdminContext& parts) {
  AddHandler(dispatcher, v1::ADMIN_SET_LAYOUT, parts, ServeSetLayout);
}

}  // namespace cairn
