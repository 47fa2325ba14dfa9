// Prints the parts of a mount's report. Empty tables are left out.
#pragma once

#include "cairn/v1/diagnosis.pb.h"
#include "cli/output/output.h"

namespace cairn {

void PrintReportSummary(const v1::MountReport& report, const Console& console);
// By operation, user and process.
void PrintRequestTables(const v1::MountReport& report, int max_rows, const Console& console);
void PrintWaitingCalls(const v1::MountReport& report, int max_rows, const Console& console);
void PrintServerContacts(const v1::MountReport& report, const Console& console);

}  // namespace cairn
