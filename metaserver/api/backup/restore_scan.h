// One comparison of the restored files with the chunks on the disks, a page at a time. Its memory
// grows with the number of groups, of disks and of files that were folded since the backup.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "cairn/v1/backup.pb.h"
#include "metaserver/api/backup/disk_inventory.h"
#include "metaserver/api/backup/moved_layer_search.h"
#include "metaserver/api/backup/restored_layer.h"
#include "metaserver/leader/disks/metadata_guard.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/machine/rows/layer_rows.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Everything must outlive its users.
struct BackupParts {
  ReplicatedState* state = nullptr;
  MapCache* maps = nullptr;
  ServerRegistry* registry = nullptr;
  ChunkInspector* inspector = nullptr;
  const Clock* clock = nullptr;
  const MetadataGuard* guard = nullptr;
};

// Thread-compatible. Calls block on the log and on chunkservers.
class RestoreScan {
 public:
  RestoreScan(const BackupParts& parts, v1::CheckRestoreRequest request)
      : parts_(parts), request_(std::move(request)) {}

  // kNotFound: no restore waits. kBusy: the disks have not all taken the new cluster id yet.
  Status Begin();
  // When confirming, the last page puts the cluster into service.
  // REQUIRES: all calls so far have succeeded, and no page was the last.
  Result<v1::CheckRestoreResponse> Next();

 private:
  Status FindDisks();
  Status BeginConfirm();
  Status SearchMovedLayers();
  Status AdoptMovedLayers();
  Status AdoptInMemory(const std::vector<v1::RestoreCommand>& commands);
  // Returns the rows with the moved layers.
  std::shared_ptr<const ReadView> View() const;
  // Takes one chunk or finishes one file or layer.
  Status Step();
  void NoteNumbers();
  void CountOrphan();
  Status CompareWithLayer(RestoredLayer& layer);
  Status FinishLayer(RestoredLayer& layer);
  Status ReportNextHolder();
  void NameFiles();
  Status ApplyPage();
  Status Finish();
  Status Propose(v1::RestoreCommand step);

  const BackupParts parts_;
  const v1::CheckRestoreRequest request_;
  Term term_;
  std::shared_ptr<const MapSnapshot> map_;
  std::map<ServerId, v1::ServerRecord> disks_;
  std::unique_ptr<MovedLayerSearch> search_;  // It comes first, and is null afterwards.
  std::map<InodeId, ChunkVerdict::Kind> adopted_;
  // A scan that does not confirm adopts the moved layers in these.
  std::unique_ptr<ReadView> stored_rows_;
  std::shared_ptr<MetadataTransaction> changed_rows_;
  std::unique_ptr<DiskInventory> inventory_;
  ChunkCopies copies_;  // of the next chunk
  std::vector<RestoredLayer> layers_;
  size_t next_layer_ = 0;
  std::optional<InodeId> next_number_ = InodeId();  // It follows those, and is unset at the end.
  FoldedChunks folded_;
  v1::RestoredFile damage_;            // of the last affected layer
  std::vector<LayerUser> unreported_;  // Its holders may fill many pages.
  // A frozen layer may have bytes past their sizes now. They are cut when their tops are judged.
  std::set<InodeId> files_over_changes_;
  std::map<PgId, GroupTally> tallies_;
  v1::RestoreCommand::Finish finish_;
  uint64_t last_orphan_ = 0;  // the inode of the last chunk that had no file
  // These describe the current page.
  v1::CheckRestoreResponse page_;
  std::map<ServerId, v1::SetAsideRequest> unusable_;
  v1::RestoreCommand cuts_;
};

}  // namespace cairn
