// Records the steps of moves (decision 0071). Pure. layer_steps.h runs them.
//
//   kind           what it does
//   PLACE_FILE     gives a file the placement of its directory; its top is due if that has to move
//   PLACE_LAYER    gives a frozen layer a wish that is due, or redirects its move
//   MERGE_LAYERS   begins a move of all layers from this one down to `lowest_layer`
//   FILE_DUE       freezes the file's top, with a wish that is due; its writers have been recalled
//   POSTPONE_FILE  restarts the timer of a file that has changed since it was set
//   LAYER_DUE      makes a layer's wish due
//   BEGIN_MOVE     puts a new, empty layer below the sources
//   ADVANCE_MOVE   commits a cursor: the new layer counts before it, and the sources from it on
//   END_MOVE       makes the sources folded layers, which the collector empties and splices
//
// The three steps of timers carry the timer's time as their cursor.
#pragma once

#include "cairn/v1/chunk.pb.h"
#include "cairn/v1/command.pb.h"
#include "metaserver/machine/layers/move_choice.h"

namespace cairn {

Status PlaceFile(InodeId id, const v1::FilePlacement& placement, MetadataTransaction& txn);
// A place without a pool withdraws the layer's wish.
Status PlaceLayer(InodeId id, const v1::PoolPlace& place, MetadataTransaction& txn);
Status MergeLayers(InodeId highest, InodeId lowest, const v1::PoolPlace& place,
                   MetadataTransaction& txn);
Status FireFileTimer(const v1::Command& command, const v1::LayerCommand::Step& step,
                     MetadataTransaction& txn);
Status FireLayerTimer(const v1::LayerCommand::Step& step, MetadataTransaction& txn);

Status BeginMove(const MoveChoice& move, MetadataTransaction& txn);
// For ADVANCE_MOVE and END_MOVE. `layer` is the row of the new layer.
Status AdvanceMove(const v1::LayerCommand::Step& step, v1::LayerRecord& layer,
                   MetadataTransaction& txn);

// Returns what all orders of a move have in common. For the chunks from the cursor on, it never
// changes (rule E2).
Result<v1::MoveOrder> DescribeMove(const ReadView& view, InodeId id, const v1::LayerRecord& layer);

}  // namespace cairn
