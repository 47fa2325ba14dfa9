// Runs the damage matrix and counts its outcomes; exit code 1: a promise was broken.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <map>
#include <string>

#include "common/logging.h"
#include "tests/crash/damage_run.h"

namespace cairn::crash {
namespace {

// Runs the cases whose description contains `only`. Returns whether there were some and all passed.
bool RunMatrix(uint64_t first, uint64_t seeds, const std::string& only, bool trace) {
  std::map<DamagedFile, std::map<DamageOutcome, uint64_t>> counts;
  uint64_t cases = 0;
  uint64_t failed = 0;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    for (const DamageCase& damage : DamageCasesOf(seed)) {
      if (Describe(damage).find(only) == std::string::npos) continue;
      ++cases;
      const Result<DamageOutcome> outcome = RunDamageCase(damage);
      if (outcome.has_value()) {
        ++counts[damage.file][*outcome];
        if (trace) fmt::print("{}: {}\n", Describe(damage), NameOf(*outcome));
      } else {
        ++failed;
        fmt::print("FAILED {}: {}\n", Describe(damage), outcome.error());
      }
    }
  }
  for (const auto& [file, outcomes] : counts) {
    fmt::print("{:>14}:", NameOf(file));
    for (const auto& [outcome, count] : outcomes) fmt::print("  {} {}", count, NameOf(outcome));
    fmt::print("\n");
  }
  fmt::print("{} cases, seeds {} to {}: {} failed\n", cases, first, first + seeds - 1, failed);
  return cases > 0 && failed == 0;
}

int DamageMain(int count, char** words) {
  uint64_t first = 1;
  uint64_t seeds = 1;
  std::string only;
  bool trace = false;
  CLI::App app("Each kind of damage meets each kind of file of a chunk store.");
  app.add_option("--first", first, "the first seed");
  app.add_option("--seeds", seeds, "how many seeds")->check(CLI::PositiveNumber);
  app.add_option("--only", only, "the cases whose description contains this text");
  app.add_flag("--trace", trace, "print each outcome, and what the store logs");
  CLI11_PARSE(app, count, words);
  if (!trace) spdlog::set_level(spdlog::level::off);
  return RunMatrix(first, seeds, only, trace) ? 0 : 1;
}

}  // namespace
}  // namespace cairn::crash

// NOLINTNEXTLINE(bugprone-exception-escape): only a mistake in the options above would throw.
int main(int count, char** words) {
  return cairn::crash::DamageMain(count, words);
}
