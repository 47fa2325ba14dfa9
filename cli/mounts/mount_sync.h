// Asks a mount to bring all its writes to disk, and words its answer.
#pragma once

#include <string>

#include "common/clock.h"
#include "common/mount_request.h"
#include "common/status.h"

namespace cairn {

// Waits a little longer than the mount itself does, and never hangs. An error means that no mount
// has answered: kNotSupported says that `path` is on another file system or on a mount of 0.2.
Result<SyncAnswer> RequestSync(const std::string& path, Deadline deadline);
inline constexpr Duration kSyncAnswerTime = kLongestWriteBack + std::chrono::seconds(5);

// Returns kUnavailable if the mount still has writes, and kIoError if it has lost some.
Status StatusOfSync(const SyncAnswer& answer);

}  // namespace cairn
