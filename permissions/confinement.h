// Whom a confined mount may speak for. The leader enforces it, and a mount with a delegation keeps
// to it, because the leader would refuse a change that the mount has answered already.
#pragma once

#include "cairn/v1/common.pb.h"

namespace cairn {

// Replaces the user and the groups that the export squashes.
void SquashCaller(const v1::Export& rule, v1::Caller& caller);

// Returns whether a file that the mount writes may keep its set-id bits, which only root's may.
inline bool KeepsSetId(const v1::Confinement& confinement) {
  return !confinement.has_user() && confinement.export_rule().squash() == v1::SQUASH_NONE;
}

// Returns whether the leader takes the caller as it is.
bool SpeaksFor(const v1::Confinement& confinement, const v1::Caller& caller);

}  // namespace cairn
