// Metaservers of different builds must compute the same rows and outcomes from one log (rule M7).
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "common/cluster_version.h"
#include "tests/compatibility/command_log/command_kinds.h"
#include "tests/compatibility/command_log/command_log.h"
#include "tests/metaserver/store/memory_store.h"

#ifndef CAIRN_COMMAND_LOGS
#define CAIRN_COMMAND_LOGS "tests/compatibility/command_log/logs"
#endif

namespace cairn::testing {
namespace {

std::set<std::string> CommandLogPaths() {
  if (const char* path = std::getenv("CAIRN_COMMAND_LOG")) return {path};
  std::set<std::string> paths;
  for (const auto& file : std::filesystem::directory_iterator(CAIRN_COMMAND_LOGS)) {
    paths.insert(file.path());
  }
  return paths;
}

// Stops at the first difference, because all later hashes differ too.
void ExpectRecordedResults(const RecordedRun& run) {
  const std::unique_ptr<KvStore> store = MakeMemoryStore();
  for (size_t i = 0; i < run.size(); ++i) {
    const ReplayResult result = Replay(run[i], *store);
    const auto context = [&] {
      return fmt::format("command {} at cluster version {}: {}", i, result.cluster_version,
                         run[i].command.ShortDebugString());
    };
    ASSERT_EQ(result.outcome.ShortDebugString(), run[i].outcome.ShortDebugString()) << context();
    ASSERT_EQ(result.hash, run[i].hash)
        << context() << "\nwrote " << ::testing::PrintToString(result.rows);
  }
}

TEST(CommandLogTest, RuleM7EveryCommandGivesItsRecordedOutcomeAndHash) {
  for (const std::string& path : CommandLogPaths()) {
    const std::vector<RecordedRun> runs = LoadCommandLog(path);
    EXPECT_FALSE(runs.empty()) << path;
    for (size_t i = 0; i < runs.size(); ++i) {
      SCOPED_TRACE(fmt::format("run {} of {}", i, path));
      ExpectRecordedResults(runs[i]);
    }
  }
}

TEST(CommandLogTest, EveryKindOfCommandAndEveryClusterVersionIsRecorded) {
  std::set<std::string> recorded;
  std::set<uint32_t> versions;
  for (const std::string& path : CommandLogPaths()) {
    for (const RecordedRun& run : LoadCommandLog(path)) {
      for (const RecordedCommand& record : run) {
        if (!TookEffect(record.outcome)) continue;
        recorded.merge(FieldsSetIn(record.command));
        if (!record.command.has_found_cluster()) continue;
        versions.insert(ClusterVersionFrom(record.command.found_cluster().cluster_version()));
      }
    }
  }
  const char* advice = " never succeeds in the logs: see tests/compatibility/command_log/README.md";
  for (const std::string& kind : AllCommandKinds()) {
    EXPECT_TRUE(recorded.contains(kind)) << kind << advice;
  }
  for (uint32_t version = kFirstClusterVersion; version <= kMaxClusterVersion; ++version) {
    EXPECT_TRUE(versions.contains(version)) << "found_cluster with version " << version << advice;
  }
}

}  // namespace
}  // namespace cairn::testing
