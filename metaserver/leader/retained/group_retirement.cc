#include "metaserver/leader/retained/group_retirement.h"

#include <set>
#include <string>

#include "common/cluster_version.h"
#include "metaserver/leader/retained/layer_holders.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "metaserver/machine/snapshots/past_view.h"
#include "metaserver/runtime/file_groups.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/pools.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

// Returns false to end the scan.
using InodeVisit = std::function<bool(const v1::InodeRecord&, const LayerUser& holder)>;

// One view serves all rows, so that an inode cannot slip from one kind of row to another.
Status VisitAllInodes(const ReadView& view, const std::function<bool()>& is_wanted,
                      const InodeVisit& visit) {
  bool goes_on = true;
  bool is_aborted = false;
  const auto look = [&](const v1::InodeRecord& inode, LayerUser::Kind kind, uint64_t serial = 0) {
    is_aborted = is_aborted || !is_wanted();
    goes_on =
        goes_on && !is_aborted &&
        (inode.is_released() || visit(inode, {kind, InodeId(inode.attributes().inode()), serial}));
    return goes_on;
  };
  const std::string_view live = schema::kInodePrefix;
  RETURN_IF_ERROR(ScanRows<v1::InodeRecord>(
      view, live, [&](auto, const auto& row) { return look(row, LayerUser::Kind::kFile); }));
  const std::string saved = SavedRowPrefix(live).substr(0, 1 + live.size());
  RETURN_IF_ERROR(ScanRows<v1::SavedRow>(view, saved, [&](std::string_view key, const auto& row) {
    return look(row.inode(), LayerUser::Kind::kSnapshot,
                schema::KeyNumber(key.substr(key.size() - sizeof(uint64_t))));
  }));
  RETURN_IF_ERROR(ScanRows<v1::TrashedInode>(
      view, schema::kTrashedInodePrefix,
      [&](auto, const auto& row) { return look(row.inode(), LayerUser::Kind::kTrash); }));
  RETURN_IF_ERROR(ScanRows<v1::QueuedTrash>(
      view, schema::TrashQueuePrefix(/*is_large=*/false),
      [&](auto, const auto& row) { return look(row.kept().inode(), LayerUser::Kind::kTrash); }));
  return is_aborted ? Status(ErrorCode::kNotLeader, "this metaserver is no longer the leader")
                    : OkStatus();
}

std::set<PgId> FindLostGroups(const MapSnapshot& map) {
  std::set<PgId> lost;
  for (const auto& [id, group] : map.groups) {
    if (group.lost() && !group.is_retired()) lost.insert(id);
  }
  return lost;
}

// Frozen layers have rows of their own, and the next top layer follows the file's placement.
uint32_t PoolOfLayout(const v1::FileMap& file) {
  const bool has_top = !file.has_layers() || file.layers().top() != 0;
  return has_top ? file.layout().pool() : WritePlaceOf(file).pool();
}

Status CheckPoolIsUnused(const ReadView& view, PoolId pool,
                         const std::function<bool()>& is_wanted) {
  std::optional<LayerUser> user;
  RETURN_IF_ERROR(
      VisitAllInodes(view, is_wanted, [&](const v1::InodeRecord& inode, const LayerUser& holder) {
        const v1::FilePlacement& placement = inode.file().placement();
        const auto names = [&](std::initializer_list<uint32_t> pools) {
          return std::ranges::count(pools, pool.value) > 0;
        };
        // After a restore, a move would recreate a later pool, but a write needs the same groups.
        const bool is_live = holder.kind == LayerUser::Kind::kFile;
        if (names({PoolOfLayout(inode.file()), placement.writes().pool(),
                   inode.layout_policy().pool()}) ||
            (is_live && names({placement.later_pool(), inode.layout_policy().later_pool()}))) {
          user = holder;
        }
        return !user;
      }));
  const auto look = [&](std::string_view key, const v1::LayerRecord& layer) {
    const bool names_pool =
        layer.layout().pool() == pool.value || layer.wanted().pool() == pool.value;
    if (user || !names_pool || layer.state() == v1::LayerRecord::EMPTY) return !user;
    const auto holders = FindLayerHolders(view, schema::KeyInode(key));
    if (holders && !holders->empty()) user = holders->front();
    return !user;
  };
  RETURN_IF_ERROR(ScanRows<v1::LayerRecord>(view, schema::kLayerPrefix, look));
  if (!user) return OkStatus();
  std::string path = PathOfHolder(PastView(view), *user);
  if (path == "...") path = fmt::format("inode {}, which was removed but is still open", user->id);
  return Status::Error(ErrorCode::kNotEmpty, "pool {} is used by {}", pool,
                       path.empty() ? "/" : path);
}

