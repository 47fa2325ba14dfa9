// Finds out who shows the blocks of a frozen layer, and how many blocks a set of them hides.
#pragma once

#include <optional>
#include <vector>

#include "metaserver/leader/reclaim/fold_round.h"
#include "metaserver/machine/rows/layer_rows.h"

namespace cairn {

// A file, a saved row or a trash entry above a layer. Where the search was cut short, it is a layer
// that stands for all above it. In doubt a viewer shows more than it really does.
struct LayerViewer {
  LayerUser user;
  v1::FoldChunksRequest::Viewer view;

  bool ShowsAll() const { return view.layers().empty() && !view.has_length(); }
};

// With kRows the users' rows are counted too, which may step over many tombstones.
enum class UserCheck { kCount, kRows };

// kCorruption: a layer has other users than it counts.
Result<std::vector<LayerViewer>> FindViewers(const ReadView& view, InodeId layer,
                                             UserCheck check = UserCheck::kCount);

// Returns the order to prune what these viewers hide, or nullopt if one of them shows everything.
std::optional<LayerFold> MakePrune(InodeId id, const v1::LayerRecord& layer,
                                   const std::vector<LayerViewer>& viewers);

struct HiddenBlocks {
  bool is_complete = true;  // False if a disk has not answered.
  uint64_t size_bytes = 0;  // Of one copy.
  ChunkRuns chunks;         // The chunks that have any.
};

// Asks the primaries what each prune would free. Blocks, and ends early if `is_wanted` says no.
std::vector<HiddenBlocks> CountHiddenBlocks(const MapSnapshot& map, const MergeCall& call,
                                            const std::vector<LayerFold>& prunes,
                                            const std::function<bool()>& is_wanted);

// Returns the size of all copies or parts.
uint64_t DiskBytesOf(const MapSnapshot& map, const v1::Layout& layout, uint64_t size_bytes);

}  // namespace cairn
