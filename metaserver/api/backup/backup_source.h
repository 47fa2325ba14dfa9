// Produces the records of one backup from one view of the rows.
//
// A restore has to know which chunks were written after the backup. Every group is therefore
// moved to a new epoch first, and the view is taken once no server can write in an older one. The
// saved group rows carry that epoch: a chunk of an older epoch has not been written since.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "cairn/v1/backup.pb.h"
#include "common/clock.h"
#include "metaserver/leader/disks/metadata_guard.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"
#include "metaserver/store/view_rows.h"

namespace cairn {

// Returns the next rows that belong in a backup, and none at the end. A group is saved with its
// value in `epochs`, or else with 0, which says that it may have been written in any epoch.
Result<v1::SnapshotBlock> ReadBackupBlock(RowSource& rows, const std::map<PgId, uint64_t>& epochs);

// Thread-compatible. Everything given to it must outlive it.
class BackupSource {
 public:
  BackupSource(ReplicatedState& state, MapCache& maps, const MetadataGuard& guard,
               const Clock& clock, std::string id)
      : state_(state), maps_(maps), guard_(guard), clock_(clock), id_(std::move(id)) {}

  // Advances the epochs; blocks on the log. kReadOnly: the cluster is being restored.
  Status Begin();
  // The next record, or how long to wait for the first one. REQUIRES: Begin() has succeeded.
  Result<v1::SaveSnapshotResponse> Next();

 private:
  Status DropUnconfirmedEpochs();
  Status ReadHeader(v1::SnapshotHeader& header);

  ReplicatedState& state_;
  MapCache& maps_;
  const MetadataGuard& guard_;
  const Clock& clock_;
  const std::string id_;
  std::map<PgId, uint64_t> epochs_;
  BootTime leases_end_;
  std::unique_ptr<ViewRows> rows_;
  uint64_t row_count_ = 0;
};

}  // namespace cairn
