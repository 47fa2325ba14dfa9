// What mounts ask about the cluster: its map and its room.
#include <algorithm>
#include <memory>

#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "metaserver/machine/quotas/quota_status.h"
#include "namespace/pools.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

bool HasGroups(const v1::ClusterMap& map, uint32_t pool) {
  return std::ranges::any_of(map.pools(), [&](const v1::Pool& candidate) {
    return candidate.id() == pool && (candidate.group_count() > 0 || candidate.earlier_size() > 0);
  });
}

void HandleFetchMap(const HandlerParts& parts,
                    const PendingRequest<v1::FetchMapRequest, v1::ClusterMap>& call) {
  if (call.request().pool() == 0) return call.Finish(parts.groups.FetchMap(call.request()));
  parts.groups.Ensure(PoolId(call.request().pool()), [&parts, call](const Status& status) {
    const Result<v1::ClusterMap> map = parts.groups.FetchMap(call.request());
    // New groups may need more servers than are left, and the files of earlier ones can be read all
    // the same. Only the last page has the pools.
    const bool is_of_use = map && (map->has_next() || HasGroups(*map, call.request().pool()));
    status.ok() || is_of_use ? call.Finish(map) : call.Fail(status);
  });
}

void HandleStatFs(const HandlerParts& parts,
                  const PendingRequest<v1::StatFsRequest, v1::StatFsResponse>& call) {
  const Result<v1::StateRecord> state = LoadState(*parts.state.View());
  if (!state) return call.Fail(state.error());
  const std::unique_ptr<ReadView> view = parts.state.View();
  // A file that is out of reach, as a removed one is, still has the cluster's figures.
  const Result<v1::InodeRecord> record = LoadInode(*view, InodeId(call.request().quotas_of()));
  const bool is_reached =
      record && parts.authorizer.Reaches(*view, call.principal(), *record).value_or(false);
  PoolId pool = kDefaultPool;
  if (is_reached) {
    pool = record->has_file() ? PoolId(WritePlaceOf(record->file()).pool())
                              : PoolOf(record->layout_policy());
    // Files end up in the later pool, and a load is slowed until they have.
    const uint32_t later =
        std::max(record->file().placement().later_pool(), record->layout_policy().later_pool());
    if (later != 0) pool = PoolId(later);
  }
  const Result<ClusterSpace::Space> space = parts.space.SpaceOf(pool);
  if (!space) return call.Fail(space.error());
  v1::StatFsResponse response;
  response.set_total_bytes(space->total_bytes);
  response.set_available_bytes(space->available_bytes);
  response.set_inodes(state->inode_count());
  if (is_reached) {
    const Status shown = ShowQuotasAsSpace(*view, *record, parts.state.Now(), response);
    if (!shown.ok()) return call.Fail(shown);
  }
  call.Reply(response);
}

}  // namespace

void RegisterClusterHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_FETCH_MAP, Effect::kQuery, HandleFetchMap);
  pipeline.Serve(v1::METADATA_STATFS, Effect::kQuery, HandleStatFs);
}

}  // namespace cairn
