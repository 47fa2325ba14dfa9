#include "metaserver/api/backup/restore_scan.h"

#include <algorithm>
#include <set>
#include <vector>

#include "metaserver/leader/retained/layer_holders.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "metaserver/machine/layers/moved_layers.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/reports/search/file_paths.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

constexpr int kRestoreStepsPerPage = 20000;
constexpr int kRestoreFilesPerPage = 1000;
constexpr uint64_t kSetAsidePerPage = 100;  // Each costs its disk several fsyncs.
constexpr int kRestoredGroupsPerCommand = 1000;
constexpr size_t kRestoreNamesSearched = 10'000'000;

}  // namespace

Status RestoreScan::FindDisks() {
  ASSIGN_OR_RETURN(map_, parts_.maps->Get());
  if (!map_->restoring || map_->cluster_id.empty()) {
    return Status(ErrorCode::kNotFound, "no restore is awaiting confirmation in this cluster");
  }
  const auto is_up = [&](ServerId id) {
    return parts_.registry->Counters(id).known &&
           parts_.registry->Silence(id) < timing::kChunkLease;
  };
  disks_ = {map_->servers.begin(), map_->servers.end()};
  for (const uint32_t disk : request_.without_disks()) {
    if (disks_.erase(ServerId(disk)) > 0 && is_up(ServerId(disk))) {
      return Status::Error(ErrorCode::kNotEmpty,
                           "disk {} has joined: remove it from --without, or stop it first", disk);
    }
    // An interrupted confirmation has removed the disk already.
    const bool may_be_removed = map_->restore.phase() == v1::RestoreState::CONFIRMING;
    if (may_be_removed || map_->servers.contains(ServerId(disk))) continue;
    return Status::Error(ErrorCode::kInvalidArgument,
                         "there is no disk {}; 'cairn disk ls' shows them", disk);
  }
  if (disks_.empty() && !map_->groups.empty()) {
    return Status(ErrorCode::kInvalidArgument, "a restore needs at least one of the old disks");
  }
  for (const auto& [id, disk] : disks_) {
    if (is_up(id)) continue;
    auto& absent = *page_.add_absent_disks();
    absent.set_disk(id.value);
    absent.set_host(disk.host());
    page_.set_end(true);
  }
  return OkStatus();
}

Status RestoreScan::BeginConfirm() {
  const bool has_begun = map_->restore.phase() == v1::RestoreState::CONFIRMING;
  if (!has_begun || disks_.size() != map_->servers.size()) {
    v1::RestoreCommand step;
    *step.mutable_begin_confirm()->mutable_removed_disks() = request_.without_disks();
    RETURN_IF_ERROR(Propose(std::move(step)));
    RETURN_IF_ERROR(FindDisks());  // Another disk may have joined just before.
  }
  for (const auto& [id, disk] : disks_) {
    if (!parts_.registry->Counters(id).provisional) continue;
    return Status::Error(ErrorCode::kBusy,
                         "disk {} on {} has not accepted the new cluster id; see its log", id,
                         disk.host());
  }
  return OkStatus();
}

Status RestoreScan::Begin() {
  term_ = parts_.state->ServingTerm();
  if (term_ == Term()) return NotLeaderError();
  RETURN_IF_ERROR(FindDisks());
  if (request_.confirm() && !page_.end()) RETURN_IF_ERROR(BeginConfirm());
  if (page_.end()) return OkStatus();
  search_ = std::make_unique<MovedLayerSearch>(*parts_.inspector, disks_, map_->pools);
  return SearchMovedLayers();
}

std::shared_ptr<const ReadView> RestoreScan::View() const {
  if (changed_rows_ != nullptr) return changed_rows_;
  return parts_.state->View();
}

Status RestoreScan::SearchMovedLayers() {
  RETURN_IF_ERROR(search_->Step(*View()));
  if (!search_->is_done()) return OkStatus();
  RETURN_IF_ERROR(AdoptMovedLayers());
  search_ = nullptr;
  inventory_ = std::make_unique<DiskInventory>(*parts_.inspector, disks_);
  ASSIGN_OR_RETURN(copies_, inventory_->FetchNext());
  return OkStatus();
}

Status RestoreScan::AdoptInMemory(const std::vector<v1::RestoreCommand>& commands) {
  stored_rows_ = parts_.state->View();
  ASSIGN_OR_RETURN(MetadataTransaction txn, MetadataTransaction::Begin(*stored_rows_));
  changed_rows_ = std::make_shared<MetadataTransaction>(std::move(txn));
  for (const v1::RestoreCommand& command : commands) {
    for (const v1::Pool& pool : command.reconcile().pools())
      RETURN_IF_ERROR(AdoptPool(pool, *changed_rows_));
    for (const auto& moved : command.reconcile().moved()) {
      RETURN_IF_ERROR(cairn::AdoptMovedLayers(moved, *changed_rows_));
    }
  }
  return OkStatus();
}

