// A metaserver's part in its group, in the words that `systemctl status` shows.
#pragma once

#include <cstdint>

#include "common/service_report.h"
#include "raft/raft_node.h"

namespace cairn {

ServiceReport ReportOf(const RaftNodeStatus& node, uint64_t progress);

}  // namespace cairn
