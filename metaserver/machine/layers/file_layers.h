// The layers of one file: which a token names, and how they come to be shared (rule S3). Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "cairn/v1/command.pb.h"
#include "metaserver/machine/rows/layer_rows.h"
#include "namespace/runs.h"

namespace cairn {

// A file with more layers is copied instead of cloned, so that clones of clones stay quick to read.
inline constexpr int kMostLayersToClone = 64;

// Returns the number under which the file's own chunks are stored, or 0 if it has none. Only those
// are trimmed and removed with it. REQUIRES: it is a live file.
InodeId TopLayerOf(InodeId inode, const v1::FileMap& file);

// Sets `era`, `top`, `bases` and `layout`. It reads no row for a live file without `layers`, and
// otherwise `file` must come from `view`. A file in a snapshot gets no top.
Status DescribeLayers(const ReadView& view, InodeId inode, const v1::FileMap& file,
                      v1::TokenClaims& claims);

// A layer of a file, and the chunks of the file that a read may look for in it.
struct LayerSpan {
  InodeId id;
  v1::Layout layout;
  ChunkRuns runs;
};
// The highest layer comes first.
Result<std::vector<LayerSpan>> ListLayerSpans(const ReadView& view, InodeId inode,
                                              const v1::FileMap& file);

// Only a prepared file can be written, because only its tokens are of the present era.
bool IsPreparedForWrite(InodeId inode, const v1::FileMap& file, const v1::Books& books);
// Prepares and stores the file, unless it is prepared. Returns true if it has got a new top layer.
// Its generation and version have then risen, so that every mount asks for a new token, and no
// other may have had a lease or a delegation of it.
Result<bool> PrepareWrite(v1::InodeRecord& file, MetadataTransaction& txn);

// No token that may write the file is valid, and all its bytes are on disk.
bool IsCold(const v1::FileMap& file, uint64_t synced_era);
// The new or empty `target` comes to show the first `length` bytes of `source`, which must be cold.
// The source is a live file, one in a snapshot, or a row that keeps its bytes by KeepBytes(). This
// sets the size and the layout of the target, and the caller then adds or stores it. It may change
// the source's row. REQUIRES: the writers of a live source are recalled.
Status ShareBytes(const v1::InodeRecord& source, uint64_t length, v1::InodeRecord& target,
                  MetadataTransaction& txn);

// For a RowObserver. Returns a copy of `stored` whose bytes `user` keeps as they are. `next` is
// what the file is about to become, and gives up its top layer for that.
Result<v1::InodeRecord> KeepBytes(const v1::InodeRecord& stored, v1::InodeRecord* next,
                                  const LayerUser& user, MetadataTransaction& txn);
Status ReleaseBytes(const v1::InodeRecord& kept, const LayerUser& user, MetadataTransaction& txn);

// Makes the top layer of a live file a frozen one, if it has one, and stores the file.
// REQUIRES: nobody has written bytes that are still to be committed.
Status FreezeTopLayer(v1::InodeRecord& file, MetadataTransaction& txn);
// Returns whether a living session has said that it writes. A recall does not end that.
Result<bool> HasWriter(const ReadView& view, InodeId file);

// This is the last observer of each change of a regular file. It applies new cuts to the
// base, keeps the file among the users of that, and sets its move timer.
Status FollowLayers(const v1::InodeRecord* stored, v1::InodeRecord* next, MetadataTransaction& txn);

}  // namespace cairn
