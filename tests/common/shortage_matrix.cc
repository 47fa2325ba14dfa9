#include "tests/common/shortage_matrix.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <utility>

#include "common/logging.h"

namespace cairn::shortage {
namespace {

const char* ShortageSetting(const char* name) {
  return std::getenv(name);  // NOLINT(concurrency-mt-unsafe): no thread changes the environment
}

uint64_t ShortageNumber(const char* name, uint64_t otherwise) {
  const char* text = ShortageSetting(name);
  return text != nullptr ? std::strtoull(text, nullptr, 10) : otherwise;
}

// The case without an error comes first. Where one call fails, the other lacks add nothing to room
// and memory.
void AddCases(const Matrix& matrix, Case chosen, std::vector<Case>& cases) {
  cases.push_back(chosen);
  const Outcome quiet = matrix.run(chosen);
  for (size_t lack = 0; lack < kLackKinds; ++lack) {
    chosen.lack = static_cast<Lack>(lack);
    for (chosen.call = 1; chosen.call <= quiet.calls.at(lack); ++chosen.call) {
      chosen.lasts = true;
      cases.push_back(chosen);
      chosen.lasts = false;
      if (chosen.lack == Lack::kRoom || chosen.lack == Lack::kMemory) cases.push_back(chosen);
    }
  }
}

class MatrixTotals {
 public:
  void Add(const Case& chosen, Outcome outcome) {
    if (chosen.call != 0 && outcome.failures == 0 && !outcome.violation) {
      outcome.violation = "the run did not come to that call";
    }
    ++cases_;
    paused_ += outcome.pauses > 0 ? 1 : 0;
    failed_flushes_ += outcome.failed_flushes > 0 ? 1 : 0;
    slowest_ = std::max(slowest_, outcome.recovery);
    if (!outcome.violation) return;
    ++failed_;
    fmt::print("CAIRN_SEED={} CAIRN_SHORTAGE_CASE={} ({}): {}\n", chosen.seed, ToString(chosen),
               outcome.first_failure, *outcome.violation);
    std::fflush(stdout);
  }

  uint64_t Report() const {
    fmt::print("{} cases, {} failed: a disk paused in {}, a flush failed in {}\n", cases_, failed_,
               paused_, failed_flushes_);
    const auto slowest_ms = slowest_ / std::chrono::milliseconds(1);
    if (slowest_ms > 0) fmt::print("the slowest recovery took {} ms\n", slowest_ms);
    return failed_;
  }

 private:
  uint64_t cases_ = 0;
  uint64_t failed_ = 0;
  uint64_t paused_ = 0;
  uint64_t failed_flushes_ = 0;
  Duration slowest_{};
};

uint64_t RunChosenCase(const Matrix& matrix, uint64_t seed, const char* text) {
  std::optional<Case> chosen = ParseCase(seed, text);
  if (!chosen) {
    fmt::print("{} is not a case such as room/once/one/17\n", text);
    return 1;
  }
  chosen->trace = true;
  MatrixTotals totals;
  totals.Add(*chosen, matrix.run(*chosen));
  return totals.Report();
}

}  // namespace

std::vector<Case> CasesOf(const Matrix& matrix, uint64_t seed) {
  std::vector<Case> cases;
  AddCases(matrix, {.seed = seed}, cases);
  if (matrix.has_members) AddCases(matrix, {.seed = seed, .everywhere = true}, cases);
  std::mt19937_64 random(seed);
  for (size_t i = cases.size() - 1; i > 1; --i) std::swap(cases[i], cases[1 + (random() % i)]);
  return cases;
}

uint64_t RunMatrix(const Matrix& matrix) {
  const uint64_t first = ShortageNumber("CAIRN_SEED", 1);
  if (const char* text = ShortageSetting("CAIRN_SHORTAGE_CASE")) {
    return RunChosenCase(matrix, first, text);
  }
  const uint64_t seeds = ShortageNumber("CAIRN_SHORTAGE_SEEDS", 0);
  const uint64_t sample =
      ShortageNumber("CAIRN_SHORTAGE_SAMPLE", seeds > 0 ? UINT64_MAX : matrix.sample);
  const spdlog::level::level_enum level = spdlog::get_level();
  spdlog::set_level(spdlog::level::off);
  MatrixTotals totals;
  for (uint64_t seed = first; seed < first + std::max<uint64_t>(1, seeds); ++seed) {
    std::vector<Case> cases = CasesOf(matrix, seed);
    fmt::print("seed {} has {} cases\n", seed, cases.size());
    cases.resize(std::min<uint64_t>(cases.size(), sample));
    for (const Case& chosen : cases) totals.Add(chosen, matrix.run(chosen));
  }
  spdlog::set_level(level);
  return totals.Report();
}

}  // namespace cairn::shortage
