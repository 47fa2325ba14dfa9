// The chunks of several disks as one stream in the order of their ids. It holds one page per disk.
#pragma once

#include <map>
#include <vector>

#include "metaserver/api/backup/restore_plan.h"
#include "metaserver/reports/fsck/chunk_inspector.h"

namespace cairn {

// Thread-compatible. Calls block on the chunkservers; kBusy names a disk that did not answer.
class DiskInventory {
 public:
  // `inspector` must outlive it.
  DiskInventory(ChunkInspector& inspector, const std::map<ServerId, v1::ServerRecord>& disks,
                ChunkId after = {});

  // The pools that disks have saved. They send them if `after` is the last chunk of a number.
  const std::vector<v1::Pool>& pools() const { return pools_; }

  // All copies of the next chunk; none at the end.
  Result<ChunkCopies> FetchNext();
  Status SetAside(ServerId disk, const v1::SetAsideRequest& request);

 private:
  struct Cursor {
    v1::ServerRecord disk;
    v1::ListStoredResponse page;
    int next = 0;
    ChunkId last;  // of all pages so far
  };
  Status FetchPage(Cursor& cursor);

  ChunkInspector& inspector_;
  std::map<ServerId, Cursor> cursors_;
  std::vector<v1::Pool> pools_;
};

}  // namespace cairn
