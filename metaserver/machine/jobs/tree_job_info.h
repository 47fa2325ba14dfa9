// Tells users of jobs. Pure.
#pragma once

#include "cairn/v1/jobs.pb.h"

namespace cairn {

v1::TreeJobInfo DescribeTreeJob(const v1::TreeJobRecord& job, const v1::Time& now);

}  // namespace cairn
