#include "metaserver/api/admin/layout_apply.h"

#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "metaserver/leader/moves/move_backlog.h"
#include "metaserver/leader/retained/layer_holders.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/layer_steps.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/placement/layout_pools.h"
#include "metaserver/reports/search/server_health.h"
#include "metaserver/reports/search/tree_walk.h"
#include "namespace/operations/inline_data.h"
#include "namespace/pools.h"
#include "namespace/rows/ancestor_walk.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

constexpr int kMaxLayersApplied = 10'000;
constexpr int kStepsPerApplyPage = 2000;

v1::LayerCommand::Step& AddStep(v1::LayerCommand::Kind kind, InodeId id,
                                v1::LayerCommand& command) {
  v1::LayerCommand::Step& step = *command.add_steps();
  step.set_kind(kind);
  step.set_id(id.value);
  return step;
}

// Returns the lowest damaged layer that only this file shows, and that lies below newer data which
// its move does not include, or 0.
Result<InodeId> FindHiddenDamage(const ReadView& view, const v1::FileMap& file,
                                 const std::set<InodeId>& damaged) {
  InodeId lowest;
  bool is_covered = file.layers().top() != 0;
  InodeId id(file.layers().base());
  for (size_t depth = 0; id != InodeId() && depth < kMaxMoveSources; ++depth) {
    ASSIGN_OR_RETURN(const v1::LayerRecord layer, LoadLayer(view, id));
    if (layer.users() != 1) break;
    if (is_covered && damaged.contains(id)) lowest = id;
    is_covered |= layer.moves_to() == 0 && !IsSpentLayer(layer);
    id = InodeId(layer.below());
  }
  return lowest;
}

class LayoutApplier final : public TreeVisitor {
 public:
  LayoutApplier(const ReadView& view, const MapSnapshot& map, const v1::ApplyLayoutRequest& request,
                const std::set<InodeId>& damaged)
      : view_(view), map_(map), request_(request), damaged_(damaged), cursor_(request.cursor()) {}

  Result<ApplyPage> Run(int max_entries) && {
    ASSIGN_OR_RETURN(top_, FindInode(view_, InodeId(request_.inode()), request_.path()));
    if (IsInSnapshot(top_)) {
      return Fail(ErrorCode::kReadOnly, "snapshots follow their directory: name that instead");
    }
    ASSIGN_OR_RETURN(const v1::InodeRecord top, LoadInode(view_, top_));
    if (IsRegularFile(top)) RETURN_IF_ERROR(ApplyToFile(top));
    if (IsDirectory(top)) RETURN_IF_ERROR(ApplyToTree(max_entries));
    for (const auto& [pools, transfer] : transfers_) *page_.response.add_transfers() = transfer;
    return std::move(page_);
  }

  Status VisitFile(const v1::DentryRecord& entry) override {
    if (!S_ISREG(entry.mode())) return OkStatus();
    ASSIGN_OR_RETURN(const v1::InodeRecord file, LoadInode(view_, InodeId(entry.inode())));
    return ApplyToFile(file);
  }
  Result<bool> EnterDirectory() override {
    if (!request_.is_recursive() || cursor_.stack_size() <= kMaxWalkDepth)
      return request_.is_recursive();
    return Fail(ErrorCode::kTooLarge, "directories are nested deeper than {}", kMaxWalkDepth);
  }
  bool IsFull() const override { return page_.steps.steps_size() >= kStepsPerApplyPage; }

 private:
  // What the layers of one file have shown.
  struct FileOutcome {
    std::set<uint32_t> sources;
    bool is_unsettled = false;
    bool is_shared = false;
    bool is_damaged = false;
  };

