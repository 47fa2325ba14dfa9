// gRPC's points in time, by a clock that nobody sets: those of the C++ system clock move with
// the wall clock.
#pragma once

#include <grpc/support/time.h>

#include "common/clock.h"

namespace cairn {

gpr_timespec GrpcTimeAfter(Duration from_now);

// Negative if it has passed; cut to some weeks.
Duration TimeUntil(gpr_timespec moment);

}  // namespace cairn
