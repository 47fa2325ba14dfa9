// Derives the likely causes of a slow or failing mount from its report.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cairn/v1/diagnosis.pb.h"

namespace cairn {

struct DoctorFinding {
  std::string code;  // Stable, for scripts.
  std::string text;
  std::string advice;
};

// The most likely cause is first. A mount that is merely busy has none.
std::vector<DoctorFinding> DiagnoseMount(const v1::MountReport& report, int64_t now_seconds);

// The mount knows only which kind of server a call waits for. This names the server, or replaces it
// by the link or the lease that is the real cause.
void ExplainWaitingCalls(v1::MountReport& report);

}  // namespace cairn
