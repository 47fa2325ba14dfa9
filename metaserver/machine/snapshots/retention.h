// The rules of schedules: which are valid, what their snapshots are called, and which they keep.
// Only the leader applies them, because they depend on its time zone database.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cairn/v1/snapshot_records.pb.h"
#include "common/status.h"

namespace cairn {

// Returns kInvalidArgument for one that keeps nothing or too much, or whose times are out of range.
Status CheckSchedule(const v1::SnapshotSchedule& schedule);

// Returns a name like 2026-12-30_012133, in UTC. It gets a number if it is among `taken`.
std::string NameAfterTime(const v1::Time& time, const std::set<std::string>& taken);

// Returns whether the schedule may prune the snapshot. Only root's takes over those of others.
bool IsOfSchedule(const v1::SnapshotRow& snapshot, const v1::SnapshotSchedule& schedule);
// Returns those that the schedule keeps no longer. `snapshots` and the result have the oldest
// first. Only periods that have a snapshot count, so the time that has passed prunes nothing.
std::vector<v1::SnapshotRow> ChooseToPrune(const std::vector<v1::SnapshotRow>& snapshots,
                                           const v1::SnapshotSchedule& schedule);

// Makes `schedule` spare the existing snapshots for a day, unless its retention is that of
// `before`.
void SpareExisting(const std::vector<v1::SnapshotRow>& snapshots,
                   const v1::SnapshotSchedule& before, const v1::Time& now,
                   v1::SnapshotSchedule& schedule);
bool IsSpared(const v1::SnapshotRow& snapshot, const v1::SnapshotSchedule& schedule,
              const v1::Time& now);

// Returns when the snapshot after one at `last_seconds` is due. REQUIRES: a valid schedule.
int64_t NextSnapshotSeconds(const v1::SnapshotSchedule& schedule, int64_t last_seconds);

}  // namespace cairn
