#include "rpc/grpc_deadline.h"

#include <grpc/support/sync.h>

#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"

namespace cairn {
namespace {

gpr_timespec SpanUntil(gpr_timespec moment) {
  return gpr_time_sub(gpr_convert_clock_type(moment, GPR_CLOCK_MONOTONIC),
                      gpr_now(GPR_CLOCK_MONOTONIC));
}

}  // namespace

gpr_timespec GrpcTimeAfter(Duration from_now) {
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_nanos(from_now.count(), GPR_TIMESPAN));
}

Duration TimeUntil(gpr_timespec moment) {
  return std::chrono::milliseconds(gpr_time_to_millis(SpanUntil(moment)));
}

}  // namespace cairn

#ifdef GPR_ABSEIL_SYNC
// gRPC's timers, and with them the deadlines of all calls, sleep in this function of its public
// interface. gRPC's own version gives abseil a time on the wall clock, which every abseil takes
// literally, so no call would time out after the clock was set back. This one gives it a duration.
// It relies on how gRPC builds gpr_cv and gpr_mu from abseil's types, because gRPC has no option.
// It stands beside GrpcTimeAfter so that it is linked into every program that uses gRPC.
extern "C" int gpr_cv_wait(gpr_cv* cv, gpr_mu* mu,
                           gpr_timespec abs_deadline) ABSL_NO_THREAD_SAFETY_ANALYSIS {
  static_assert(sizeof(gpr_cv) == sizeof(absl::CondVar) && sizeof(gpr_mu) == sizeof(absl::Mutex));
  const gpr_timespec left = cairn::SpanUntil(abs_deadline);
  const absl::Duration timeout = absl::Seconds(left.tv_sec) + absl::Nanoseconds(left.tv_nsec);
  const bool is_endless = gpr_time_cmp(left, gpr_inf_future(left.clock_type)) == 0;
  return reinterpret_cast<absl::CondVar*>(cv)->WaitWithTimeout(
      reinterpret_cast<absl::Mutex*>(mu), is_endless ? absl::InfiniteDuration() : timeout);
}
#endif
