#include "metaserver/service/metadata_service.h"

#include <algorithm>

#include "namespace/rows/rows.h"

namespace cairn {

namespace {

bool HasGroups(const v1::ClusterMap& map, uint32_t pool) {
  return std::any_of(map.pools().begin(), map.pools().end(), [&](const v1::Pool& candidate) {
    return candidate.id() == pool && (candidate.group_count() > 0 || candidate.earlier_size() > 0);
  });
}

}  // namespace

void MetadataService::FetchMap(Call<v1::FetchMapRequest, v1::ClusterMap> call) {
  if (call.request().pool() == 0) return call.Finish(groups_.FetchMap(call.request()));
  groups_.Ensure(PoolId(call.request().pool()), [this, call](const Status& status) {
    Result<v1::ClusterMap> map = groups_.FetchMap(call.request());
    // New groups may need more servers than are left; files of earlier ones are read all the same.
    // Only the last page has the pools.
    const bool of_use =
        map.has_value() && (map->has_next() || HasGroups(*map, call.request().pool()));
    status.ok() || of_use ? call.Finish(std::move(map)) : call.Fail(status);
  });
}

void MetadataService::StatFs(Call<v1::StatFsRequest, v1::StatFsResponse> call) {
  const Result<v1::StateRecord> state = LoadState(*state_.View());
  if (!state) return call.Fail(state.error());
  const Result<ClusterSpace::Space> space = space_.CurrentSpace();
  if (!space) return call.Fail(space.error());
  v1::StatFsResponse response;
  response.set_total_bytes(space->total_bytes);
  response.set_available_bytes(space->available_bytes);
  response.set_inodes(state->inode_count());
  call.Reply(response);
}

}  // namespace cairn
