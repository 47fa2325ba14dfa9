// Who needs the chunks of an inode. The reaper, fsck and a restore ask only this, so whatever else
// comes to keep chunks alive has to be added here alone (rule C11).
#pragma once

#include "cairn/v1/records.pb.h"
#include "common/ids.h"
#include "common/status.h"
#include "namespace/rows/read_view.h"

namespace cairn {

enum class ChunkNeed {
  kNobody,    // There is no such regular file, so no chunk belongs to it.
  kReaper,    // The file has no name and no holder, and its chunks are being removed.
  kOpenFile,  // It has no name, but a session holds it open. Its chunks may go at any moment.
  kFile,      // It has a name, so every chunk that it lists must exist.
};

// `record` is the inode's row in `view`, or null if it has none.
Result<ChunkNeed> FindChunkNeed(const ReadView& view, InodeId inode, const v1::InodeRecord* record);

}  // namespace cairn
