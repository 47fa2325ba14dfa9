// The health report for users without an administrator's certificate.
#pragma once

#include "cairn/v1/files.pb.h"
#include "metaserver/api/admin/admin_service.h"

namespace cairn {

// Summarizes the problems that the leader knows, and adds those of the caller's `quotas`.
Result<v1::GetHealthResponse> DescribeUserHealth(AdminServiceParts parts,
                                                 const v1::GetQuotasResponse& quotas);

}  // namespace cairn