Status RestoreScan::AdoptMovedLayers() {
  ASSIGN_OR_RETURN(const std::vector<v1::RestoreCommand> commands, search_->Plan(*View()));
  if (commands.empty()) return OkStatus();
  for (const v1::RestoreCommand& command : commands) {
    for (const auto& moved : command.reconcile().moved()) {
      ASSIGN_OR_RETURN(const bool has_changed, HasChangedSinceBackup(*View(), moved));
      for (const auto& layer : moved.layers()) {
        adopted_.emplace(layer.id(), has_changed ? ChunkVerdict::Kind::kChanged
                                                 : ChunkVerdict::Kind::kUnverified);
      }
    }
    if (request_.confirm()) RETURN_IF_ERROR(Propose(command));
  }
  if (!request_.confirm()) RETURN_IF_ERROR(AdoptInMemory(commands));
  const auto map = std::make_shared<MapSnapshot>(*map_);
  RETURN_IF_ERROR(VisitRows<v1::Pool>(
      *View(), schema::kPoolPrefix,
      [&](auto, const v1::Pool& pool) { map->pools[PoolId(pool.id())] = pool; }));
  RETURN_IF_ERROR(VisitRows<v1::PlacementGroup>(*View(), schema::kGroupPrefix,
                                                [&](auto, const v1::PlacementGroup& group) {
                                                  if (!map->groups.contains(PgId(group.id())))
                                                    map->PutGroup(group);
                                                }));
  map_ = map;
  return OkStatus();
}

Status RestoreScan::Step() {
  if (search_ != nullptr) return SearchMovedLayers();
  if (!unreported_.empty()) return ReportNextHolder();
  if (next_layer_ == layers_.size() && next_number_) {
    layers_.clear();
    next_layer_ = 0;
    ASSIGN_OR_RETURN(next_number_, RestoredLayer::Load(*View(), *next_number_, layers_));
    for (RestoredLayer& each : layers_) {
      const auto adopted = adopted_.find(each.number());
      if (adopted != adopted_.end()) each.NoteAdopted(adopted->second);
    }
  }
  RestoredLayer* layer = next_layer_ < layers_.size() ? &layers_[next_layer_] : nullptr;
  if (layer == nullptr && copies_.empty()) {
    page_.set_end(true);
    return OkStatus();
  }
  const InodeId stored(copies_.empty() ? 0 : copies_.begin()->second.inode());
  if (layer != nullptr && (copies_.empty() || layer->number() < stored)) {
    ++next_layer_;
    return layer->matters() ? FinishLayer(*layer) : OkStatus();
  }
  NoteNumbers();
  if (layer == nullptr || layer->number() != stored) {
    CountOrphan();
  } else if (layer->matters()) {
    RETURN_IF_ERROR(CompareWithLayer(*layer));
  }
  ASSIGN_OR_RETURN(copies_, inventory_->FetchNext());
  return OkStatus();
}

void RestoreScan::NoteNumbers() {
  for (const auto& [disk, copy] : copies_) {
    finish_.set_last_inode(std::max(finish_.last_inode(), OriginOf(InodeId(copy.inode())).value));
    finish_.set_last_session(std::max(finish_.last_session(), copy.summary().last_session()));
    finish_.set_last_group(std::max(finish_.last_group(), copy.group()));
    uint64_t& epoch = tallies_[PgId(copy.group())].last_epoch;
    epoch = std::max(epoch, copy.summary().version_epoch());
  }
}

void RestoreScan::CountOrphan() {
  page_.set_orphan_chunks(page_.orphan_chunks() + 1);
  const uint64_t inode = copies_.begin()->second.inode();
  if (map_->restore.rebuild() && std::exchange(last_orphan_, inode) != inode) {
    page_.set_unknown_files(page_.unknown_files() + 1);
  }
}

Status RestoreScan::CompareWithLayer(RestoredLayer& layer) {
  const PgId id(copies_.begin()->second.group());
  const v1::PlacementGroup* group = map_->FindGroup(id);
  if (group != nullptr && group->lost()) return OkStatus();  // It stays lost, and is missing.
  ASSIGN_OR_RETURN(const ChunkVerdict verdict,
                   layer.Judge(*View(), group, copies_, map_->restore.rebuild()));
  tallies_[id].Add(verdict.keepers);
  for (const auto& [disk, copy] : copies_) {
    if (verdict.keepers.contains(disk)) continue;
    *unusable_[disk].add_chunks() = copy;
    page_.set_set_aside_copies(page_.set_aside_copies() + 1);
  }
  return OkStatus();
}

// What is wrong with a frozen layer is told of each file, snapshot and trash that shows it.
Status RestoreScan::FinishLayer(RestoredLayer& layer) {
  page_.set_files_checked(page_.files_checked() + 1);
  const std::optional<v1::RestoredFile> result = layer.Finish(folded_, cuts_);
  if (!result) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<LayerUser> holders,
                   FindLayerHolders(*View(), layer.number(), SIZE_MAX));
  if (holders.empty()) *page_.add_affected_files() = *result;
  for (const LayerUser& holder : holders) {
    if (holder.kind == LayerUser::Kind::kFile && layer.is_frozen())
      files_over_changes_.insert(holder.id);
  }
  damage_ = *result;
  unreported_.assign(holders.rbegin(), holders.rend());
  return OkStatus();
}

