// The Admin calls that order moves and report on them. Both may take long, and need the leader.
#pragma once

#include "cairn/v1/layouts.pb.h"
#include "metaserver/leader/moves/layer_mover.h"
#include "metaserver/leader/moves/load_limit.h"

namespace cairn {

struct ApplyPage;

// Its arguments must outlive it. Thread-safe.
class MoveAdmin {
 public:
  MoveAdmin(MoveParts parts, LayerCollectorParts::RecallAndPropose recall_and_propose,
            const LayerMover& mover, const LoadLimit& load_limit)
      : parts_(std::move(parts)),
        recall_and_propose_(std::move(recall_and_propose)),
        mover_(mover),
        load_limit_(load_limit) {}

  Result<v1::ApplyLayoutResponse> Apply(const v1::ApplyLayoutRequest& request) const;
  Result<v1::LayoutStatus> Describe() const;
  MoveReport report() const { return mover_.report(); }

 private:
  Status OrderMoves(ApplyPage& page) const;

  const MoveParts parts_;
  const LayerCollectorParts::RecallAndPropose recall_and_propose_;
  const LayerMover& mover_;
  const LoadLimit& load_limit_;
};

}  // namespace cairn
