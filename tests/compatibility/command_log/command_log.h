// Recorded commands of the metaserver's state machine: their file format and their replay.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "cairn/v1/command.pb.h"
#include "metaserver/store/kv_store.h"

namespace cairn::testing {

struct RecordedCommand {
  bool starts_run = false;  // It is applied to an empty store.
  uint64_t term = 0;
  uint64_t index = 0;
  v1::Command command{};
  v1::Outcome outcome{};
  uint64_t hash = 0;  // Of all rows afterwards, including the state row.
};

// The commands of one cluster.
using RecordedRun = std::vector<RecordedCommand>;

// A log is a sequence of these records, optionally compressed with gzip.
std::string EncodeRecord(const RecordedCommand& record);
// Both throw on an error.
std::vector<RecordedRun> LoadCommandLog(const std::string& path);
void SaveCommandLog(const std::string& path, const std::vector<RecordedRun>& runs);

struct ReplayResult {
  v1::Outcome outcome;
  uint64_t hash = 0;
  uint32_t cluster_version = 0;
  RowChanges rows;
};

// Applies the command to `store` as a batch of its own.
ReplayResult Replay(const RecordedCommand& record, KvStore& store);

}  // namespace cairn::testing