  Status ApplyToTree(int max_entries) {
    if (cursor_.next_user().empty()) {
      if (cursor_.stack().empty()) cursor_.add_stack()->set_directory(top_.value);
      RETURN_IF_ERROR(WalkTree(view_, max_entries, *cursor_.mutable_stack(), *this));
      ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view_));
      const bool has_snapshots = state.books().snapshot_count() > 0;
      if (cursor_.stack().empty() && has_snapshots)
        cursor_.set_next_user(std::string(schema::kLayerUserPrefix));
    } else {
      RETURN_IF_ERROR(ApplyToSnapshots(max_entries));
    }
    if (!cursor_.stack().empty() || !cursor_.next_user().empty())
      *page_.response.mutable_next() = cursor_;
    return OkStatus();
  }

  // No name leads to the former files that snapshots keep, but each is the user of a layer.
  Status ApplyToSnapshots(int max_entries) {
    const std::string from = std::exchange(*cursor_.mutable_next_user(), {});
    Status status;
    RETURN_IF_ERROR(view_.Scan(schema::kLayerUserPrefix, from, [&](std::string_view key, auto) {
      if (--max_entries < 0 || IsFull()) cursor_.set_next_user(std::string(key));
      if (cursor_.next_user().empty() && IsWholeKey(key))
        status = ApplyToSaved(ParseLayerUserKey(key).second);
      return status.ok() && cursor_.next_user().empty();
    }));
    return status;
  }

  // If its directory has gone, or has left the snapshot's tree, a saved file follows the top of
  // that.
  Result<std::optional<v1::InodeRecord>> FindRowOf(const LayerUser& user) {
    if (user.kind != LayerUser::Kind::kSnapshot) return FindHoldingRow(view_, user);
    const std::string key = SavedRowKey(schema::InodeKey(user.id), user.serial);
    ASSIGN_OR_RETURN(auto saved, LoadRow<v1::SavedRow>(view_, key));
    if (!saved || saved->covers().empty()) return std::nullopt;
    v1::InodeRecord& file = *saved->mutable_inode();
    const InodeId parent(file.parent());
    for (const v1::Cover& cover : saved->covers()) {
      const bool is_inside = FindPolicy(parent) != nullptr &&
                             LiesInTree(view_, parent, InodeId(cover.directory())).value_or(false);
      if (!is_inside) file.set_parent(cover.directory());
    }
    return std::move(file);
  }

  Status ApplyToSaved(const LayerUser& user) {
    if (user.kind != LayerUser::Kind::kSnapshot) return OkStatus();
    ASSIGN_OR_RETURN(const std::optional<v1::InodeRecord> file, FindRowOf(user));
    if (!file || !IsInScope(InodeId(file->parent()))) return OkStatus();
    FileOutcome outcome;
    RETURN_IF_ERROR(ApplyToBases(WithPlacement(*file), outcome));
    Count(outcome);
    return OkStatus();
  }

  bool IsInScope(InodeId directory) {
    if (!request_.is_recursive()) return directory == top_;
    std::set<InodeId> seen;
    for (AncestorWalk at(view_, directory, &seen); at; at.Up()) {
      if (at.id() == top_) return true;
      if (!at.FindInode()) break;
    }
    return false;
  }

  const v1::LayoutPolicy* FindPolicy(InodeId directory) {
    const auto [known, is_new] = policies_.try_emplace(directory);
    if (is_new) {
      const auto row = FindInodeRow(view_, directory).value_or(std::nullopt);
      if (row) known->second = row->layout_policy();
    }
    return known->second ? &*known->second : nullptr;
  }

  // A file with several names follows the directory that its row names.
  v1::InodeRecord WithPlacement(v1::InodeRecord file) {
    const v1::LayoutPolicy* policy = FindPolicy(InodeId(file.parent()));
    const v1::Pool* pool = policy == nullptr ? nullptr : map_.FindPool(PoolOf(*policy));
    if (pool == nullptr) return file;
    const v1::PoolPlace now = WritePlaceOf(file.file());
    v1::FilePlacement& placement = *file.mutable_file()->mutable_placement() =
        MakePlacement(*policy, now.pool() == pool->id() ? now.generation() : pool->generation());
    const auto later = map_.pools.find(PoolId(policy->later_pool()));
    if (later != map_.pools.end() &&
        !FitsCode(file.file().layout().chunk_size(), later->second.code())) {
      placement.clear_later_pool();
    }
    return file;
  }

  Status ApplyToFile(const v1::InodeRecord& stored) {
    const InodeId id(stored.attributes().inode());
    if (stored.attributes().links() > 1 && !seen_files_.insert(id).second) return OkStatus();
    const v1::InodeRecord file = WithPlacement(stored);
    const v1::FileMap& map = file.file();
    const v1::PoolPlace destination = DestinationOf(file);
    CountExceptions(file, destination);
    ASSIGN_OR_RETURN(const bool must_stay, IsKeptByFormerTree(stored, destination));
    if (must_stay) {
      Count({.sources = {}, .is_shared = true});
      return OkStatus();
    }
    FileOutcome outcome;
    outcome.is_unsettled = stored.move_due_ms() == kMoveAtOnce;
    const bool top_moves =
        TopLayerOf(id, map) != InodeId() &&
        !LiesIn(map.layout(), map.runs().empty() ? WritePlaceOf(map) : destination);
    if (top_moves && !map.runs().empty())
      AddTransfer(map.layout(), destination, EstimateTopBytes(view_, file), outcome);
    const v1::FilePlacement& before = stored.file().placement();
    if (top_moves || !IsSamePlace(WritePlaceOf(stored.file()), WritePlaceOf(map)) ||
        before.later_pool() != map.placement().later_pool() ||
        before.after_seconds() != map.placement().after_seconds()) {
      *AddStep(v1::LayerCommand::PLACE_FILE, id, page_.steps).mutable_placement() = map.placement();
    }
    RETURN_IF_ERROR(ApplyToBases(file, outcome));
    Count(outcome);
    return damaged_.empty() ? OkStatus() : MergeDamagedLayers(file);
  }

  // A snapshot has no row for an unchanged file, even if its directory has left the snapshot's
  // tree.
  Result<bool> IsKeptByFormerTree(v1::InodeRecord file, const v1::PoolPlace& destination) {
    if (file.file().runs().empty()) return false;
    const InodeId parent(file.parent());
    const auto [known, is_new] = former_trees_.try_emplace(parent);
    if (is_new) {
      ASSIGN_OR_RETURN(known->second, FindFormerTrees(view_, parent));
    }
    const uint32_t pool = DestinationOf(file).pool();
    for (const auto& [tree, newest_era] : known->second) {
      if (newest_era < file.born() || pool == destination.pool() ||
          IsSafer(destination.pool(), pool))
        continue;
      file.set_parent(tree.value);
      if (DestinationOf(WithPlacement(file)).pool() != destination.pool()) return true;
    }
    return false;
  }

  // A frozen layer is not repaired in place. A merge drops the lost blocks that newer ones hide.
  Status MergeDamagedLayers(const v1::InodeRecord& file) {
    const InodeId id(file.attributes().inode());
    const InodeId top = TopLayerOf(id, file.file());
    const InodeId base(file.file().layers().base());
    ASSIGN_OR_RETURN(const InodeId lowest, FindHiddenDamage(view_, file.file(), damaged_));
    if (lowest == InodeId()) return OkStatus();
    page_.repaired_files.push_back(id);
    if (top != InodeId()) AddStep(v1::LayerCommand::FREEZE, id, page_.repairs);
    v1::LayerCommand::Step& merge =
        AddStep(v1::LayerCommand::MERGE_LAYERS, top != InodeId() ? top : base, page_.repairs);
    merge.set_lowest_layer(lowest.value);
    *merge.mutable_place() = DestinationOf(file);
    return OkStatus();
  }

  void CountExceptions(const v1::InodeRecord& file, const v1::PoolPlace& destination) {
    v1::ApplyLayoutResponse& counts = page_.response;
    counts.set_files(counts.files() + 1);
    const v1::LayoutPolicy* policy = FindPolicy(InodeId(file.parent()));
    const v1::Pool* pool = policy == nullptr ? nullptr : map_.FindPool(PoolOf(*policy));
    if (pool == nullptr) return;
    if (ChunkSizeOf(*policy, *pool) != file.file().layout().chunk_size()) {
      counts.set_other_chunk_sizes(counts.other_chunk_sizes() + 1);
    }
    if (policy->later_pool() == 0 || destination.pool() == policy->later_pool()) return;
    file.attributes().size() < kMinLaterFileBytes
        ? counts.set_small_files(counts.small_files() + 1)
        : counts.set_uncodable_files(counts.uncodable_files() + 1);
  }

  Status ApplyToBases(const v1::InodeRecord& file, FileOutcome& outcome) {
    const v1::PoolPlace destination = DestinationOf(file);
    bool is_shared = false;
    InodeId id(file.file().layers().base());
    for (int depth = 0; id != InodeId() && depth < kMaxLayersApplied; ++depth) {
      ASSIGN_OR_RETURN(const LayerPlan plan, PlanLayerStep(view_, id));
      const v1::LayerRecord& layer = plan.layer;
      is_shared |= layer.users() > 1;
      outcome.is_unsettled |= layer.moves_to() != 0 || HasDueWish(layer) ||
                              plan.step.kind() == v1::LayerCommand::BEGIN_MOVE;
      if (!IsSpentLayer(layer)) {
        outcome.is_damaged |= damaged_.contains(id);
        RETURN_IF_ERROR(ApplyToLayer(id, layer, destination, is_shared, outcome));
      }
      id = InodeId(layer.below());
    }
    return OkStatus();
  }

  Status ApplyToLayer(InodeId id, const v1::LayerRecord& layer, const v1::PoolPlace& destination,
                      bool is_shared, FileOutcome& outcome) {
    const bool is_moving = layer.state() == v1::LayerRecord::MOVING;
    const bool moves = layer.layout().pool() != destination.pool();
    if (!moves && !is_moving && !layer.has_wanted()) return OkStatus();
    ASSIGN_OR_RETURN(const bool may_move, is_shared ? MayMoveShared(id, layer, destination) : true);
    outcome.is_shared |= moves && !may_move;
    if (!may_move || !seen_layers_.insert(id).second) return OkStatus();
    if (moves && !is_moving)
      AddTransfer(layer.layout(), destination, EstimateLayerBytes(view_, layer), outcome);
    if (layer.moves_to() != 0) return OkStatus();  // The new layer below takes the order.
    v1::LayerCommand::Step& step = AddStep(v1::LayerCommand::PLACE_LAYER, id, page_.steps);
    if (moves || is_moving) *step.mutable_place() = destination;
    return OkStatus();
  }

  bool IsSafer(uint32_t pool, uint32_t other) const {
    const v1::Pool* first = map_.FindPool(PoolId(pool));
    const v1::Pool* second = map_.FindPool(PoolId(other));
    return first != nullptr && second != nullptr &&
           EquivalentCopiesOf(*first) > EquivalentCopiesOf(*second);
  }

  // It moves if the directories of all its holders want the pool, or if it is safer there.
  Result<bool> MayMoveShared(InodeId id, const v1::LayerRecord& layer,
                             const v1::PoolPlace& destination) {
    if (IsSafer(destination.pool(), layer.layout().pool())) return true;
    const auto [known, is_new] = agreements_.try_emplace({id, destination.pool()}, true);
    if (!is_new) return known->second;
    ASSIGN_OR_RETURN(const std::vector<LayerUser> holders, FindLayerHolders(view_, id));
    for (const LayerUser& holder : holders) {
      ASSIGN_OR_RETURN(std::optional<v1::InodeRecord> other, FindRowOf(holder));
      if (!other || FindPolicy(InodeId(other->parent())) == nullptr) continue;
      known->second = DestinationOf(WithPlacement(*std::move(other))).pool() == destination.pool();
      if (!known->second) break;
    }
    return known->second;
  }

  void AddTransfer(const v1::Layout& from, const v1::PoolPlace& to, uint64_t size_bytes,
                   FileOutcome& outcome) {
    v1::PoolTransfer& transfer = transfers_[{from.pool(), to.pool()}];
    transfer.set_from_pool(from.pool());
    transfer.set_to_pool(to.pool());
    transfer.set_size_bytes(transfer.size_bytes() + size_bytes);
    if (outcome.sources.insert(from.pool()).second) transfer.set_files(transfer.files() + 1);
  }

  void Count(const FileOutcome& outcome) {
    v1::ApplyLayoutResponse& counts = page_.response;
    if (outcome.is_unsettled) counts.set_unsettled_files(counts.unsettled_files() + 1);
    if (outcome.is_shared) counts.set_shared_files(counts.shared_files() + 1);
    if (outcome.is_damaged) counts.set_damaged_files(counts.damaged_files() + 1);
  }

  const ReadView& view_;
  const MapSnapshot& map_;
  const v1::ApplyLayoutRequest& request_;
  const std::set<InodeId>& damaged_;
  v1::ApplyCursor cursor_;
  InodeId top_;
  ApplyPage page_;
  std::map<std::pair<uint32_t, uint32_t>, v1::PoolTransfer> transfers_;
  std::map<InodeId, std::optional<v1::LayoutPolicy>> policies_;
  std::map<std::pair<InodeId, uint32_t>, bool> agreements_;
  std::map<InodeId, std::map<InodeId, uint64_t>> former_trees_;
  std::set<InodeId> seen_layers_;
  std::set<InodeId> seen_files_;  // Those with several names.
};

}  // namespace

Result<ApplyPage> PlanLayoutApply(const ReadView& view, const MapSnapshot& map,
                                  const v1::ApplyLayoutRequest& request,
                                  const std::set<InodeId>& damaged, int max_entries) {
  return LayoutApplier(view, map, request, damaged).Run(max_entries);
}

}  // namespace cairn
