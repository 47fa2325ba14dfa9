// Says in words which files are at risk.
#pragma once

#include <string>

#include "cairn/v1/monitoring.pb.h"

namespace cairn {

// Returns one word for a table, such as "last-copy".
std::string RiskWord(v1::Risk risk);

// Returns a line such as "one copy is left: 1.5 GiB in 12 files", without its line feed. It says so
// if the numbers are lower bounds or old.
std::string FilesAtRiskSummary(const v1::FilesAtRisk& files);

// Returns that line and one for each path, all with line feeds. If paths are left out, a last line
// names `lister`, or else the `cairn copies` that lists them all.
std::string FilesAtRiskText(const v1::FilesAtRisk& files, const std::string& lister = "");
// The same in one line, without its end.
std::string FilesAtRiskLine(const v1::FilesAtRisk& files);

}  // namespace cairn
