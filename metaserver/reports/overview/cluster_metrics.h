// A metaserver's gauges. Pure.
#pragma once

#include "cairn/v1/admin.pb.h"
#include "monitoring/metrics.h"

namespace cairn {

// Adds those of the metaserver whose own overview this is, and those of the cluster if it leads.
void AddMetaserverMetrics(const v1::Overview& overview, Scrape& scrape);

}  // namespace cairn
