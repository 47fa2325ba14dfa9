// Describes queues to workers, to people and to the metrics. Pure.
#pragma once

#include "cairn/v1/queues.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/ids.h"
#include "namespace/rows/read_view.h"

namespace cairn {

namespace v1 {
class Overview;
}  // namespace v1

// kInvalidArgument says that the directory is no queue.
Result<v1::QueueRecord> LoadQueue(const ReadView& view, InodeId directory);
Result<v1::QueueStatus> DescribeQueue(const ReadView& view, InodeId directory, const v1::Time& now);
// Adds the first queues with their paths, and how many there are.
void AddQueues(const ReadView& view, const v1::Time& now, v1::Overview& overview);

}  // namespace cairn
