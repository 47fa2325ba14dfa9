// Makes mounts commit the removals that they have queued, before the trash is read (rule L12).
#pragma once

#include <functional>

#include "common/ids.h"
#include "common/status.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// `go` runs when the present delegations of the directory have ended, and with `is_tree` those
// below it. It does not run after an error.
Status AwaitQueuedRemovals(const ReadView& view, LeaseTable& leases, InodeId directory,
                           bool is_tree, const std::function<void()>& go);

}  // namespace cairn
