// Carries out the leader's order to store one chunk of some layers in a new layer of another pool
// (decision 0071). It also counts hidden blocks for layers that lie in several groups.
#pragma once

#include "chunkserver/replication/read/foreign_layers.h"
#include "chunkserver/replication/write/fold_plan.h"

namespace cairn {

using FoldCall = Call<v1::FoldChunksRequest, v1::FoldChunksResponse>;

// Every attempt stores the same bytes (rule E2). So a move may stop at any point, be repeated, and
// run beside a repetition of itself. Thread-safe.
class MovePath {
 public:
  MovePath(LayerCalls& calls, ForeignLayers& layers)
      : parts_(calls.parts()), calls_(calls), layers_(layers) {}

  // REQUIRES: the request has passed the checks of service/request_checks.h.
  // kIoError: a source has lost a block, or its replicas differ.
  void Move(const FoldCall& call);
  // Counts one fold that has a layout. It blocks.
  Status Count(const FoldOrder& fold, bool is_prune, v1::FoldChunksResponse& sums);

 private:
  class Attempt;

  const ReplicationParts& parts_;
  LayerCalls& calls_;
  ForeignLayers& layers_;
};

}  // namespace cairn