Status RestoreScan::ReportNextHolder() {
  const LayerUser holder = unreported_.back();
  unreported_.pop_back();
  const auto add = [&](const std::string& path) {
    v1::RestoredFile& file = *page_.add_affected_files() = damage_;
    file.set_inode(holder.id.value);
    file.set_path(path);
  };
  const std::shared_ptr<const ReadView> view = View();
  const bool is_live = holder.kind == LayerUser::Kind::kFile;
  add(is_live ? "" : PathOfHolder(*view, holder));
  if (!is_live) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<InodeId> versions, FindUnchangedInSnapshots(*view, holder.id));
  for (const InodeId version : versions)
    add(PathOfHolder(*view, {LayerUser::Kind::kFile, version}));
  return OkStatus();
}

void RestoreScan::NameFiles() {
  std::set<InodeId> inodes;
  for (const auto& file : page_.affected_files()) {
    if (file.path().empty()) inodes.emplace(file.inode());
  }
  const auto paths = FindPaths(*View(), inodes, kRestoreNamesSearched);
  for (auto& file : *page_.mutable_affected_files()) {
    if (file.path().empty()) file.set_path(paths.at(InodeId(file.inode())));
  }
}

Status RestoreScan::ApplyPage() {
  for (auto& [disk, request] : unusable_) {
    request.set_restoring(true);
    RETURN_IF_ERROR(inventory_->SetAside(disk, request));
  }
  if (cuts_.has_reconcile()) RETURN_IF_ERROR(Propose(cuts_));
  return page_.end() ? Finish() : OkStatus();
}

Status RestoreScan::Finish() {
  // Members are named by their current process, which may have been restarted during the scan.
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> now, parts_.maps->Get());
  if (now->servers.size() != disks_.size()) {
    return Status(ErrorCode::kBusy, "a disk was removed during the scan; run the command again");
  }
  const std::map<ServerId, v1::ServerRecord> disks(now->servers.begin(), now->servers.end());
  v1::RestoreCommand step;
  for (const InodeId file : files_over_changes_) {
    step.mutable_reconcile()->add_cut_files(file.value);
    if (step.reconcile().cut_files_size() < kRestoreFilesPerPage) continue;
    RETURN_IF_ERROR(Propose(std::exchange(step, {})));
  }
  for (const auto& [id, group] : map_->groups) {
    v1::PlacementGroup& restored = *step.mutable_reconcile()->add_groups() =
        PlanRestoredGroup(group, tallies_[id], map_->CopiesOf(group), disks);
    // A group that lacks parts decodes them, if enough others of its set have more.
    uint32_t fuller = 0;
    for (const v1::PlacementGroup* other : SiblingsOf(map_->pools, map_->groups, group)) {
      fuller += tallies_[PgId(other->id())].chunks > tallies_[id].chunks ? 1 : 0;
    }
    if (fuller > 0 && !restored.members().empty() &&
        fuller >= map_->pools.at(PoolId(group.pool())).code().data_parts()) {
      restored.mutable_members(0)->set_rebuilds(true);
    }
    if (step.reconcile().groups_size() < kRestoredGroupsPerCommand) continue;
    RETURN_IF_ERROR(Propose(std::exchange(step, {})));
  }
  if (step.has_reconcile()) RETURN_IF_ERROR(Propose(step));
  for (const auto& [id, disk] : disks_) {
    (*finish_.mutable_scrub_orders())[id.value] = parts_.registry->Counters(id).scrub.order();
  }
  *step.mutable_finish() = finish_;
  return Propose(std::move(step));
}

Status RestoreScan::Propose(v1::RestoreCommand step) {
  v1::Command command;
  command.set_only_in_term(term_.value);
  *command.mutable_restore() = std::move(step);
  Status status = StatusOfOutcome(parts_.state->ProposeAndWait(std::move(command)));
  return status;
}

Result<v1::CheckRestoreResponse> RestoreScan::Next() {
  if (!page_.absent_disks().empty()) return page_;
  if (parts_.state->ServingTerm() != term_) {
    return Fail(ErrorCode::kNotFound, "the leader has changed; run the command again");
  }
  for (int steps = 0; steps < kRestoreStepsPerPage && !page_.end(); ++steps) {
    RETURN_IF_ERROR(Step());
    if (page_.affected_files_size() >= kRestoreFilesPerPage) break;
    if (request_.confirm() && page_.set_aside_copies() >= kSetAsidePerPage) break;
  }
  NameFiles();
  if (request_.confirm()) RETURN_IF_ERROR(ApplyPage());
  unusable_.clear();
  cuts_.Clear();
  return std::exchange(page_, {});
}

}  // namespace cairn
