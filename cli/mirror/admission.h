// Decides whether a pass may write to a target, and takes over one that is not yet the mirror's.
#pragma once

#include <string>

#include "cli/copy/copy_report.h"
#include "cli/mirror/mirror_target.h"

namespace cairn::mirroring {

struct Mirror {
  CairnDirectory source;
  v1::MirrorStatus status;

  static Result<Mirror> Open(const std::string& directory, const std::string& name);
  const std::string& name() const { return status.name(); }
  bool Owns(const TargetState& state) const {
    return state.source == source.id() && state.mirror == name();
  }
};

// Creates a missing directory for the first pass only. Later it is more likely not mounted.
Result<MirrorTarget> OpenOrCreateTarget(const Mirror& mirror, const std::string& path,
                                        bool rolls_back);

// Fails with the reason if a pass must not touch the target. It changes nothing.
Status CheckAdmission(const Mirror& mirror, const MirrorTarget& target, bool rolls_back);

// Locks the target, and returns its state as the mirror's. After a failover in the other direction,
// the target goes back to the last snapshot that both sides have.
Result<TargetState> Admit(const Mirror& mirror, MirrorTarget& target, bool rolls_back,
                          copying::CopyReport& report);

}  // namespace cairn::mirroring
