#include "metaserver/machine/cluster/restore.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/cluster_version.h"
#include "metaserver/machine/cluster/group_checks.h"
#include "metaserver/machine/cluster/operations.h"
#include "metaserver/machine/cluster/recover_appends.h"
#include "metaserver/machine/feed/feed_writer.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/moved_layers.h"
#include "metaserver/machine/rows/add_event.h"
#include "namespace/operations/drop_link.h"
#include "namespace/operations/extenders.h"
#include "namespace/pools.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "namespace/runs.h"

namespace cairn {
namespace {

void AddRestoreEvent(const char* code, std::string text, const v1::Time& time,
                     MetadataTransaction& txn) {
  AddEvent(MakeEvent("warning", code, "cluster " + txn.state().cluster_id(), std::move(text)), time,
           txn);
}

// The counters are the backup's; the position in the log and the metaservers are this group's.
Status LoadBackupHeader(const v1::RestoreCommand::Load& load, const v1::Time& time,
                        MetadataTransaction& txn) {
  v1::StateRecord state = load.request().record().header().state();
  if (state.cluster_id().empty() || state.cluster_id() == load.request().cluster_id()) {
    return Status(ErrorCode::kInvalidArgument, "a backup must be restored under a new cluster id");
  }
  const v1::StateRecord& own = txn.state();
  v1::RestoreState& restore = *state.mutable_restore();
  restore.Clear();
  restore.set_source_cluster(state.cluster_id());
  restore.set_snapshot_id(load.request().snapshot_id());
  restore.set_first_new_server(state.next_server());
  restore.set_rebuild(load.request().record().header().has_origin());
  state.add_former_clusters(state.cluster_id());
  state.set_cluster_version(std::max(state.cluster_version(), kRestoreClusterVersion));
  if (state.has_books()) {
    v1::Books& books = *state.mutable_books();
    RestartFeed(time, books);
    // The log begins anew, and the tokens of locks must go on rising (rule T6).
    books.set_token_floor(std::max(books.revision(), books.token_floor() + state.applied_index()));
    // A cluster that has never kept bytes stays in era 0. A disk forgets the era when it starts.
    if (books.era() != 0) books.set_era(books.era() + kRestoreEraStep);
  }
  state.clear_cluster_id();
  state.clear_newer_disk();
  state.set_applied_term(own.applied_term());
  state.set_applied_index(own.applied_index());
  state.set_state_hash(own.state_hash());
  state.set_metaservers(own.metaservers().empty() ? load.membership() : own.metaservers());
  state.set_next_metaserver(load.last_metaserver() + 1);
  txn.mutable_state() = std::move(state);
  return OkStatus();
}

Status LoadBackupRow(const v1::SnapshotBlock::Row& row, MetadataTransaction& txn) {
  const std::string& key = row.key();
  const bool bad_disk_row =
      key.starts_with(schema::kDiskPrefix) && row.value().size() != sizeof(uint64_t);
  // The readers of rows take numbers out of their keys without looking at the length.
  if (!IsWholeKey(key) || !FindRowKind(key)->is_in_backup || bad_disk_row) {
    return Status(ErrorCode::kCorruption, "the backup contains an unexpected metadata row");
  }
  if (key.starts_with(schema::kInodePrefix)) {
    v1::InodeRecord inode;
    RETURN_IF_ERROR(ParseRow(key, row.value(), inode));
    if (IsRegularFile(inode) && !IsChunkSize(inode.file().layout().chunk_size())) {
      return Status(ErrorCode::kCorruption, "the backup contains a file without a chunk size");
    }
  }
  if (key.starts_with(schema::kLayerPrefix)) {
    v1::LayerRecord layer;
    RETURN_IF_ERROR(ParseRow(key, row.value(), layer));
    if (layer.state() != v1::LayerRecord::TOP && !IsChunkSize(layer.layout().chunk_size())) {
      return Status(ErrorCode::kCorruption, "the backup contains a layer without a chunk size");
    }
  }
  if (key.starts_with(schema::kServerPrefix)) {
    v1::ServerRecord server;
    RETURN_IF_ERROR(ParseRow(key, row.value(), server));
    server.clear_incarnation();  // No process gets a lease before it has joined this cluster.
    server.clear_stamp();        // The restore itself compares the disks with the rows.
    server.clear_damage();
    txn.Put(key, server);
  } else {
    txn.PutBytes(key, row.value());
  }
  return OkStatus();
}

Status EndBackupLoad(const v1::Command& command, MetadataTransaction& txn) {
  RETURN_IF_ERROR(LoadDirectory(txn, kRootInode));
  v1::StateRecord& state = txn.mutable_state();
  state.set_cluster_id(command.restore().load().request().cluster_id());
  state.mutable_restore()->set_phase(v1::RestoreState::WAITING);
  AddRestoreEvent("RESTORE_LOADED",
                  "loaded from a backup of cluster " + state.restore().source_cluster(),
                  command.time(), txn);
  return OkStatus();
}

Status LoadBackupRecord(const v1::Command& command, MetadataTransaction& txn) {
  const v1::LoadSnapshotRequest& request = command.restore().load().request();
  const v1::StateRecord& state = txn.state();
  if (state.has_restore() && state.restore().snapshot_id() != request.snapshot_id()) {
    return Status(
        ErrorCode::kWrongCluster,
        "these metaservers hold another backup: restart them with new directories. If that restore "
        "was confirmed, keep the current directories, which contain the metadata of all files");
  }
  const uint64_t loaded = state.restore().records_loaded();
  if (request.position() < loaded) return OkStatus();
  if (!state.cluster_id().empty()) {
    return Status::Error(ErrorCode::kWrongCluster, "these metaservers already belong to cluster {}",
                         state.cluster_id());
  }
  const v1::SnapshotRecord& record = request.record();
  if (request.position() > loaded || record.has_header() != (loaded == 0)) {
    return Status::Error(ErrorCode::kInvalidArgument, "record {} of the backup is out of order",
                         request.position());
  }
  if (record.has_header()) {
    RETURN_IF_ERROR(LoadBackupHeader(command.restore().load(), command.time(), txn));
  }
  for (const auto& row : record.block().rows()) RETURN_IF_ERROR(LoadBackupRow(row, txn));
  if (record.has_end()) RETURN_IF_ERROR(EndBackupLoad(command, txn));
  txn.mutable_state().mutable_restore()->set_records_loaded(loaded + 1);
  return OkStatus();
}

Status BeginRestoreConfirm(const v1::RestoreCommand::BeginConfirm& begin,
                           MetadataTransaction& txn) {
  for (const uint32_t disk : begin.removed_disks()) {
    const std::string key = schema::ServerKey(ServerId(disk));
    ASSIGN_OR_RETURN(const auto server, LoadRow<v1::ServerRecord>(txn, key));
    if (!server) continue;
    txn.Erase(key);
    txn.Erase(schema::DiskKey(server->disk_uuid()));
  }
  txn.mutable_state().mutable_restore()->set_phase(v1::RestoreState::CONFIRMING);
  return OkStatus();
}

// The chunks of a frozen layer may have stamps of the old cluster too.
Status RaiseRestoredLayer(InodeId id, const ChunkRuns& more, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(auto layer, FindLayer(txn, id));
  if (!layer || layer->state() == v1::LayerRecord::TOP) return OkStatus();
  layer->set_generation(layer->generation() + kRestoreGenerationStep);
  AddRuns(*layer->mutable_runs(), more);
  StoreLayer(id, *layer, txn);
  return OkStatus();
}

// Bytes past the size are treated like those of a mount that died (rule L5). A cut that cannot be
// recorded yet stays due, and is made before the file grows.
Status CutRestoredFile(InodeId id, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(auto inode, FindInodeRow(txn, id));
  if (!inode || !IsRegularFile(*inode)) return OkStatus();
  inode->mutable_file()->set_generation(inode->file().generation() + kRestoreGenerationStep);
  // The mounts of the old cluster may have written after the backup.
  RETURN_IF_ERROR(AddExtender(id, kGoneSession, {}, txn));
  const Result<bool> cut = CutForTheGone(*inode, txn);
  if (!cut && cut.error().code() != ErrorCode::kBusy) return cut.error();
  const InodeId top = TopLayerOf(id, inode->file());
  txn.StoreInode(*inode);
  // A snapshot that holds the file has just frozen its top, with the generation from before.
  return top == InodeId() ? OkStatus() : RaiseRestoredLayer(top, {}, txn);
}

Status ReconcileRestore(const v1::RestoreCommand::Reconcile& reconcile, const v1::Time& time,
                        MetadataTransaction& txn) {
  for (const v1::Pool& pool : reconcile.pools()) RETURN_IF_ERROR(AdoptPool(pool, txn));
  for (const auto& moved : reconcile.moved()) RETURN_IF_ERROR(AdoptMovedLayers(moved, txn));
  for (const v1::RecoverAppendsCommand& appends : reconcile.appends()) {
    RETURN_IF_ERROR(CommitAppendRecord(appends, time, txn));
  }
  for (const uint64_t inode : reconcile.cut_files()) {
    RETURN_IF_ERROR(CutRestoredFile(InodeId(inode), txn));
  }
  for (const v1::RestoreCommand::GrownLayer& layer : reconcile.layers()) {
    RETURN_IF_ERROR(RaiseRestoredLayer(InodeId(layer.id()), layer.runs(), txn));
  }
  for (v1::PlacementGroup group : reconcile.groups()) {
    if (!group.lost()) RETURN_IF_ERROR(CheckMembers(group, txn));
    group.set_changed_at(txn.state().map_version());
    txn.Put(schema::GroupKey(PgId(group.id())), group);
  }
  return OkStatus();
}

// Does for the old cluster's mounts what the end of a session does for one.
Status ReleaseOldSessions(MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto written, LoadKeys(txn, schema::kExtendPrefix, schema::KeyInode));
  for (const InodeId inode : written) RETURN_IF_ERROR(CutRestoredFile(inode, txn));
  std::vector<std::pair<InodeId, SessionId>> held;
  const auto collect = [&](std::string_view key, const v1::OrphanRecord& orphan) {
    const InodeId inode = schema::KeyInode(key);
    for (const uint64_t holder : orphan.holders()) held.emplace_back(inode, SessionId(holder));
  };
  RETURN_IF_ERROR(VisitRows<v1::OrphanRecord>(txn, schema::kOrphanPrefix, collect));
  for (const auto& [inode, session] : held) RETURN_IF_ERROR(ReleaseHolder(inode, session, txn));
  return OkStatus();
}

// A backup has no locks, so ephemeral files go and jobs that were taken come again.
Status EndOldLocks(MetadataTransaction& txn) {
  const auto note = [&](std::string_view key, const auto& record) {
    if (record.lock_index() != 0) txn.NoteLocks(schema::KeyInode(key));
  };
  RETURN_IF_ERROR(VisitRows<v1::LifeRecord>(txn, schema::kLifePrefix, note));
  return VisitRows<v1::JobRecord>(txn, schema::kJobPrefix, note);
}

Status FinishRestore(const v1::Command& command, MetadataTransaction& txn) {
  const v1::RestoreCommand::Finish& finish = command.restore().finish();
  RETURN_IF_ERROR(ReleaseOldSessions(txn));
  RETURN_IF_ERROR(EndOldLocks(txn));
  for (const auto& [disk, order] : finish.scrub_orders()) {
    const std::string key = schema::ServerKey(ServerId(disk));
    ASSIGN_OR_RETURN(auto server, LoadRow<v1::ServerRecord>(txn, key));
    if (!server) continue;
    server->set_scrub_order(std::max(server->scrub_order(), order));
    txn.Put(key, *server);
  }
  v1::StateRecord& state = txn.mutable_state();
  state.set_next_inode(std::max(state.next_inode(), finish.last_inode() + 1));
  // A chunk remembers its last write by session, and would take an equal number for a retry.
  state.set_next_session(std::max(state.next_session(), finish.last_session() + 1));
  state.set_next_group(std::max(state.next_group(), finish.last_group() + 1));
  state.clear_restore();
  AddRestoreEvent("RESTORE_CONFIRMED", "the cluster is in service", command.time(), txn);
  return OkStatus();
}

Status RunRestoreStep(const v1::Command& command, MetadataTransaction& txn) {
  const v1::RestoreCommand& step = command.restore();
  if (step.has_load()) return LoadBackupRecord(command, txn);
  const v1::RestoreState::Phase phase = txn.state().restore().phase();
  if (step.has_begin_confirm() && phase != v1::RestoreState::LOADING) {
    return BeginRestoreConfirm(step.begin_confirm(), txn);
  }
  if (phase == v1::RestoreState::CONFIRMING) {
    if (step.has_reconcile()) return ReconcileRestore(step.reconcile(), command.time(), txn);
    if (step.has_finish()) return FinishRestore(command, txn);
  }
  return Status(ErrorCode::kNotFound, "no restore is being confirmed");
}

}  // namespace

std::vector<std::string> ReplacedClusters(const v1::StateRecord& state) {
  std::vector<std::string> replaced(state.former_clusters().begin(), state.former_clusters().end());
  // Until the confirmation begins, the old cluster can have its disks back.
  if (state.has_restore() && state.restore().phase() != v1::RestoreState::CONFIRMING) {
    std::erase(replaced, state.restore().source_cluster());
  }
  return replaced;
}

Status RestoreNotConfirmed() {
  return Status(ErrorCode::kReadOnly,
                "this cluster is being restored from a backup and is unavailable until you run "
                "'cairn meta backup confirm'");
}

Result<v1::Outcome> Restore(const v1::Command& command, MetadataTransaction& txn) {
  RETURN_IF_ERROR(RunRestoreStep(command, txn));
  txn.mutable_state().set_map_version(txn.state().map_version() + 1);
  return v1::Outcome();
}

}  // namespace cairn
