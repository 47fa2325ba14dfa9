// Quotas as people and scripts read them.
#pragma once

#include <string>
#include <vector>

#include "cairn/v1/quotas.pb.h"
#include "cli/output/output.h"

namespace cairn {

// Returns "directory /data", "user ada" or "group 100".
std::string SubjectText(const v1::QuotaSubject& subject);
Json QuotaJson(const v1::QuotaStatus& quota);
// Prints a table, or `if_none`.
void PrintQuotas(const std::vector<v1::QuotaStatus>& quotas, const std::string& if_none, bool json,
                 const Console& console);
// Says what may surprise whoever has set a quota, in one sentence each.
std::vector<std::string> RemarksOn(const v1::SetQuotaResponse& set);

}  // namespace cairn
