// Measures the calls that a server answers, whichever carrier brought them.
#pragma once

#include <memory>

#include "monitoring/activity_counter.h"
#include "monitoring/metrics.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Returns the metrics cairn_rpc_*, which have one operation for each method.
std::unique_ptr<OperationMetrics> MakeRpcMetrics();

// Returns a dispatcher that passes its calls to `inner` and records them when they are answered.
// `activity` may be null. It counts a request's payload as written and a reply's as read.
// REQUIRES: `inner` is complete, and all three outlive the result and its calls.
Dispatcher MakeMeteredDispatcher(const Dispatcher& inner, OperationMetrics& metrics,
                                 ActivityCounter* activity);

}  // namespace cairn
