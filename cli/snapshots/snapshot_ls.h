// `cairn snapshot ls` and `versions` (docs/operations/snapshots.md).
#pragma once

#include <string>

#include "cairn/v1/snapshots.pb.h"
#include "cli/output/output.h"
#include "cli/verb.h"

namespace cairn {

// Adds `KEY_base64` for a name that JSON cannot hold.
Json JsonWithName(const std::string& name, const std::string& key = "name");
Json JsonOfSnapshot(const v1::SnapshotInfo& snapshot);

void AddSnapshotLsVerb(CLI::App& snapshot, Action& chosen);
void AddSnapshotVersionsVerb(CLI::App& snapshot, Action& chosen);

}  // namespace cairn
