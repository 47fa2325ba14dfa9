// Decides how a marked layer gives room back, and records each step (rules S6 and S7). Pure.
//
//   kind        when                                    before the command, the leader has to
//   REMOVE      nobody uses it                          remove its chunks
//   BEGIN_FOLD  one layer or one file alone uses it
//   END_FOLD    it is folding                           trim it, copy `upper` into it, and sync it
//   ADVANCE     in place of END_FOLD                    do that for the chunks before the cursor
//   RELEASE     its cursor has advanced                 remove its chunks before the cursor
//   EMPTY       it is folded                            remove its chunks
//   SPLICE      it is empty, and has one such user
//   THAW        its one user is a file without a top
//   FREEZE      its one user is a file with a top       recall that file
//   BEGIN_MOVE  move_choice.h has chosen a move
//   END_MOVE    it is the new layer of a move           store the chunks of its sources in it
//   REST        otherwise
#pragma once

#include <cstdint>

#include "cairn/v1/command.pb.h"
#include "metaserver/machine/layers/move_choice.h"
#include "metaserver/machine/rows/layer_rows.h"

namespace cairn {

struct LayerPlan {
  v1::LayerCommand::Step step;
  // The step waits until this era and this fence have passed. The era may have to be raised first.
  uint64_t after_era = 0;
  uint64_t after_fence = 0;
  v1::LayerRecord layer;
  InodeId upper;  // It is 0 if END_FOLD only trims.
  v1::LayerRecord upper_layer;
  MoveChoice move;  // For BEGIN_MOVE.
};

Result<LayerPlan> PlanLayerStep(const ReadView& view, InodeId layer);

Result<v1::Outcome> RunLayerCommand(const v1::Command& command, MetadataTransaction& txn);

// Returns whether the layer's fold cannot begin before its file's writers have stored their
// buffers.
bool AwaitsFreeze(const ReadView& view, InodeId layer);

}  // namespace cairn
