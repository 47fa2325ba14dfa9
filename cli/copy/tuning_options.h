// The options that `cairn copy` and `cairn mirror` share.
#pragma once

#include <string>
#include <vector>

#include "cli/copy/copy_order.h"
#include "cli/verb.h"

namespace cairn::copying {

struct TuningOptions {
  std::vector<std::string> without;
  int jobs = CopyTuning().jobs;
  std::string limit = "0";
  bool allows_empty = false;

  Result<CopyTuning> Parse() const;
};

void AddTuningOptions(CLI::App& verb, TuningOptions& options);

}  // namespace cairn::copying
