// Replays recordings and stores them with their results.
//   make_command_log all OUTPUT INPUT...      keeps every command
//   make_command_log BYTES OUTPUT INPUT...    keeps the most varied runs, up to BYTES uncompressed
#include <algorithm>
#include <iostream>
#include <map>

#include "tests/compatibility/command_log/command_kinds.h"
#include "tests/compatibility/command_log/command_log.h"
#include "tests/metaserver/store/memory_store.h"

namespace cairn::testing {
namespace {

// What distinguishes a command and its effect from others.
std::set<std::string> FeaturesOf(const v1::Command& command, const ReplayResult& result) {
  static const std::set<std::string> kinds = AllCommandKinds();
  const std::set<std::string> fields = FieldsSetIn(command);
  std::set<std::string> features = FieldsSetIn(result.outcome);
  if (TookEffect(result.outcome)) features.insert(fields.begin(), fields.end());
  std::set<std::string> effects = {
      fmt::format(" version {} code {}", result.cluster_version, result.outcome.code())};
  for (const auto& [key, row] : result.rows) {
    effects.insert((row ? " puts " : " erases ") + key.substr(0, 1));
  }
  for (const std::string& field : fields) {
    if (!kinds.contains(field)) continue;
    for (const std::string& effect : effects) features.insert(field + effect);
  }
  return features;
}

struct CandidateRun {
  RecordedRun run;
  std::vector<size_t> bytes_through;                        // By command.
  std::map<size_t, std::vector<std::string>> new_features;  // By the first command with each.
  size_t kept = 0;                                          // Length of the selected prefix.
};

CandidateRun ComputeResults(RecordedRun run) {
  CandidateRun candidate;
  const std::unique_ptr<KvStore> store = MakeMemoryStore();
  std::set<std::string> seen;
  size_t bytes = 0;
  for (size_t i = 0; i < run.size(); ++i) {
    const ReplayResult result = Replay(run[i], *store);
    run[i].outcome = result.outcome;
    run[i].hash = result.hash;
    bytes += EncodeRecord(run[i]).size();
    candidate.bytes_through.push_back(bytes);
    for (const std::string& feature : FeaturesOf(run[i].command, result)) {
      if (seen.insert(feature).second) candidate.new_features[i].push_back(feature);
    }
  }
  candidate.kept = run.size();
  candidate.run = std::move(run);
  return candidate;
}

// For each feature, cheapest first, keeps the shortest prefix of a run that shows it. Every kind of
// command is kept regardless of the budget.
void SelectPrefixes(std::vector<CandidateRun>& candidates, size_t budget_bytes) {
  std::multimap<size_t, std::pair<CandidateRun*, size_t>> prefixes;
  for (CandidateRun& candidate : candidates) {
    candidate.kept = 0;
    for (const auto& [last, features] : candidate.new_features) {
      prefixes.insert({candidate.bytes_through[last], {&candidate, last}});
    }
  }
  const std::set<std::string> kinds = AllCommandKinds();
  std::set<std::string> covered;
  size_t total_bytes = 0;
  for (const auto& [bytes, prefix] : prefixes) {
    CandidateRun& candidate = *prefix.first;
    const size_t added =
        bytes - (candidate.kept == 0 ? 0 : candidate.bytes_through[candidate.kept - 1]);
    const bool fits = total_bytes + added <= budget_bytes;
    const std::vector<std::string>& features = candidate.new_features[prefix.second];
    const auto is_wanted = [&](const std::string& feature) {
      return !covered.contains(feature) && (fits || kinds.contains(feature));
    };
    if (std::ranges::none_of(features, is_wanted)) continue;
    covered.insert(features.begin(), features.end());
    candidate.kept = prefix.second + 1;
    total_bytes += added;
  }
}

void MakeCommandLog(const std::string& budget, const std::string& output,
                    const std::vector<std::string>& inputs) {
  std::vector<CandidateRun> candidates;
  for (const std::string& input : inputs) {
    for (RecordedRun& run : LoadCommandLog(input)) {
      candidates.push_back(ComputeResults(std::move(run)));
    }
  }
  if (budget != "all") SelectPrefixes(candidates, std::stoull(budget));
  std::vector<RecordedRun> runs;
  size_t commands = 0;
  for (CandidateRun& candidate : candidates) {
    commands += candidate.kept;
    candidate.run.resize(candidate.kept);
    if (candidate.kept > 0) runs.push_back(std::move(candidate.run));
  }
  SaveCommandLog(output, runs);
  std::cout << commands << " commands in " << runs.size() << " runs\n";
}

}  // namespace
}  // namespace cairn::testing

int main(int argc, char** argv) try {
  if (argc < 4) throw std::invalid_argument("usage: make_command_log all|BYTES OUTPUT INPUT...");
  cairn::testing::MakeCommandLog(argv[1], argv[2], {argv + 3, argv + argc});
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