// Nothing removes the chunks of a retired group.
Status CheckPoolHasNoChunks(const MapSnapshot& map, const ServerRegistry& registry, PoolId pool) {
  for (const auto& [server, record] : map.servers) {
    if (!registry.View(record).answers()) continue;
    for (const v1::GroupUsage& usage : registry.Counters(server).usage) {
      const v1::PlacementGroup* group = map.FindGroup(PgId(usage.group()));
      if (group == nullptr || group->pool() != pool.value || usage.chunks() == 0) continue;
      return Status::Error(
          ErrorCode::kNotEmpty,
          "the last chunks of pool {} are still being removed: try again, or see 'cairn fsck'",
          pool);
    }
  }
  return OkStatus();
}

}  // namespace

bool HasLostGroups(const MapSnapshot& map) {
  return !FindLostGroups(map).empty();
}

// A lost group takes no write, so it stays unused.
Status RetireUnusedLostGroups(const ScanParts& parts, const std::function<bool()>& is_wanted) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts.maps.Get());
  const std::set<PgId> lost = FindLostGroups(*map);
  bool is_used = false;
  const auto has_lost_chunk = [&](const LayerSpan& span) {
    return FindGroupOfChunks(map->FindPool(PoolId(span.layout.pool())), span.layout, span.runs,
                             [&](PgId id) { return lost.contains(id); })
        .has_value();
  };
  const std::unique_ptr<ReadView> view = parts.state.View();
  RETURN_IF_ERROR(
      VisitAllInodes(*view, is_wanted, [&](const v1::InodeRecord& inode, const LayerUser& holder) {
        const auto spans = ListLayerSpans(*view, holder.id, inode.file());
        is_used = !spans || std::ranges::any_of(*spans, has_lost_chunk);
        return !is_used;
      }));
  if (is_used || lost.empty()) return OkStatus();
  v1::Command command;
  command.mutable_set_pool()->set_pool(kDefaultPool.value);  // The groups may be of any pool.
  for (const PgId id : lost) command.mutable_set_pool()->add_retired_groups(id.value);
  return StatusOfOutcome(parts.state.ProposeAndWait(std::move(command)));
}

// The generation ends before the scan that counts, so a file created meanwhile gets other groups.
Status RemovePool(const ScanParts& parts, const ServerRegistry& registry, PoolId pool,
                  const std::function<bool()>& is_wanted) {
  if (!is_wanted()) return {ErrorCode::kNotLeader, "only the leader removes pools"};
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts.maps.Get());
  if (map->cluster_version < kRetiredGroupsClusterVersion) {
    return {ErrorCode::kNotSupported, "this needs cluster version 4: run 'cairn upgrade finalize'"};
  }
  const v1::Pool* row = map->FindPool(pool);
  if (row == nullptr) return Status::Error(ErrorCode::kNotFound, "there is no pool {}", pool);
  if (row->id() == kDefaultPool.value) {
    return {ErrorCode::kInvalidArgument, "the default pool cannot be removed"};
  }
  RETURN_IF_ERROR(CheckPoolIsUnused(*parts.state.View(), pool, is_wanted));
  RETURN_IF_ERROR(CheckPoolHasNoChunks(*map, registry, pool));
  v1::Command command;
  v1::SetPoolCommand& set = *command.mutable_set_pool();
  set.set_pool(pool.value);
  set.set_end_generation(row->generation());
  RETURN_IF_ERROR(StatusOfOutcome(parts.state.ProposeAndWait(command)));
  RETURN_IF_ERROR(CheckPoolIsUnused(*parts.state.View(), pool, is_wanted));
  set.clear_end_generation();
  set.set_remove(true);
  for (const auto& [id, group] : map->groups) {
    if (group.pool() == pool.value && !group.is_retired()) set.add_retired_groups(id.value);
  }
  return StatusOfOutcome(parts.state.ProposeAndWait(std::move(command)));
}

}  // namespace cairn
