#include "metaserver/api/admin/pool_admin.h"

#include <memory>
#include <utility>

#include "cairn/v1/admin.pb.h"
#include "cairn/v1/methods.pb.h"
#include "common/disk_class.h"
#include "common/logging.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/placement/layout_checks.h"
#include "namespace/pools.h"

namespace cairn {
namespace {

Status CheckRedundancy(const AdminContext& parts, const MapSnapshot& map, v1::Pool pool,
                       const v1::SetPoolRequest& request) {
  if (request.has_copies() && (request.copies() < 1 || request.copies() > kMaxCopies)) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "the number of copies must be 1 to {}, not {}", kMaxCopies,
                         request.copies());
  }
  RETURN_IF_ERROR(CheckPoolClass(request.disk_class()));
  if (!parts.state->Serves())
    return {ErrorCode::kNotLeader, "only the leader has the status of the chunkservers"};
  if (request.has_copies()) pool.set_copies(request.copies());
  if (request.has_disk_class()) SetClassOf(pool, request.disk_class());
  return CheckPoolChange(LookAtShape(map, *parts.registry, parts.clock->WallNow()), PolicyOf(map),
                         pool, request.less_safe());
}

Result<v1::Command> MakeSetPool(const AdminContext& parts, const v1::SetPoolRequest& request) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts.maps->Get());
  const v1::Pool* pool = map->FindPool(PoolId(request.pool()));
  if (pool == nullptr) return Fail(ErrorCode::kNotFound, "there is no pool {}", request.pool());
  const bool moves_data = request.has_copies() || request.has_disk_class();
  if (moves_data) RETURN_IF_ERROR(CheckRedundancy(parts, *map, *pool, request));
  const uint32_t copies = request.has_copies() ? request.copies() : pool->copies();
  if ((request.min_active() < 1 && !moves_data) || request.min_active() > copies) {
    return Fail(ErrorCode::kInvalidArgument, "min_active must be 1 to {}, not {}", copies,
                request.min_active());
  }
  v1::Command command;
  v1::SetPoolCommand& set = *command.mutable_set_pool();
  set.set_pool(pool->id());
  set.set_min_active(request.min_active());
  set.set_copies(request.copies());
  if (request.has_disk_class()) set.set_disk_class(request.disk_class());
  return command;
}

void ServeSetPool(const AdminContext& parts,
                  const Call<v1::SetPoolRequest, v1::SetPoolResponse>& call) {
  const Result<v1::Command> command = MakeSetPool(parts, call.request());
  if (!command) return call.Fail(command.error());
  ProposeFor(call, *parts.state, *command, [call, set = command->set_pool()](const auto&) {
    LOG_INFO("pool changed {}", set.ShortDebugString());
    call.Reply({});
  });
}

}  // namespace

void RegisterPoolAdmin(Dispatcher& dispatcher, const AdminContext& parts) {
  AddHandler(dispatcher, v1::ADMIN_SET_POOL, parts, ServeSetPool);
}

}  // namespace cairn
