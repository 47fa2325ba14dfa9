#include "metaserver/api/admin/user_health.h"

#include "health/item.h"
#include "metaserver/reports/health/room_census.h"
#include "metaserver/reports/overview/group_health.h"

namespace cairn {

Result<v1::GetHealthResponse> DescribeUserHealth(AdminServiceParts parts,
                                                 const v1::GetQuotasResponse& quotas) {
  // A user's request must not start a scan of all files or quotas.
  parts.census = nullptr;
  parts.room = nullptr;
  ASSIGN_OR_RETURN(v1::GetHealthResponse health, DescribeHealth(parts));
  v1::Overview overview;
  overview.set_led(parts.state->Serves());
  *overview.mutable_group() = parts.group->List();
  *overview.add_members() = overview.group();
  for (const v1::HealthItem& item : DiagnoseMetaserverGroup(overview)) *health.add_items() = item;
  *health.mutable_items() = SummarizeForUsers(health.items());
  AddCallerQuotas(quotas, health);
  return health;
}

}  // namespace cairn
