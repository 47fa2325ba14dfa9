#include "common/disk_verdict.h"

namespace cairn {

DiskVerdict RecordDiskFailure(DataDirectory& directory, const ShortageWatch& watch,
                              const Status& failure) {
  const Status judged = watch.Judge(failure);
  const Status noted = watch.has_failed_flush() ? directory.MarkCacheLost() : OkStatus();
  // An older format can keep the next start from trusting the cache only by keeping it away.
  if (judged.code() == ErrorCode::kShortage && noted.code() != ErrorCode::kNotSupported) {
    return {judged, noted};
  }
  return {Status(ErrorCode::kDiskFailed, failure.message()), directory.MarkDiskFailed(failure)};
}

}  // namespace cairn
