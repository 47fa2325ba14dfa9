// Runs each passing error at every call of the file layer in turn, or a sample of that.
//   CAIRN_SEED=3                           chooses the first seed of the work.
//   CAIRN_SHORTAGE_SEEDS=4                 runs every case of so many seeds.
//   CAIRN_SHORTAGE_SAMPLE=500              runs only so many cases of each seed.
//   CAIRN_SHORTAGE_CASE=room/once/one/17   runs this case alone, and prints its steps.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "tests/common/shortage_episode.h"

namespace cairn::shortage {

struct Matrix {
  std::function<Outcome(const Case&)> run;
  bool has_members = false;  // The error meets one member in some cases, and all in the others.
  uint64_t sample = 0;       // So many cases run if the environment says nothing.
};

// Returns them in a mixed order that the seed decides.
std::vector<Case> CasesOf(const Matrix& matrix, uint64_t seed);

// Prints each case that fails and then the totals. Returns how many failed.
uint64_t RunMatrix(const Matrix& matrix);

}  // namespace cairn::shortage
