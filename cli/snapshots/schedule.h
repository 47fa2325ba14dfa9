// Sets and shows the snapshot schedule of a directory (docs/operations/snapshots.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cairn/v1/snapshots.pb.h"
#include "cli/files/mount_caller.h"
#include "cli/verb.h"

namespace cairn {

struct ScheduleOptions {
  std::optional<std::string> every;
  std::optional<std::string> keep;
  std::optional<std::string> at;
  bool no_grace = false;
  bool off = false;
};

void AddScheduleOptions(CLI::App& verb, ScheduleOptions& options);

// Does nothing without options. Returns how many existing snapshots the new retention prunes.
Result<uint32_t> ChangeSchedule(const ScheduleOptions& options, const MountCaller& mount,
                                const Console& console);

Json JsonOfSchedule(const v1::ListSnapshotsResponse& list);
void PrintSnapshotSchedule(const v1::ListSnapshotsResponse& list, uint32_t unkept_snapshots,
                           const Console& console);

}  // namespace cairn
