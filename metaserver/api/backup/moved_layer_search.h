// Finds the layers to which chunks have moved since a backup (rule E10). It lists the chunks of
// moved layers, and, if the restored rows lack any, the chunks from which they came.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "cairn/v1/backup.pb.h"
#include "metaserver/api/backup/disk_inventory.h"
#include "namespace/rows/read_view.h"
#include "namespace/runs.h"

namespace cairn {

// Returns whether the moved chunks show that their file has changed since the backup.
// REQUIRES: `view` has not adopted them yet.
Result<bool> HasChangedSinceBackup(const ReadView& view,
                                   const v1::RestoreCommand::MovedLayers& moved);

// Thread-compatible. Calls block on the chunkservers.
class MovedLayerSearch {
 public:
  // `inspector` must outlive it.
  MovedLayerSearch(ChunkInspector& inspector, std::map<ServerId, v1::ServerRecord> disks,
                   std::map<PoolId, v1::Pool> pools);

  bool is_done() const { return inventory_ == nullptr; }
  // Takes one stored chunk.
  Status Step(const ReadView& view);

  // Returns what has to be adopted, in commands of a moderate size. REQUIRES: it is done.
  Result<std::vector<v1::RestoreCommand>> Plan(const ReadView& view) const;

 private:
  struct Found {
    v1::RestoreCommand::MovedLayers::Layer layer;  // With the chunks that can be read.
    uint64_t chunks = 0;                           // With those that have too few parts.
    uint32_t last_chunk = 0;
    uint32_t parts_of_last = 0;
  };

  void Note(const v1::StoredChunk& copy);
  Status FindOrigins(const ReadView& view);
  Result<v1::RestoreCommand::MovedLayers> PlanFamily(const ReadView& view, InodeId newest_known,
                                                     const std::set<InodeId>& members) const;

  ChunkInspector& inspector_;
  const std::map<ServerId, v1::ServerRecord> disks_;
  std::map<PoolId, v1::Pool> pools_;
  std::unique_ptr<DiskInventory> inventory_;
  bool lists_origins_ = false;
  std::map<InodeId, Found> found_;
  // The layers of each origin that need a change, by the newest one that the rows know.
  std::map<InodeId, std::set<InodeId>> families_;
  std::set<InodeId> origins_;
};

}  // namespace cairn
